name: Release
on:
  push:
    tags: ['v*']
jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    # Profile-guided optimization needs Swift 6.3. The image's glibc is the oldest that the release supports.
    container: swift:6.3-bookworm
    steps:
      - uses: actions/checkout@v4
      - run: scripts/package dist
      - uses: actions/upload-artifact@v4
        with: {name: release, path: dist}
  attach:
    needs: build
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with: {name: release, path: dist}
      - run: gh release create "$GITHUB_REF_NAME" dist/* --repo "$GITHUB_REPOSITORY" --verify-tag --draft --notes 'See CHANGELOG.md.'
        env:
          GH_TOKEN: ${{ github.token }}
