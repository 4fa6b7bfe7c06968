name: redis-sentinel
extends: ../redis-sentinel.yaml
