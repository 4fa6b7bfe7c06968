faultline: 1
name: external-echo
description: Three Bash nodes echo client requests.
duration: 10s
cluster:
  nodes: 3
  program: {command: [nodes/echo.sh]}
workload: {type: echo, clients: 3, rate: 20/s}
expect: [safety]
