# Written by requeen init. Whoever can push a branch can use the project's variables, and so reach the hosts.
workflow:
  auto_cancel: { on_new_commit: none } # or the next merge would cancel a job that waits for the runner

variables:
  REQUEEN_REQUEST: { value: "", description: "Flags to plan with, such as -restore=latest -only=application.shop" }
  REQUEEN_DIGEST: { value: "", description: "To apply the plan: the digest that the previous run printed" }

.requeen-prod-install:
  before_script:
    - read -r sum url <requeen.pin
    - curl -fsSL --create-dirs -o .requeen-bin/archive --url "$url"
    - echo "$sum  .requeen-bin/archive" | sha256sum -c
    - tar -xzf .requeen-bin/archive --strip-components=1 -C .requeen-bin

requeen-prod:
  extends: .requeen-prod-install
  tags: [swarm]
  needs: []
  interruptible: false
  timeout: 24h
  variables: { RUNNER_SCRIPT_TIMEOUT: 23h50m }
  rules:
    - if: $CI_MERGE_REQUEST_IID && $CI_MERGE_REQUEST_SOURCE_PROJECT_ID != $CI_MERGE_REQUEST_PROJECT_ID
      when: never
    - if: $CI_MERGE_REQUEST_TARGET_BRANCH_NAME == $CI_DEFAULT_BRANCH
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && $CI_PIPELINE_SOURCE == "web"
      when: manual # start only the job of the swarm that the request is for
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && $CI_PIPELINE_SOURCE =~ /^(push|schedule|web)$/
  script:
    - exec .requeen-bin/requeen -chdir=prod ci -approval=review

# Runs only in a fork's own project, which has neither the variables nor the runner.
requeen-prod-validate:
  extends: .requeen-prod-install
  rules:
    - if: $CI_MERGE_REQUEST_IID && $CI_PROJECT_ID != $CI_MERGE_REQUEST_PROJECT_ID
  script:
    - .requeen-bin/requeen -chdir=prod ci -validate-only
