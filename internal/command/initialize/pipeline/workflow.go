package pipeline

import (
	_ "embed"
	"fmt"
	"path"
	"strconv"
	"strings"
)

// The values of init -ci.
const (
	GitHub  = "github"
	GitLab  = "gitlab"
	Gitea   = "gitea"
	Forgejo = "forgejo"
)

// Forges lists the values of init -ci.
var Forges = []string{GitHub, GitLab, Gitea, Forgejo}

// The templates are filled in with a strings.Replacer. With text/template, the linker would keep every method of the
// program.
var (
	//go:embed actions.yml.tmpl
	actionsTemplate string
	//go:embed gitlab.yml.tmpl
	gitlabTemplate string
)

const (
	// notForkExpression is the workflow expression that is false for a pull request from a fork. It is true for events
	// without a pull request, because both sides are then null.
	notForkExpression = "github.event.pull_request.head.repo.id == github.event.pull_request.base.repo.id"
	// separateForkRunnerYAML selects another runner for forks. Gitea sends a job to a runner before it evaluates "if", so
	// runs-on has to decide.
	separateForkRunnerYAML = "    # A fork's pull request gets another runner and no secrets, and is only validated.\n" +
		"    runs-on: ${{ " + notForkExpression + " && 'swarm' || '%s' }}"
	skipForksRunnerYAML = "    if: " + notForkExpression + " # not for forks\n    runs-on: swarm"

	// currentTestMergeRefExpression makes the rerun of a pull request's job check out GitHub's current test merge. By default, a
	// rerun gets the merge commit of the first run, whose plan would undo later merges. Other events keep their own
	// commit.
	currentTestMergeRefExpression = "${{ github.event_name == 'pull_request' && github.ref || '' }}"

	gitLabManualJobRule = `    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && $CI_PIPELINE_SOURCE == "web"
      when: manual # start only the job of the swarm that the request is for
`
)

// workflow describes the CI job of one configuration.
type workflow struct {
	Forge string
	// Dir is the configuration's directory, relative to the root of the Git repository.
	Dir     string
	Branch  string
	Secrets []secret
}

// Name returns the name of the workflow, which differs for each configuration in a Git repository.
func (w workflow) Name() string {
	if w.Dir == "." {
		return "requeen"
	}
	return "requeen-" + strings.ReplaceAll(w.Dir, "/", "-")
}

// requeenArguments returns the arguments with which the job runs requeen.
func (w workflow) requeenArguments() string {
	if w.Dir == "." {
		return "ci"
	}
	return "-chdir=" + w.Dir + " ci"
}

// path returns the workflow's file, relative to the root of the Git repository.
func (w workflow) path() string {
	if w.Forge == GitLab {
		return path.Join(".gitlab", w.Name()+".yml")
	}
	return path.Join("."+w.Forge, "workflows", w.Name()+".yml")
}

func (w workflow) render() string {
	template := actionsTemplate
	// Older runners lack the version of Node.js that v5 needs.
	checkout := "actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2"
	checkoutInputs := "{ persist-credentials: false }"
	var mergeQueue, permissions, runner, manual, secrets string
	switch w.Forge {
	case GitHub:
		checkout = "actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0"
		checkoutInputs = `{ persist-credentials: false, ref: "` + currentTestMergeRefExpression + `" }`
		mergeQueue = "  merge_group:\n"
		permissions = "permissions: { contents: read, pull-requests: write, statuses: write }\n"
		runner = fmt.Sprintf(separateForkRunnerYAML, "ubuntu-latest") + "\n    timeout-minutes: 1440"
	case Gitea:
		runner = fmt.Sprintf(separateForkRunnerYAML, "forks") // By default, every Gitea runner has the label ubuntu-latest.
	case Forgejo:
		runner = skipForksRunnerYAML
	case GitLab:
		template = gitlabTemplate
		if w.Dir != "." {
			manual = gitLabManualJobRule
		}
	}
	for _, s := range w.Secrets {
		secrets += fmt.Sprintf("          %[1]s: ${{ secrets.%[1]s }}\n", s.Name)
	}
	return strings.NewReplacer(
		"@NAME@", w.Name(), "@COMMAND@", w.requeenArguments(), "@BRANCH@", strconv.Quote(w.Branch), "@CHECKOUT@", checkout,
		"@CHECKOUT_INPUTS@", checkoutInputs, "@MERGE_QUEUE@\n", mergeQueue,
		"@RUNNER@", runner, "@PERMISSIONS@\n", permissions, "@MANUAL@\n", manual, "@SECRETS@\n", secrets,
	).Replace(template)
}
