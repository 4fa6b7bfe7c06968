# D46b: Cached results of client requests are omitted from the snapshot.
#
# hunt-disks failed: state-machine-safety violated at 4.14 s on n3: n3's store after entry 151 differs from another server's store after that entry
#
# From 1 fault, 204 operations, 5 nodes and 1 min 00 s of hunt-disks with seed 3
# to 1 fault, 23 operations, 3 nodes and 4.10 s, in 6099 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D46b, and passes on the unmodified code.
faultline: 1
name: d46b-state-machine-safety-1
seed: 10
duration: 4100ms
heal_at: 4100ms
cluster:
  nodes: 3
  raft:
    heartbeat: 70ms
    snapshots: {entries: 30, keep: 5, chunk_size: 256B, in_flight: 1KiB, compression: 1}
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  clients: 5
  rate: 55/s
  mix: {put: 100%, get: 0%, delete: 0%, cas: 0%}
  keys: {uniform: {count: 1}}
  start: 500ms
  only: [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22]
faults:
  - {at: 3320ms, for: 700ms, partition: {from: n3, to: [n1, n2]}}
choices:
  - {node: n1, number: 0, election_timeout: 298024929ns}
  - {node: n2, number: 0, election_timeout: 272734603ns}
  - {node: n3, number: 0, election_timeout: 152053019ns}
  - {operation: 0, interval: 3214423849ns}
  - {operation: 1, interval: 3476053ns}
  - {operation: 2, interval: 4259964ns}
  - {operation: 3, interval: 10086661ns}
  - {operation: 4, interval: 22874959ns}
  - {operation: 6, interval: 5724306ns}
  - {operation: 7, interval: 1090145ns}
  - {operation: 8, interval: 6144765ns}
  - {operation: 9, interval: 7323082ns}
  - {operation: 11, interval: 971420ns}
  - {operation: 15, interval: 7643924ns}
  - {operation: 16, interval: 10741052ns}
  - {operation: 17, interval: 12446702ns}
  - {operation: 18, interval: 6137354ns}
  - {operation: 21, interval: 10939944ns}
expect:
  - safety
