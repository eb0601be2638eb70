# Plans each swarm on a merge request, and applies on merge exactly the plan whose
# digest an approver named. README.md beside this says what to set up.
stages: [plan, comment, apply, observe]

workflow:
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
    - if: $CI_PIPELINE_SOURCE == "schedule" && $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
    - if: $CI_PIPELINE_SOURCE == "push" && $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH

variables:
  NO_COLOR: "1"
  GITLAB_HOST: $CI_SERVER_URL # where glab sends the token: left alone, to gitlab.com
  GIT_DEPTH: "0"

# The way to the hosts, outside of the checkout, where file() can't read. SSH_KEY and
# IDENTITY are variables of the type file. ssh needs a last newline, which a pasted key lacks.
.hosts:
  tags: [swarm] # protected runners, which take no job of a branch
  parallel: &clusters
    matrix:
      - CLUSTER: [staging, prod] # the directories
  variables:
    SECRETS: SSH_KEY AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY
  before_script:
    - &install |
      set -euo pipefail
      way=$CI_BUILDS_DIR/requeen-$CI_JOB_ID
      mkdir -m 700 "$way"
      read -r sum url < <(grep -E '^[0-9a-f]{64} ' requeen.pin) || { echo "requeen.pin names no archive. Its comment says what to write."; exit 1; }
      mkdir -p "$way/bin"
      curl --fail --silent --show-error --location --output "$way/bin/archive" --url "$url"
      sha256sum --check --status <<<"$sum  $way/bin/archive" || { echo "The archive has another checksum than requeen.pin."; exit 1; }
      tar -xzf "$way/bin/archive" --strip-components=1 -C "$way/bin"
      export PATH=$way/bin:$PATH
    - |
      for name in $SECRETS; do
        [ -n "${!name-}" ] || { echo "This job's environment lacks the variable $name."; exit 1; }
      done
      (umask 077 && { cat "$SSH_KEY"; echo; } >"$way/key")
      printf 'IdentityFile %s/key\nIdentitiesOnly yes\nUserKnownHostsFile %s/known_hosts\n' "$way" "$PWD/$CLUSTER" >"$way/config"
      export RQ_SSH_CONFIG=$way/config
      if [ -n "${IDENTITY-}" ]; then
        export RQ_IDENTITY_FILE=$way/identity
        install -m 600 "$IDENTITY" "$RQ_IDENTITY_FILE"
      fi
  after_script: # also of a cancelled job
    - |
      way=$CI_BUILDS_DIR/requeen-$CI_JOB_ID
      if [ -f "$way/apply.pid" ]; then
        pid=$(cat "$way/apply.pid")
        echo "The job has ended early, so requeen is interrupted. Its whole log follows."
        kill "$pid" || true # like the first Ctrl-C
        tail -n +1 -f -s 0.2 --pid="$pid" "$way/apply.log"
      fi
      rm -rf "$way"

# Records what is there, for the merge requests that get no way to the hosts. It runs
# what the default branch holds, which no merge request changes, and after each change of
# that: GitLab looks for an artifact in the newest pipeline that succeeded, and in no other.
observe:
  extends: .hosts
  stage: observe
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule"
    - if: $CI_PIPELINE_SOURCE == "push"
  environment:
    name: $CLUSTER/observe
    action: access
  script:
    - |
      set -euo pipefail
      rm -rf observation && mkdir observation
      requeen -chdir="$CLUSTER" observe -out "$PWD/observation/state.json"
  artifacts:
    paths: [observation/state.json]
    expire_in: 3 days

# Fails if a swarm differs from the default branch, if status finds a problem, or if that can't be checked.
drift:
  extends: .hosts
  stage: observe
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule" && $DRIFT == "yes"
  environment:
    name: $CLUSTER/observe
    action: access
  script:
    - |
      set -euo pipefail
      status=0
      requeen -chdir="$CLUSTER" plan -refresh-only -detailed-exitcode || status=$?
      requeen -chdir="$CLUSTER" status || status=1
      requeen -chdir="$CLUSTER" status -if-lost || status=1
      exit "$status"

