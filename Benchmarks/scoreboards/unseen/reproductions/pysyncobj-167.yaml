name: pysyncobj-167
extends: ../pysyncobj.yaml
description: Repeated rejections make the leader resend entries, and the responses lower its match index.
cluster.server.environment.VERSION: 0.3.11
cluster.server.environment.SNAPSHOT_EVERY: 200
duration: 8s
faults:
  - {at: 3s, for: 4s, latency: {from: n1, to: n3, add: 300ms}}
  - {at: 3500ms, for: 300ms, partition: {from: n3, to: n1}}
  - {at: 3750ms, for: 100ms, crash: n1}
