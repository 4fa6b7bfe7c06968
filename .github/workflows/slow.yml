name: Slow checks
on:
  schedule:
    - cron: '17 1 * * *'
  workflow_dispatch:
permissions:
  contents: read
jobs:
  part:
    strategy:
      fail-fast: false
      matrix:
        part: [unit, end_to_end, scenarios, servers, bugs, surveys, sabotage, integrations, packages, search, swift_build]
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
      - run: .ci/slow ${{ matrix.part }}
  # What a new user does, with the newest compiler. Warnings are not errors here.
  latest-swift:
    strategy:
      fail-fast: false
      matrix:
        system: [native, swiftbuild]
    env:
      FAULTLINE_BUILD_SYSTEM: ${{ matrix.system }}
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: swift:bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false}
      - uses: ./.github/actions/prepare
      - run: ./faultline run scenarios/healing/members-die.yaml
      - run: ./faultline test
      - run: swift test --package-path Examples/Note --build-system ${{ matrix.system }}
