name: CI
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true
jobs:
  part:
    strategy:
      fail-fast: false
      matrix:
        part: [core, live]
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      # The expected results of real servers depend on the package versions in Debian 12.
      image: swift:6.3-bookworm
      # Real servers need ptrace, mounts and user namespaces.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false}
      - uses: ./.github/actions/prepare
      - run: .ci/run ${{ matrix.part }}
