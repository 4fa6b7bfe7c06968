# D42: Installing a snapshot turns learners into voters.
#
# hunt-members failed: state-machine-safety violated at 12.105 s on n6: n6 stored a snapshot up to entry 375 whose configuration differs from the committed one at that entry
#
# From 25 faults, 558 operations, 6 nodes and 1 min 00 s of hunt-members with seed 1324621833000001
# to 1 fault, 3 operations, 5 nodes and 1.30 s, in 813 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D42, and passes on the unmodified code.
faultline: 1
name: d42-state-machine-safety-1
duration: 1300ms
heal_at: 1300ms
cluster:
  nodes: 5
  raft:
    election_timeout: 154291503ns..310417354ns
    heartbeat: 43249633ns
    batch: 1
    batch_size: 10B
    in_flight: 1024
    in_flight_size: 9B
    queue: 719
    queue_size: 49013992B
    reads: 9
    segment: 3
    snapshots: {entries: 4, keep: 0, chunk_size: 81B, in_flight: 73B, compression: 1}
    voters: [n1, n2, n3]
network:
  transport: datagram
  reorder_delay: {constant: 20ms}
workload:
  clients: 6
  rate: 50/s
  mix: {put: 100%, get: 0%, delete: 0%, cas: 0%}
  keys: {uniform: {count: 1}}
  retry:
    jitter: 0%
  only: [0, 1, 2]
faults:
  - {at: 1s, membership: {learn: n5}}
choices:
  - {node: n1, number: 0, election_timeout: 196974314ns}
  - {node: n2, number: 0, election_timeout: 166881797ns}
  - {node: n3, number: 0, election_timeout: 299210828ns}
  - {message: AppendEntries, from: n2, to: n3, number: 25, latency: 12694102ns}
  - {message: OpenSession, from: c1, to: n2, number: 0, latency: 4627660ns}
  - {message: SessionOpened, from: n2, to: c1, number: 0, latency: 3457972ns}
  - {operation: 0, client: 5}
  - {operation: 0, interval: 1186109673ns}
  - {operation: 1, client: 1}
  - {operation: 1, interval: 1763308ns}
  - {operation: 2, client: 0}
expect:
  - safety
