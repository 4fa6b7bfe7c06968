name: redis-sentinel
extends: ../redis-sentinel.yaml
expected_verdict: {violation: linearizable}
