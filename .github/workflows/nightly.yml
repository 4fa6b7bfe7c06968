name: Nightly
on:
  schedule:
    - cron: '17 1 * * *'
  workflow_dispatch:
permissions:
  contents: read
jobs:
  nightly:
    runs-on: ubuntu-latest
    timeout-minutes: 360
    container:
      # The expected results of real servers depend on the package versions in Debian 12.
      image: swift:6.3-bookworm
      # Real servers need ptrace, mounts and user namespaces.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false}
      - name: Allow unprivileged user namespaces
        run: |
          setting=/proc/sys/kernel/apparmor_restrict_unprivileged_userns
          [ ! -e "$setting" ] || echo 0 >"$setting"
      - name: Install the tools that micromamba's installer needs
        run: apt-get update -qq && apt-get install -y -qq bzip2 curl
      # Old versions of servers come from conda-forge.
      - uses: mamba-org/setup-micromamba@v2
        with: {micromamba-binary-path: /usr/local/bin/micromamba, init-shell: none}
      - run: .ci/nightly
