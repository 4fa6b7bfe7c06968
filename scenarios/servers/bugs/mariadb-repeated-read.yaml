name: mariadb-repeated-read
extends: ../hunts/mariadb.yaml
description: In repeatable read, a transaction sees what another one has committed meanwhile.
duration: 3s
cluster.server.client.options.isolation: repeatable read
expect: [safety, {without: internal}]
sweep: {seeds: 1..10}
