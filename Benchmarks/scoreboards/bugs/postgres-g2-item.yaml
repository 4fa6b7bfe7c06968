name: postgres-g2-item
extends: ../../../scenarios/servers/workloads/postgres-12.yaml
requires: {conda: {/opt/postgresql-12.3: [postgresql=12.3]}}
expected_verdict: {violation: serializable, message: G2-item}
