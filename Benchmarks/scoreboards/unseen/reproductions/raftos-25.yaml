name: raftos-25
extends: ../raftos.yaml
description: A delayed response lowers the leader's match index.
duration: 5s
faults: [{at: 3s, for: 200ms, link: {from: followers, to: leader, reordering: 50%, reorder_delay: 100ms..200ms}}]
