name: nats
extends: ../newest/nats.yaml
description: A replicated NATS JetStream stream, for hunts that should find nothing.
