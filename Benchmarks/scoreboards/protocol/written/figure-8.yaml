faultline: 1
name: figure-8
description: n1 and n3 each lead without replicating. n1 then copies one old batch to n2, and n3 overwrites it.
extends: ../raft.yaml
seed: 1
duration: 6s
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {at: 1000ms, for: 700ms, partition: {isolate: n1}}
  - {at: 1150ms, restart: n2}
  - {at: 1150ms, for: 3500ms, clock: {nodes: n2, freeze: true}}
  - {at: 1000ms, when: {nodes: n3, line: became leader}, for: 1700ms, partition: {isolate: n3}}
  - {at: 1700ms, restart: n1}
  - {at: 1700ms, when: {nodes: n1, function: handle_acceptance}, for: 2000ms, partition: {isolate: n1}}
  - {at: 3000ms, restart: n2}
