# Written by requeen init. Never check out a pull request's branch here: this job has the keys.
name: requeen-prod
on:
  pull_request_target: { branches: ["main"] }
  issue_comment: { types: [created] }
  push: { branches: ["main"] }
  schedule: [{ cron: "13,33,53 * * * *" }, { cron: "43 5 * * *" }]
  workflow_dispatch:
    inputs:
      request: { type: string, description: "Flags to plan with, such as -restore=latest -only=application.shop" }
      digest: { type: string, description: "To apply the plan: the digest that the previous run printed" }
permissions: { actions: read, contents: read, pull-requests: write, statuses: write }
jobs:
  pass:
    # Dependabot's events may get no secrets, so the schedule plans its pull requests.
    if: >-
      github.event.pull_request.user.login != 'dependabot[bot]' &&
      (github.event_name != 'issue_comment' || startsWith(github.event.comment.body, '/requeen'))
    runs-on: swarm
    environment: requeen-prod
    concurrency: requeen-prod
    timeout-minutes: 1440
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { persist-credentials: false }
      - name: Install requeen
        run: |
          read -r sum url <requeen.pin
          curl -fsSL --create-dirs -o "$RUNNER_TEMP/requeen/archive" --url "$url"
          echo "$sum  $RUNNER_TEMP/requeen/archive" | sha256sum -c
          tar -xzf "$RUNNER_TEMP/requeen/archive" --strip-components=1 -C "$RUNNER_TEMP/requeen"
      - run: >-
          exec "$RUNNER_TEMP/requeen/requeen" -chdir=prod ci -approval=review
          -check-drift=${{ github.event.schedule == '43 5 * * *' }}
          -manual=${{ github.event_name == 'workflow_dispatch' }}
        env:
          REQUEEN_ENVIRONMENT: requeen-prod
          REQUEEN_CI_TOKEN: ${{ github.token }}
          REQUEEN_REQUEST: ${{ github.event.inputs.request }}
          REQUEEN_DIGEST: ${{ github.event.inputs.digest }}
          REQUEEN_SSH_KEY: ${{ secrets.REQUEEN_SSH_KEY }}
          REQUEEN_IDENTITY: ${{ secrets.REQUEEN_IDENTITY }}
          AWS_ACCESS_KEY_ID: ${{ secrets.AWS_ACCESS_KEY_ID }}
          AWS_SECRET_ACCESS_KEY: ${{ secrets.AWS_SECRET_ACCESS_KEY }}
          ALERT_URL: ${{ secrets.ALERT_URL }}
