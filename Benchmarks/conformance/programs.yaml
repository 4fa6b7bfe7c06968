faultline: 1
name: programs
description: Runs the Linux conformance programs, and common tools that inspect a node.
duration: 60s
cluster:
  nodes: 1
  program: server
  server:
    directory: ../../Tests/EndToEnd/Programs
    command: |
      set -e
      for name in sockets processes system; do python3 /scenario/$name.py; done
      ps aux; ss -anp; ip address add 10.0.0.100/8 dev eth0; ip address; ip route; cat /proc/self/maps /proc/self/limits
      sleep 100
expect: [safety]
