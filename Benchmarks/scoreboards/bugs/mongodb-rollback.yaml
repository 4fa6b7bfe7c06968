name: mongodb-rollback
extends: ../hunts/mongodb.yaml
description: With the default write concern of MongoDB 4.2, a partition loses acknowledged writes.
expected_verdict: {violation: no-element-is-lost}
faults: [{at: 1s, for: 5s, partition: {from: leader, to: others}}]
sweep: {seeds: 1..10}
