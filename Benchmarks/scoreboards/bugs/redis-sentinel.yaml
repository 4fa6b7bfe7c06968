name: redis-sentinel
extends: ../../../scenarios/servers/redis-sentinel.yaml
expected_verdict: {violation: linearizable}
