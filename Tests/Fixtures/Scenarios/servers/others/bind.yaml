faultline: 1
name: bind
description: BIND's TXT records, read and updated over UDP, survive a power loss.
requires: {apt: [bind9, bind9-dnsutils]}
duration: 11s
cluster:
  nodes: 1
  program: server
  server:
    command: named -g -4 -c /data/named.conf
    files:
      named.conf: |
        options { directory "/data"; recursion no; dnssec-validation no; notify no; };
        controls { };
        zone "test" { type primary; file "test.zone"; allow-update { any; }; };
      test.zone: |
        @ 60 SOA n1. root. 1 60 60 60 60
        @ 60 NS n1.
    ready: {line: running$}
    client:
      get:
        command: dig @n1 ${key}.test txt
        ok: '"(\d+)"'
        absent: NXDOMAIN
      put:
        command: printf 'server n1\nzone test\ndel ${key}.test\nadd ${key}.test 60 txt ${value}\nsend\n' | nsupdate
workload: {type: register, rate: 8/s, keys: 4}
faults: [{at: 3s, for: 2s, power: all}]
expect: [safety, linearizable, recovers: {within: 5s}]
