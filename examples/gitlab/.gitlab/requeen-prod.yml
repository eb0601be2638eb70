# Written by requeen init. The job runs only on the default branch, with protected variables and a protected runner.
workflow:
  auto_cancel: { on_new_commit: none } # or the next merge would cancel a manual run that waits for the runner

variables:
  REQUEEN_REQUEST: { value: "", description: "Flags to plan with, such as -restore=latest -only=application.shop" }
  REQUEEN_DIGEST: { value: "", description: "To apply the plan: the digest that the previous run printed" }

requeen-prod:
  tags: [swarm]
  needs: []
  resource_group: requeen-prod
  interruptible: false
  timeout: 24h
  variables: { RUNNER_SCRIPT_TIMEOUT: 23h50m, REQUEEN_CHECK_DRIFT: "false", REQUEEN_MANUAL: "false" }
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && $CI_PIPELINE_SOURCE =~ /^(push|schedule)$/
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && $CI_PIPELINE_SOURCE == "web"
      variables: { REQUEEN_MANUAL: "true" }
      when: manual # start only the job of the swarm that the request is for
  script:
    - read -r sum url <requeen.pin
    - curl -fsSL --create-dirs -o .requeen-bin/archive --url "$url"
    - echo "$sum  .requeen-bin/archive" | sha256sum -c
    - tar -xzf .requeen-bin/archive --strip-components=1 -C .requeen-bin
    - exec .requeen-bin/requeen -chdir=prod ci -approval=review -check-drift="$REQUEEN_CHECK_DRIFT" -manual="$REQUEEN_MANUAL"
