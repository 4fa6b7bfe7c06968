# conda-forge packages, in /opt/postgresql-12.3: postgresql=12.3
name: postgres-g2-item
extends: ../workloads/postgres-12.yaml
