# Plans a pull request and posts the plan; requeen.yml calls it. It is a file of its own, so
# that a pull request can run the copy on main, which a runner group can be limited to.
name: requeen-plan

on:
  workflow_call:
    inputs:
      cluster:
        description: The directory of the swarm's configuration
        type: string
        required: true

env:
  NO_COLOR: "1"
  CLUSTER: ${{ inputs.cluster }}

jobs:
  # The plan of a branch of this repository, of what is there now. Its HCL runs in
  # this job, and so does whatever the branch makes of the workflows: the environment
  # holds the secrets back until one of its reviewers has read both. The condition stands
  # here because a fork can call this file, too.
  plan:
    if: github.event_name == 'pull_request' && github.event.pull_request.head.repo.full_name == github.repository
    runs-on: [self-hosted, swarm]
    environment: ${{ inputs.cluster }}-plan
    permissions:
      contents: read
    concurrency:
      group: requeen-plan-${{ inputs.cluster }}-${{ github.event.pull_request.number }}
      cancel-in-progress: true
    outputs:
      status: ${{ steps.plan.outputs.status }}
      digest: ${{ steps.plan.outputs.digest }}
      artifact: ${{ steps.plan.outputs.artifact }}
    steps:
      - name: Unused machine
        run: |
          mkdir "$HOME/.requeen-job" || { echo "::error::This machine has run a job before, perhaps that of a branch. Use runners that are destroyed after one job."; exit 1; }
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
          fetch-depth: 0
      - name: Install requeen
        run: |
          set -euo pipefail
          read -r sum url < <(grep -E '^[0-9a-f]{64} ' requeen.pin) || { echo "::error::requeen.pin names no archive. Its comment says what to write."; exit 1; }
          mkdir -p "$RUNNER_TEMP/requeen"
          curl --fail --silent --show-error --location --output "$RUNNER_TEMP/requeen/archive" --url "$url"
          sha256sum --check --status <<<"$sum  $RUNNER_TEMP/requeen/archive" || { echo "::error::The archive has another checksum than requeen.pin."; exit 1; }
          tar -xzf "$RUNNER_TEMP/requeen/archive" --strip-components=1 -C "$RUNNER_TEMP/requeen"
          echo "$RUNNER_TEMP/requeen" >>"$GITHUB_PATH"
      - name: Way to the hosts
        env:
          SECRETS: SSH_KEY IDENTITY AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY ALERT_URL
          SSH_KEY: ${{ secrets.SSH_KEY }}
          IDENTITY: ${{ secrets.IDENTITY }}
          AWS_ACCESS_KEY_ID: ${{ secrets.AWS_ACCESS_KEY_ID }}
          AWS_SECRET_ACCESS_KEY: ${{ secrets.AWS_SECRET_ACCESS_KEY }}
          ALERT_URL: ${{ secrets.ALERT_URL }}
        run: |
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
      - name: Plan
        id: plan
        env:
          RQ_SSH_CONFIG: ${{ runner.temp }}/ssh/config
          RQ_IDENTITY_FILE: ${{ runner.temp }}/ssh/identity
          AWS_ACCESS_KEY_ID: ${{ secrets.AWS_ACCESS_KEY_ID }}
          AWS_SECRET_ACCESS_KEY: ${{ secrets.AWS_SECRET_ACCESS_KEY }}
          ALERT_URL: ${{ secrets.ALERT_URL }}
        run: |
          set -euo pipefail
          out=$RUNNER_TEMP/plan
          rm -rf "$out" "$CLUSTER/requeen.plan" && mkdir "$out"
          # The line that the branch adds is split into words, and never evaluated.
          request=$(git diff --text --unified=0 --ignore-space-at-eol origin/main...HEAD -- "$CLUSTER/requests.txt" | tr -d '\r' | sed -n 's/^+\([^+#]\)/\1/p')
          [[ $request != *$'\n'* ]] || { echo "::error::$CLUSTER/requests.txt has several new requests. Keep one."; exit 1; }
          words=$(xargs printf '%s\n' <<<"$request")
          flags=()
          while IFS= read -r word; do
            case $word in
              "" | requeen | "-chdir=$CLUSTER" | plan | apply) ;;
              -create | -cut-over | -backup | -skip-backup | -restore=* | -as-of=* | -onto=* | -only=* | -exclude=* | -files=* | -target=*) flags+=("$word") ;;
              *) echo "::error::$CLUSTER/requests.txt can't ask for $word"; exit 1 ;;
            esac
          done <<<"$words"
          status=0
          requeen -chdir="$CLUSTER" plan -input=false -detailed-exitcode -out requeen.plan "${flags[@]}" >"$out/plan.txt" || status=$?
          cat "$out/plan.txt"
          [ -s "$CLUSTER/requeen.plan" ] || exit 1
          digest=$(jq -r .digest <"$CLUSTER/requeen.plan")
          case $status,$request in
            0,) how="Merge it. A plan without steps needs no digest, and the merge still checks the applications." ;;
            [02],*) how=$(printf 'To have this plan applied on merge, approve with a review that has this line:\n\n```text\nRequeen-Digest: %s %s\n```' "$CLUSTER" "$digest") ;;
            *) how="Fix what is not reached. Until then, the job of a merge fails." ;;
          esac
          requeen -chdir="$CLUSTER" show -format=markdown -how-to-apply="$how" requeen.plan >"$out/plan.md"
          mv "$CLUSTER/requeen.plan" "$out"
          {
            echo "status=$status"
            echo "digest=$digest"
            echo "artifact=plan-${digest#sha256:}"
          } >>"$GITHUB_OUTPUT"
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        with:
          name: ${{ steps.plan.outputs.artifact }}
          path: ${{ runner.temp }}/plan
          if-no-files-found: error
          retention-days: 30
      - name: Close the way to the hosts
        if: always()
        run: rm -rf "$RUNNER_TEMP/ssh"
      - name: The plan is refused
        if: steps.plan.outputs.status == '1'
        run: echo "::error::requeen can't do all that is declared. The step Plan says why."; exit 1

  # Keeps one comment for each swarm. It may write to the pull request, and so it evaluates nothing.
  comment:
    needs: plan
    if: "!cancelled() && needs.plan.result != 'cancelled' && github.event.pull_request.head.repo.full_name == github.repository"
    runs-on: ubuntu-latest
    permissions:
      actions: read
      pull-requests: write
    steps:
      - name: Post the plan
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          PULL: ${{ github.event.pull_request.number }}
          RUN: ${{ github.server_url }}/${{ github.repository }}/actions/runs/${{ github.run_id }}
          ARTIFACT: ${{ needs.plan.outputs.artifact }}
          DIGEST: ${{ needs.plan.outputs.digest }}
          STATUS: ${{ needs.plan.outputs.status }}
        run: |
          set -euo pipefail
          out=$RUNNER_TEMP/posted
          rm -rf "$out" && mkdir "$out"
          export MARK="<!-- requeen comment $CLUSTER -->"
          if [ -n "$DIGEST" ]; then
            gh run download "$GITHUB_RUN_ID" --name "$ARTIFACT" --dir "$out"
          else
            printf '## requeen plan: `%s`\n' "$CLUSTER" >"$out/plan.md"
          fi
          {
            echo "$MARK"
            [[ $STATUS = [02] ]] || printf '> [!CAUTION]\n> The plan has failed, so there is nothing to approve. [The log](%s) says why.\n\n' "$RUN"
            cat "$out/plan.md"
          } >"$out/comment.md"
          comment=$(gh api --paginate "repos/$GH_REPO/issues/$PULL/comments" --jq '
            .[] | select(.user.login == "github-actions[bot]" and (.body | startswith(env.MARK))) | .id' | tail -n 1)
          if [ -n "$comment" ]; then
            gh api --silent --method PATCH "repos/$GH_REPO/issues/comments/$comment" --field body=@"$out/comment.md"
          else
            gh pr comment "$PULL" --body-file "$out/comment.md"
          fi
