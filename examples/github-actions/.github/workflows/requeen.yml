# Plans each swarm on a pull request, and applies on merge exactly the plan whose digest
# a reviewer approved. README.md at the root of this example says what to set up.
name: requeen

on:
  schedule:
    - cron: "17 * * * *"
    - cron: "43 5 * * *" # the job drift
  pull_request:
    branches: [main]
  push:
    branches: [main]

permissions: {} # each job names what it needs

env:
  NO_COLOR: "1"

jobs:
  # Records what is there, for the pull requests that get no way to the hosts. It runs
  # what main holds, which no pull request changes.
  observe:
    if: github.event_name == 'schedule'
    strategy: &clusters
      fail-fast: false # a swarm that is down must not hold up another
      matrix:
        cluster: [staging, prod] # the directories
    env:
      CLUSTER: ${{ matrix.cluster }}
    runs-on: [self-hosted, swarm]
    environment: ${{ matrix.cluster }}
    permissions:
      contents: read
    steps:
      # A branch can send a job to any runner, so none may outlive its job.
      - &unused
        name: Unused machine
        run: |
          mkdir "$HOME/.requeen-job" || { echo "::error::This machine has run a job before, perhaps that of a branch. Use runners that are destroyed after one job."; exit 1; }
      - &checkout
        uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
          fetch-depth: 0
      - &install
        name: Install requeen
        run: |
          set -euo pipefail
          read -r sum url < <(grep -E '^[0-9a-f]{64} ' requeen.pin) || { echo "::error::requeen.pin names no archive. Its comment says what to write."; exit 1; }
          mkdir -p "$RUNNER_TEMP/requeen"
          curl --fail --silent --show-error --location --output "$RUNNER_TEMP/requeen/archive" --url "$url"
          sha256sum --check --status <<<"$sum  $RUNNER_TEMP/requeen/archive" || { echo "::error::The archive has another checksum than requeen.pin."; exit 1; }
          tar -xzf "$RUNNER_TEMP/requeen/archive" --strip-components=1 -C "$RUNNER_TEMP/requeen"
          echo "$RUNNER_TEMP/requeen" >>"$GITHUB_PATH"
      - &way
        name: Way to the hosts
        env:
          SECRETS: SSH_KEY AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY
          SSH_KEY: ${{ secrets.SSH_KEY }}
          AWS_ACCESS_KEY_ID: ${{ secrets.AWS_ACCESS_KEY_ID }}
          AWS_SECRET_ACCESS_KEY: ${{ secrets.AWS_SECRET_ACCESS_KEY }}
        run: &keys |
          set -euo pipefail
          for name in $SECRETS; do
            [ -n "${!name}" ] || { echo "::error::This job's environment lacks the secret $name."; exit 1; }
          done
          umask 077
          mkdir -p "$RUNNER_TEMP/ssh"
          printf '%s\n' "$SSH_KEY" >"$RUNNER_TEMP/ssh/key"
          printf '%s\n' "${IDENTITY-}" >"$RUNNER_TEMP/ssh/identity"
          cat >"$RUNNER_TEMP/ssh/config" <<EOF
          IdentityFile $RUNNER_TEMP/ssh/key
          IdentitiesOnly yes
          UserKnownHostsFile $PWD/$CLUSTER/known_hosts
          EOF
      - name: Observe
        env: &reader
          RQ_SSH_CONFIG: ${{ runner.temp }}/ssh/config
          AWS_ACCESS_KEY_ID: ${{ secrets.AWS_ACCESS_KEY_ID }}
          AWS_SECRET_ACCESS_KEY: ${{ secrets.AWS_SECRET_ACCESS_KEY }}
        run: |
          set -euo pipefail
          rm -rf "$RUNNER_TEMP/observation" && mkdir "$RUNNER_TEMP/observation"
          requeen -chdir="$CLUSTER" observe -out "$RUNNER_TEMP/observation/state.json"
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        with:
          name: observation-${{ matrix.cluster }}
          path: ${{ runner.temp }}/observation
          if-no-files-found: error
          retention-days: 3
      - &close
        name: Close the way to the hosts
        if: always()
        run: rm -rf "$RUNNER_TEMP/ssh"

  # Fails if a swarm differs from main, if status finds a problem, or if that can't be checked.
  drift:
    if: github.event.schedule == '43 5 * * *'
    strategy: *clusters
    env:
      CLUSTER: ${{ matrix.cluster }}
    runs-on: [self-hosted, swarm]
    environment: ${{ matrix.cluster }}
    permissions:
      contents: read
    steps:
      - *unused
      - *checkout
      - *install
      - *way
      - name: Drift
        env: *reader
        run: |
          set -euo pipefail
          status=0
          requeen -chdir="$CLUSTER" plan -refresh-only -detailed-exitcode >"$RUNNER_TEMP/drift.txt" || status=$?
          requeen -chdir="$CLUSTER" status >>"$RUNNER_TEMP/drift.txt" || status=1
          requeen -chdir="$CLUSTER" status -if-lost >>"$RUNNER_TEMP/drift.txt" || status=1
          sed 's/^/    /' "$RUNNER_TEMP/drift.txt" | tee -a "$GITHUB_STEP_SUMMARY"
          exit "$status"
      - *close

  # The jobs plan and comment. If a runner group is limited to the workflows on main, write
  # uses: OWNER/REPOSITORY/.github/workflows/requeen-plan.yml@main
  branch:
    if: github.event_name == 'pull_request'
    strategy: *clusters
    uses: ./.github/workflows/requeen-plan.yml
    with:
      cluster: ${{ matrix.cluster }}
    secrets: inherit
    permissions: # the most that its jobs may name
      actions: read
      contents: read
      pull-requests: write

  # The plan of a fork's pull request, whose HCL nobody has read: no secret, no way to
  # a host, no token that writes, and a machine that is thrown away. Nothing of it is
  # ever applied.
  plan-untrusted:
    if: github.event_name == 'pull_request' && github.event.pull_request.head.repo.full_name != github.repository
    strategy: *clusters
    env:
      CLUSTER: ${{ matrix.cluster }}
    runs-on: ubuntu-latest
    permissions:
      actions: read
      contents: read
    steps:
      - *checkout
      - *install
      - name: Recorded observation
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          set -euo pipefail
          rm -rf "$RUNNER_TEMP/observation"
          run=$(gh run list --workflow requeen.yml --branch main --event schedule --status success \
            --limit 1 --json databaseId --jq '.[].databaseId')
          [ -n "$run" ] || { echo "::error::There is no recorded observation yet: the job observe has not succeeded."; exit 1; }
          gh run download "$run" --name "observation-$CLUSTER" --dir "$RUNNER_TEMP/observation"
      - name: Plan from the recorded observation
        run: |
          set -euo pipefail
          work=$RUNNER_TEMP/untrusted
          rm -rf "$work" && mkdir -p "$work/config" "$work/home"
          git archive HEAD | tar -x -C "$work/config" # without .git
          # An environment that holds nothing: env() shows what it finds.
          status=0
          env -i PATH="$PATH" HOME="$work/home" NO_COLOR=1 \
            requeen -chdir="$work/config/$CLUSTER" plan -input=false -detailed-exitcode \
            -state "$RUNNER_TEMP/observation/state.json" -out "$work/untrusted.plan" >"$work/plan.txt" || status=$?
          [ -s "$work/untrusted.plan" ] || { cat "$work/plan.txt"; exit 1; }
          (cd "$work" && requeen show -format=markdown -how-to-apply="The plan of a fork is never applied." untrusted.plan) >>"$GITHUB_STEP_SUMMARY"
          [ "$status" != 1 ]

  # Applies what was approved, once at a time.
  apply:
    if: github.event_name == 'push'
    strategy: *clusters
    env:
      CLUSTER: ${{ matrix.cluster }}
    runs-on: [self-hosted, swarm]
    environment: ${{ matrix.cluster }}
    timeout-minutes: 1440 # a first backup or a recovery takes as long as its data
    permissions:
      actions: read
      contents: read
      pull-requests: read
    concurrency:
      group: requeen-apply-${{ matrix.cluster }}
      cancel-in-progress: false
    steps:
      - *unused
      - *checkout
      - *install
      # Who merged says nothing, and neither does the commit's message, which the
      # author of a pull request writes. What counts is the last review of somebody
      # else who may write here, of the very commit that was merged. Whoever may write
      # can also edit that review, and only GraphQL reports an edit.
      - name: Approved digest
        id: approved
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          set -euo pipefail
          repo=repos/$GITHUB_REPOSITORY
          pull=$(gh api "$repo/commits/$GITHUB_SHA/pulls" --jq '
            [.[] | select(.merged_at != null and .merge_commit_sha == env.GITHUB_SHA and .base.ref == env.GITHUB_REF_NAME) | .number]
            | first // empty')
          [ -n "$pull" ] || { echo "::error::$GITHUB_SHA came through no pull request, so nobody approved a plan. Nothing was applied."; exit 1; }
          AUTHOR=$(gh api "$repo/pulls/$pull" --jq .user.login)
          HEAD=$(gh api "$repo/pulls/$pull" --jq .head.sha)
          export AUTHOR HEAD
          approvals=$(gh api graphql --raw-field owner="${GITHUB_REPOSITORY%/*}" --raw-field name="${GITHUB_REPOSITORY#*/}" \
            --field pull="$pull" --raw-field query='query($owner: String!, $name: String!, $pull: Int!) {
              repository(owner: $owner, name: $name) { pullRequest(number: $pull) {
                reviews(last: 100, states: [APPROVED, CHANGES_REQUESTED, DISMISSED]) {
                  nodes { author { login } state commit { oid } body lastEditedAt } } } } }' --jq '
            .data.repository.pullRequest.reviews.nodes | map(select(.author != null)) | group_by(.author.login)[] | last
            | select(.state == "APPROVED" and .commit.oid == env.HEAD and .author.login != env.AUTHOR)
            | . as $review | .body | split("\n")[] | rtrimstr("\r")
            | select(test("^Requeen-Digest: [^ ]+ sha256:[0-9a-f]{64}$")) | split(" ")
            | select(.[1] == env.CLUSTER) | "\($review.author.login) \(.[2]) \($review.lastEditedAt // "")"')
          digest=
          while read -r who approved edited; do
            [ -n "$who" ] || continue
            if [ -n "$edited" ]; then
              echo "The review of $who was edited at $edited: that approval does not count."
              continue
            fi
            may=$(gh api "$repo/collaborators/$who/permission" --jq .permission)
            if [ "$may" != admin ] && [ "$may" != write ]; then
              echo "$who may not write to this repository: that approval does not count."
              continue
            fi
            if [ -n "$digest" ] && [ "$digest" != "$approved" ]; then
              echo "::error::Pull request $pull has approvals of two plans, $digest and $approved. Nothing was applied."
              exit 1
            fi
            echo "$who approved $approved."
            digest=$approved
          done <<<"$approvals"
          {
            echo "digest=$digest"
            echo "artifact=plan-${digest#sha256:}"
          } >>"$GITHUB_OUTPUT"
      # Whatever is stored under that name: apply runs the approved digest's bytes only.
      - name: Approved plan
        if: steps.approved.outputs.digest != ''
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          ARTIFACT: ${{ steps.approved.outputs.artifact }}
        run: |
          set -euo pipefail
          rm -rf "$RUNNER_TEMP/plan"
          gh run download --name "$ARTIFACT" --dir "$RUNNER_TEMP/plan"
      - name: Way to the hosts
        env:
          SECRETS: SSH_KEY IDENTITY AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY ALERT_URL
          SSH_KEY: ${{ secrets.SSH_KEY }}
          IDENTITY: ${{ secrets.IDENTITY }}
          AWS_ACCESS_KEY_ID: ${{ secrets.AWS_ACCESS_KEY_ID }}
          AWS_SECRET_ACCESS_KEY: ${{ secrets.AWS_SECRET_ACCESS_KEY }}
          ALERT_URL: ${{ secrets.ALERT_URL }}
        run: *keys
      - name: Apply
        env:
          RQ_SSH_CONFIG: ${{ runner.temp }}/ssh/config
          RQ_IDENTITY_FILE: ${{ runner.temp }}/ssh/identity
          AWS_ACCESS_KEY_ID: ${{ secrets.AWS_ACCESS_KEY_ID }}
          AWS_SECRET_ACCESS_KEY: ${{ secrets.AWS_SECRET_ACCESS_KEY }}
          ALERT_URL: ${{ secrets.ALERT_URL }}
          DIGEST: ${{ steps.approved.outputs.digest }}
          BEFORE: ${{ github.event.before }}
        run: |
          set -euo pipefail
          plan=$RUNNER_TEMP/plan/requeen.plan
          if [ -z "$DIGEST" ]; then # only a plan without steps needs no approval
            request=$(git diff --text --unified=0 --ignore-space-at-eol "$BEFORE" HEAD -- "$CLUSTER/requests.txt" | tr -d '\r' | sed -n 's/^+\([^+#]\)/\1/p')
            [ -z "$request" ] || { echo "::error::No review approved the digest of the new request. Nothing was applied: add the request again in another pull request."; exit 1; }
            rm -f "$plan" && mkdir -p "${plan%/*}"
            requeen -chdir="$CLUSTER" plan -input=false -out "$plan" || [ -s "$plan" ]
            steps=$(jq '.steps | length' <"$plan")
            [ "$steps" = 0 ] || { echo "::error::There are steps, and no review approved their digest. Nothing was applied: open a pull request for what is left."; exit 1; }
            DIGEST=$(jq -r .digest <"$plan")
          fi
          # A cancelled script is killed within seconds. So requeen runs apart from it, and the next step ends it.
          : >"$RUNNER_TEMP/apply.log"
          setsid requeen -chdir="$CLUSTER" apply -input=false -lock-timeout=30m -digest "$DIGEST" "$plan" >>"$RUNNER_TEMP/apply.log" 2>&1 &
          pid=$!
          echo "$pid" >"$RUNNER_TEMP/apply.pid"
          tail -n +1 -f -s 0.2 --pid="$pid" "$RUNNER_TEMP/apply.log" &
          trap 'kill $!; exit 1' INT TERM
          status=0
          wait "$pid" || status=$?
          rm "$RUNNER_TEMP/apply.pid"
          wait
          exit "$status"
      - name: End a cancelled run
        if: always()
        run: |
          if [ -f "$RUNNER_TEMP/apply.pid" ]; then
            pid=$(cat "$RUNNER_TEMP/apply.pid")
            echo "The job has ended early, so requeen is interrupted. Its whole log follows."
            kill "$pid" || true # like the first Ctrl-C
            tail -n +1 -f -s 0.2 --pid="$pid" "$RUNNER_TEMP/apply.log"
          fi
      - *close
