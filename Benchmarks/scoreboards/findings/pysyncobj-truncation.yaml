name: pysyncobj-truncation
extends: ../newest/pysyncobj.yaml
description: Late responses make a PySyncObj leader resend entries, and the follower then truncates committed ones.
expected_verdict: {violation: monotonic, message: “commit” fell, seeds: 1..3}
cluster.server.environment.BATCH_BYTES: 100
duration: 8s
faults: [{at: 3s, for: 4s, latency: {from: others, to: follower, add: 540ms}}]
