name: mariadb-repeated-read
extends: ../hunts/mariadb.yaml
description: Under repeatable read, a transaction sees data that a concurrent transaction committed.
expected_verdict: {violation: without internal, message: 'internal: '}
duration: 3s
cluster.server.client.options.isolation: repeatable read
expect: [safety, {without: internal}]
sweep: {seeds: 1..10}
