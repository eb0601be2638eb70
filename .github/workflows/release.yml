# Makes a release of each tag, with everything that people install.
name: release

on:
  push:
    tags: ["v*"]

permissions: {}

jobs:
  test:
    permissions:
      contents: read
    uses: ./.github/workflows/test.yml

  release:
    needs: test
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
          fetch-depth: 0 # the version is told by the tags
      - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
        with:
          go-version: "1.26" # the newest of these: the one in go.mod is the oldest that will do
          check-latest: true
          cache: false
      - name: Packages
        run: make package
      - name: The program has the version of its tag
        env:
          TAG: ${{ github.ref_name }}
        run: test -e "dist/requeen_${TAG#v}_linux_amd64.tar.gz"
      # release-notes.md stands above the list of changes: write it anew before each tag.
      - name: Release
        env:
          GH_TOKEN: ${{ github.token }}
          TAG: ${{ github.ref_name }}
          PRERELEASE: ${{ contains(github.ref_name, '-') }} # as v1.0.0-rc.1
        run: gh release create "$TAG" --verify-tag --prerelease="$PRERELEASE" --notes-file .github/release-notes.md --generate-notes dist/*
