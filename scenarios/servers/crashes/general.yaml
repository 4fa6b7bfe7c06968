# Generic faults for a single-node store, not tailored to the bugs that `bin/store` lists. build.sh builds the
# store.
# With `--set cluster.server.environment.DEFECT=NAME`, some seeds fail. With `TWIN=twin` as well, none does.
faultline: 1
name: general
requires: {apt: [gcc, libc6-dev]}
expected_verdict: {violation: linearizable}
duration: 600ms
cluster:
  nodes: 1
  program: server
  server:
    command: exec /scenario/bin/store $DEFECT $TWIN
    environment: {IP: "${ip}", DEFECT: rename-not-synced, TWIN: ""}
    threads: random
    client: {command: [/scenario/bin/client, "${number}", "${n1.ip}"]}
  # A store that exits after a failed sync stays down until the power loss, which empties the page cache.
  restart_after: 50ms
network: {latency: 100us..500us}
disks: {filesystem: posix}
workload: {type: own, clients: 3}
# The clients hardly pause, so one second has hundreds of operations.
settle: {watch: 1s}
faults:
  - every: 20ms..50ms
    between: [10ms, 460ms]
    one_of:
      - {power: n1, for: 2ms, weight: 4}
      - {crash: n1, for: 2ms, weight: 2}
      - {hold_thread: n1, for: 10ms}
      - {io_error: {nodes: n1, error: short}, for: 10ms}
  - {at: 510ms, for: 30ms, disk: {nodes: n1, failure: 50%}}
  - {at: 540ms, for: 2ms, power: n1}
expect: [safety, linearizable]
