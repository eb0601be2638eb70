# Runs the tests that need no root. Those on real swarms need it: make test-lab.
name: test

on:
  push:
    branches: ["**"] # a tag is tested by release.yml, which calls this
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    name: make ${{ matrix.target }}
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        target: [test, scripts, enumerations, race, lint]
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
          fetch-depth: 0 # make lint compares with earlier releases
      - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
        with:
          go-version: "1.26"
          check-latest: true
      - run: make ${{ matrix.target }}