# The plan of a branch of this project, of what is there now. Its HCL runs in this job,
# and so does whatever the branch makes of this file: the job is a deployment to a protected
# environment, and waits for one of its approvers, who has read both.
plan:
  extends: .hosts
  stage: plan
  tags: [swarm-plan] # any branch can send a job there, so no machine may outlive its job
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event" && $CI_MERGE_REQUEST_SOURCE_PROJECT_ID == $CI_MERGE_REQUEST_PROJECT_ID
  environment:
    name: $CLUSTER/plan
  variables: &all
    SECRETS: SSH_KEY IDENTITY AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY ALERT_URL
  script:
    - &unused |
      mkdir "$HOME/.requeen-job" || { echo "This machine has run a job before, perhaps that of a branch. Use runners that are destroyed after one job."; exit 1; }
    - |
      set -euo pipefail
      out=plan/$CLUSTER
      rm -rf plan "$CLUSTER/requeen.plan" && mkdir -p "$out"
      base=${CI_MERGE_REQUEST_TARGET_BRANCH_SHA:-$CI_MERGE_REQUEST_DIFF_BASE_SHA}
      # The line that the branch adds is split into words, and never evaluated.
      request=$(git diff --text --unified=0 --ignore-space-at-eol "$base...HEAD" -- "$CLUSTER/requests.txt" | tr -d '\r' | sed -n 's/^+\([^+#]\)/\1/p')
      [[ $request != *$'\n'* ]] || { echo "$CLUSTER/requests.txt has several new requests. Keep one."; exit 1; }
      words=$(xargs printf '%s\n' <<<"$request")
      flags=()
      while IFS= read -r word; do
        case $word in
          "" | requeen | "-chdir=$CLUSTER" | plan | apply) ;;
          -create | -cut-over | -backup | -skip-backup | -restore=* | -as-of=* | -onto=* | -only=* | -exclude=* | -files=* | -target=*) flags+=("$word") ;;
          *) echo "$CLUSTER/requests.txt can't ask for $word"; exit 1 ;;
        esac
      done <<<"$words"
      status=0
      requeen -chdir="$CLUSTER" plan -input=false -detailed-exitcode -out requeen.plan "${flags[@]}" >"$out/plan.txt" || status=$?
      cat "$out/plan.txt"
      [ -s "$CLUSTER/requeen.plan" ] || exit 1
      digest=$(jq -r .digest <"$CLUSTER/requeen.plan")
      case $status,$request in
        0,) how="Merge it. A plan without steps needs no digest, and the merge still checks the applications." ;;
        [02],*) how=$(printf 'To have this plan applied on merge, approve, and write a comment of this line:\n\n```text\nRequeen-Digest: %s %s\n```' "$CLUSTER" "$digest") ;;
        *) how="Fix what is not reached. Until then, the job of a merge fails." ;;
      esac
      requeen -chdir="$CLUSTER" show -format=markdown -how-to-apply="$how" requeen.plan >"$out/plan.md"
      mv "$CLUSTER/requeen.plan" "$out"
      echo "$status" >"$out/status"
      [ "$status" != 1 ]
  artifacts:
    when: always # also if the plan is refused
    paths: [plan/]
    expire_in: 30 days

