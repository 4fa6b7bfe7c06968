name: newest-mongodb
extends: ../../../scenarios/servers/workloads/mongodb.yaml
description: The newest MongoDB of conda-forge, with transactions that write to a majority.
faults: []
settle: {within: 90s}
