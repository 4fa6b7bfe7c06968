# The thresholds, windows and `for` durations of etcd's alerts (etcd-io/etcd, contrib/mixin/alerts/alerts.libsonnet, commit 5bec2e08),
# applied to Faultline's metrics. docs/how-to/alerts.md has the table of metrics, and results/alerts.md the results.
groups:
  - name: etcd
    rules:
      - alert: etcdMembersDown
        expr: count(up{job="faultline-node"} == 0) or count(sum by (peer) (rate(faultline_raft_peer_failures_total[2m])) > 0.01)
        for: 20m
        labels: {severity: warning}
      - alert: etcdInsufficientMembers
        expr: sum(up{job="faultline-node"}) < (count(up{job="faultline-node"}) + 1) / 2
        for: 3m
        labels: {severity: critical}
      - alert: etcdNoLeader
        expr: faultline_raft_has_leader == 0
        for: 1m
        labels: {severity: critical}
      - alert: etcdHighNumberOfLeaderChanges
        expr: increase(max(faultline_raft_leader_changes_seen_total)[15m:1m]) >= 4
        for: 5m
        labels: {severity: warning}
      - alert: etcdHighNumberOfFailedGRPCRequests
        expr: sum(rate(faultline_client_operations_total{outcome!="ok"}[5m])) / sum(rate(faultline_client_operations_total[5m])) > 0.01
        for: 10m
        labels: {severity: warning}
      - alert: etcdHighNumberOfFailedGRPCRequests
        expr: sum(rate(faultline_client_operations_total{outcome!="ok"}[5m])) / sum(rate(faultline_client_operations_total[5m])) > 0.05
        for: 5m
        labels: {severity: critical}
      - alert: etcdGRPCRequestsSlow
        expr: histogram_quantile(0.99, sum by (operation, le) (rate(faultline_client_operation_duration_seconds_bucket[5m]))) > 0.15
        for: 10m
        labels: {severity: critical}
      - alert: etcdMemberCommunicationSlow
        expr: histogram_quantile(0.99, sum by (instance, peer, le) (rate(faultline_raft_peer_round_trip_seconds_bucket[5m]))) > 0.15
        for: 10m
        labels: {severity: warning}
      - alert: etcdHighNumberOfFailedProposals
        expr: sum by (instance) (rate(faultline_raft_proposals_failed_total[15m])) > 5
        for: 15m
        labels: {severity: warning}
      - alert: etcdHighFsyncDurations
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(faultline_disk_sync_duration_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
      - alert: etcdHighFsyncDurations
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(faultline_disk_sync_duration_seconds_bucket[5m]))) > 1
        for: 10m
        labels: {severity: critical}
      - alert: etcdDatabaseQuotaLowSpace
        expr: faultline_store_size_bytes / faultline_store_limit_bytes > 0.95
        for: 10m
        labels: {severity: critical}
      - alert: etcdExcessiveDatabaseGrowth
        expr: predict_linear(faultline_store_size_bytes[4h], 14400) > faultline_store_limit_bytes
        for: 10m
        labels: {severity: warning}