# Keeps one comment for each swarm. It may write to the merge request, and so it evaluates nothing.
# GITLAB_TOKEN is a project access token: role Reporter, scope api.
comment:
  stage: comment
  tags: [swarm-plan] # which has glab
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event" && $CI_MERGE_REQUEST_SOURCE_PROJECT_ID == $CI_MERGE_REQUEST_PROJECT_ID
      when: always
  needs: [plan]
  parallel: *clusters
  environment:
    name: requeen-comment
    action: access
  variables:
    GIT_STRATEGY: empty
  script:
    - *unused
    - |
      set -euo pipefail
      out=plan/$CLUSTER
      export MARK="<!-- requeen comment $CLUSTER -->"
      {
        echo "$MARK"
        grep -qsx '[02]' "$out/status" || printf '> [!CAUTION]\n> The plan has failed, so there is nothing to approve. [The log](%s) says why.\n\n' "$CI_PIPELINE_URL"
        cat "$out/plan.md" 2>/dev/null || printf '## requeen plan: `%s`\n' "$CLUSTER"
      } >comment.md
      notes=projects/$CI_PROJECT_ID/merge_requests/$CI_MERGE_REQUEST_IID/notes
      BOT=$(glab api user | jq -r .id)
      export BOT
      note=$(glab api --paginate "$notes?sort=asc&per_page=100" | jq -r '
        .[] | select((.author.id | tostring) == env.BOT and (.body | startswith(env.MARK))) | .id' | tail -n 1)
      if [ -n "$note" ]; then
        glab api --method PUT "$notes/$note" --field body=@comment.md >posted.json
      else
        glab api --method POST "$notes" --field body=@comment.md >posted.json
      fi

# The plan of a fork's merge request, whose HCL nobody has read: no secret, no way to a
# host, and a container that is thrown away. Nothing of it is ever applied. In the
# fork's own pipelines nothing of this project is there anyway.
plan-untrusted:
  stage: plan
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event" && $CI_MERGE_REQUEST_SOURCE_PROJECT_ID != $CI_MERGE_REQUEST_PROJECT_ID
  parallel: *clusters
  image: buildpack-deps:trixie-scm
  before_script:
    - *install
  script:
    - |
      set -euo pipefail
      work=$(mktemp -d)
      mkdir "$work/config" "$work/home"
      url="$CI_API_V4_URL/projects/$CI_MERGE_REQUEST_PROJECT_ID/jobs/artifacts/$CI_MERGE_REQUEST_TARGET_BRANCH_NAME/raw/observation/state.json?job=observe:%20%5B$CLUSTER%5D"
      fetch=(curl --fail --silent --show-error --location --output "$work/state.json" --url "$url")
      # A public project needs no token. The job's own opens another project only on a paid plan.
      "${fetch[@]}" || printf 'header = "JOB-TOKEN: %s"\n' "$CI_JOB_TOKEN" | "${fetch[@]}" --config - ||
        { echo "The recorded observation can't be read from here. Ask a maintainer to push your commits to a branch."; exit 1; }
      git archive HEAD | tar -x -C "$work/config" # without .git, which can hold a token
      # An environment that holds nothing: env() shows what it finds, and the job's token is in it.
      status=0
      env -i PATH="$PATH" HOME="$work/home" NO_COLOR=1 \
        requeen -chdir="$work/config/$CLUSTER" plan -input=false -detailed-exitcode \
        -state "$work/state.json" -out "$work/untrusted.plan" >"$work/plan.txt" || status=$?
      [ -s "$work/untrusted.plan" ] || { cat "$work/plan.txt"; exit 1; }
      requeen show -format=markdown -how-to-apply="The plan of a fork is never applied." "$work/untrusted.plan" >untrusted.md
      [ "$status" != 1 ]
  artifacts:
    when: always
    expose_as: Plan of a recorded observation
    paths: [untrusted.md]
    expire_in: 30 days

# Applies what was approved, once at a time. GITLAB_TOKEN is a project access token:
# role Reporter, scope read_api; it and the secrets are protected variables.
apply:
  extends: .hosts
  stage: apply
  rules:
    - if: $CI_PIPELINE_SOURCE == "push" # a merge
  environment:
    name: $CLUSTER/apply
  variables: *all
  resource_group: requeen-apply-$CLUSTER
  timeout: 24h # a first backup or a recovery takes as long as its data
  script:
    # Who merged says nothing, and neither does the commit's message, which the author
    # of a merge request writes. What counts is a comment of a maintainer who approved
    # the merge request and is not its author. Maintainers can edit the comments of others.
    - |
      set -euo pipefail
      project=projects/$CI_PROJECT_ID
      merged=$(glab api "$project/repository/commits/$CI_COMMIT_SHA/merge_requests" | jq -r '
        [.[] | select(.state == "merged" and .target_branch == env.CI_DEFAULT_BRANCH
          and (.merge_commit_sha == env.CI_COMMIT_SHA or .squash_commit_sha == env.CI_COMMIT_SHA or .sha == env.CI_COMMIT_SHA)) | .iid]
        | first // empty')
      [ -n "$merged" ] || { echo "$CI_COMMIT_SHA came through no merge request, so nobody approved a plan. Nothing was applied."; exit 1; }
      AUTHOR=$(glab api "$project/merge_requests/$merged" | jq -r .author.id)
      APPROVERS=$(glab api "$project/merge_requests/$merged/approvals" | jq -c '[.approved_by[].user.id]')
      export AUTHOR APPROVERS
      comments=$(glab api --paginate "$project/merge_requests/$merged/notes?sort=asc&per_page=100" | jq -r '
        .[] | select(.system | not) | .author.id as $who | (.updated_at != .created_at) as $edited
        | select(($who | tostring) != env.AUTHOR and any(env.APPROVERS | fromjson | .[]; . == $who))
        | .body | split("\n")[] | rtrimstr("\r") | select(test("^Requeen-Digest: [^ ]+ sha256:[0-9a-f]{64}$"))
        | split(" ") | select(.[1] == env.CLUSTER) | "\($who) \(.[2]) \($edited)"')
      digest=
      while read -r who approved edited; do
        [ -n "$who" ] || continue
        role=$(glab api "$project/members/all/$who" | jq -r .access_level)
        if [ "$role" -lt 40 ]; then
          echo "User $who is no maintainer: that approval does not count."
          continue
        fi
        if [ "$edited" = true ]; then
          echo "The comment of user $who was edited: neither it nor an earlier one counts."
          digest=
          continue
        fi
        echo "User $who approved $approved."
        digest=$approved # the last one counts: plans are made anew
      done <<<"$comments"
      plan=$way/requeen.plan
      if [ -n "$digest" ]; then
        for pipeline in $(glab api "$project/merge_requests/$merged/pipelines?per_page=100" | jq -r '.[].id'); do
          for job in $(glab api "$project/pipelines/$pipeline/jobs?per_page=100&include_retried=true" | jq -r '.[] | select(.name == "plan: [\(env.CLUSTER)]") | .id'); do
            glab api "$project/jobs/$job/artifacts/plan/$CLUSTER/requeen.plan" >"$way/candidate" || continue
            ! grep -qF "\"digest\": \"$digest\"" "$way/candidate" || cp "$way/candidate" "$plan"
          done
        done
        [ -s "$plan" ] || { echo "The plan $digest is in no pipeline of merge request $merged. Nothing was applied: plan again, and approve that."; exit 1; }
      fi
      unset GITLAB_TOKEN # env() of the configuration would see it
      if [ -z "$digest" ]; then # only a plan without steps needs no approval
        request=$(git diff --text --unified=0 --ignore-space-at-eol "$CI_COMMIT_BEFORE_SHA" HEAD -- "$CLUSTER/requests.txt" | tr -d '\r' | sed -n 's/^+\([^+#]\)/\1/p')
        [ -z "$request" ] || { echo "No comment approved the digest of the new request. Nothing was applied: add the request again in another merge request."; exit 1; }
        requeen -chdir="$CLUSTER" plan -input=false -out "$plan" || [ -s "$plan" ]
        steps=$(jq '.steps | length' <"$plan")
        [ "$steps" = 0 ] || { echo "There are steps, and no comment approved their digest. Nothing was applied: open a merge request for what is left."; exit 1; }
        digest=$(jq -r .digest <"$plan")
      fi
      # A cancelled script is killed within seconds. So requeen runs apart from it, and after_script ends it.
      : >"$way/apply.log"
      setsid requeen -chdir="$CLUSTER" apply -input=false -lock-timeout=30m -digest "$digest" "$plan" >>"$way/apply.log" 2>&1 &
      pid=$!
      echo "$pid" >"$way/apply.pid"
      tail -n +1 -f -s 0.2 --pid="$pid" "$way/apply.log" &
      trap 'kill $!; exit 1' INT TERM
      status=0
      wait "$pid" || status=$?
      rm "$way/apply.pid"
      wait
      exit "$status"
