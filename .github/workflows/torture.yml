# Runs every test once a week, with one job for each part of make torture.
name: torture

on:
  schedule:
    - cron: "17 1 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  torture:
    name: make torture PART=${{ matrix.part }}
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2, 3, 4, 5, 6, 7, 8]
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
          fetch-depth: 0 # some scenarios build earlier releases
      - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
        with:
          go-version: "1.26"
          check-latest: true
      - name: Install micromamba and the keys for the labs' Debian hosts
        run: |
          sudo apt-get update -q
          sudo apt-get install -qy debian-archive-keyring
          "$CONDA/bin/conda" create -qy -p "$RUNNER_TEMP/micromamba" --override-channels -c conda-forge micromamba
          sudo install "$RUNNER_TEMP/micromamba/bin/micromamba" /usr/local/bin
      - name: Run the part, with the run's number as the seed
        run: sudo env "PATH=$PATH" "RQ_SEED=$GITHUB_RUN_NUMBER" make torture PART=${{ matrix.part }}
