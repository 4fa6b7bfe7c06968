name: Prepare the container
description: Provides what the scripts in .ci cannot install by themselves.
runs:
  using: composite
  steps:
    - name: Allow unprivileged user namespaces
      shell: bash
      run: |
        setting=/proc/sys/kernel/apparmor_restrict_unprivileged_userns
        [ ! -e "$setting" ] || echo 0 >"$setting"
    - name: Install the tools that micromamba's installer needs
      shell: bash
      run: apt-get update -qq && apt-get install -y -qq bzip2 curl
    # Biome, Docker Compose and old versions of servers come from conda-forge.
    - uses: mamba-org/setup-micromamba@v2
      with: {micromamba-binary-path: /usr/local/bin/micromamba, init-shell: none}
