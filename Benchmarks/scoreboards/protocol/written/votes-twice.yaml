faultline: 1
name: votes-twice
description: A slow network produces several candidates in one term.
extends: ../raft.yaml
seed: 1
duration: 4s
faults:
  - {at: 0ms, for: 2s, latency: {from: all, to: all, add: 100ms}}
