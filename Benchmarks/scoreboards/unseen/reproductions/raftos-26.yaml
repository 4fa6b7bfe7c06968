name: raftos-26
extends: ../raftos.yaml
description: Delayed requests make the followers erase committed entries, which starts a message storm.
expected_verdict: {violation: process-runs, message: message storm}
cluster.server.environment.ON_EXCEPTION: log
duration: 5s
faults: [{at: 3s, for: 300ms, link: {from: leader, to: followers, reordering: 50%, reorder_delay: 300ms..500ms}}]
