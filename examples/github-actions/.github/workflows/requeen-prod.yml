# Written by requeen init. Whoever can push a branch can use these secrets, and so reach the hosts.
name: requeen-prod
on:
  pull_request: { branches: ["main"] }
  merge_group:
  push: { branches: ["main"] }
  schedule: [{ cron: "43 5 * * *" }]
  workflow_dispatch:
    inputs:
      request: { type: string, description: "Flags to plan with, such as -restore=latest -only=application.shop" }
      digest: { type: string, description: "To apply the plan: the digest that the previous run printed" }
permissions: { contents: read, pull-requests: write, statuses: write }
jobs:
  requeen:
    # A fork's pull request gets another runner and no secrets, and is only validated.
    runs-on: ${{ github.event.pull_request.head.repo.id == github.event.pull_request.base.repo.id && 'swarm' || 'ubuntu-latest' }}
    timeout-minutes: 1440
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { persist-credentials: false, ref: "${{ github.event_name == 'pull_request' && github.ref || '' }}" }
      - name: Install requeen
        run: |
          read -r sum url <requeen.pin
          curl -fsSL --create-dirs -o "$RUNNER_TEMP/requeen/archive" --url "$url"
          echo "$sum  $RUNNER_TEMP/requeen/archive" | sha256sum -c
          tar -xzf "$RUNNER_TEMP/requeen/archive" --strip-components=1 -C "$RUNNER_TEMP/requeen"
      - run: exec "$RUNNER_TEMP/requeen/requeen" -chdir=prod ci -approval=review
        env:
          REQUEEN_CI_TOKEN: ${{ github.token }}
          REQUEEN_REQUEST: ${{ github.event.inputs.request }}
          REQUEEN_DIGEST: ${{ github.event.inputs.digest }}
          REQUEEN_SSH_KEY: ${{ secrets.REQUEEN_SSH_KEY }}
          REQUEEN_IDENTITY: ${{ secrets.REQUEEN_IDENTITY }}
          AWS_ACCESS_KEY_ID: ${{ secrets.AWS_ACCESS_KEY_ID }}
          AWS_SECRET_ACCESS_KEY: ${{ secrets.AWS_SECRET_ACCESS_KEY }}
          ALERT_URL: ${{ secrets.ALERT_URL }}
