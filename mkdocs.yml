# Build the site with `mkdocs build --strict`, or preview it with `mkdocs serve`.
site_name: Faultline
site_description: A deterministic cluster simulator
site_dir: .build/site
# Lets you browse the built site without a web server.
use_directory_urls: false

hooks:
  - scripts/lib/mkdocs_hook.py

theme:
  name: material
  font: false
  features:
    - content.code.copy
    - navigation.footer
    - navigation.sections
    - navigation.tabs

markdown_extensions:
  - toc:
      permalink: true
  - pymdownx.highlight
  - pymdownx.superfences:
      custom_fences:
        - name: mermaid
          class: mermaid
          format: !!python/name:pymdownx.superfences.fence_code_format

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

# The hook makes these paths relative to the repository root instead of docs/.
nav:
  - Home:
      - README.md
      - docs/README.md
  - Guide:
      - docs/guide/1-first-scenario.md
      - docs/guide/2-real-servers.md
      - docs/guide/3-compose-tutorial.md
      - docs/guide/4-debugging.md
      - docs/guide/5-continuous-integration.md
      - docs/guide/6-services.md
      - docs/guide/7-harm.md
  - How-to:
      - Test your system:
          - docs/how-to/tests.md
          - docs/how-to/servers.md
          - docs/how-to/compose.md
          - docs/how-to/clients.md
          - docs/how-to/your-own-nodes.md
      - Find and debug failures:
          - docs/how-to/hunt.md
          - docs/how-to/services.md
          - docs/how-to/invariants.md
          - docs/how-to/crashes.md
          - docs/how-to/histories.md
          - docs/how-to/sweeps.md
          - docs/how-to/findings.md
          - docs/how-to/debugging.md
          - docs/how-to/ci.md
          - docs/how-to/monitoring.md
          - docs/how-to/assistants.md
      - Included programs:
          - docs/how-to/heal-a-cluster.md
          - docs/how-to/policies.md
          - docs/how-to/raft-variants.md
          - docs/how-to/live.md
          - docs/how-to/spire.md
  - Reference:
      - Scenarios:
          - docs/reference/scenarios.md
          - docs/reference/workloads.md
          - docs/reference/world.md
          - docs/reference/determinism.md
          - docs/reference/campaigns.md
          - docs/reference/hunt-strategy.md
          - docs/reference/limits.md
          - docs/reference/glossary.md
      - Real programs:
          - docs/reference/machine.md
          - docs/reference/containers.md
          - docs/reference/client-protocol.md
      - Checks and output:
          - docs/reference/verdicts.md
          - docs/reference/recovery.md
          - docs/reference/liveness.md
          - docs/reference/consistency.md
          - docs/reference/artifacts.md
          - docs/reference/files.md
          - docs/reference/telemetry.md
      - Included programs:
          - docs/reference/raft.md
          - docs/reference/mesh.md
          - docs/reference/healing.md
          - docs/reference/policy-protocol.md
          - docs/reference/crdt.md
          - docs/reference/identity.md
          - docs/reference/live-nodes.md
  - Internals:
      - docs/internals/architecture.md
      - docs/internals/testing.md
      - docs/internals/transcripts.md
  - Results:
      - results/bugs.md
      - results/detection.md
      - results/findings.md
      - results/upstream.md
      - results/checks.md
      - results/fidelity.md
      - results/performance.md
      - results/healing.md
  - Project:
      - CONTRIBUTING.md
      - SECURITY.md
      - CHANGELOG.md
