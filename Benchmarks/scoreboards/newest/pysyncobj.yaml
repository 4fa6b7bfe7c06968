name: newest-pysyncobj
extends: ../unseen/pysyncobj-invariants.yaml
description: The latest release of PySyncObj.
requires: {conda: {/opt/pysyncobj-0.3.17: ['pypi:pysyncobj==0.3.17']}}
cluster.server.environment.VERSION: 0.3.17
settle: {within: 30s}
