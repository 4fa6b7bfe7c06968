name: mariadb-lost-update
extends: ../hunts/mariadb.yaml
description: Repeatable read loses updates.
expected_verdict: {violation: without lost-update, message: 'lost-update: '}
seed: 2
duration: 3s
cluster.server.client.options.isolation: repeatable read
expect: [safety, {without: lost-update}]
sweep: {seeds: 1..10}
