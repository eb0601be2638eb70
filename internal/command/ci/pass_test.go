package ci

import (
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/world/forge"
	"github.com/requeen/requeen/internal/world/forge/apitest"
)

// wantIdlePass checks that a pass plans nothing, and writes nothing to the forge.
func (w *team) wantIdlePass() {
	w.t.Helper()
	w.trusted, w.plans, w.observations = nil, 0, 0
	w.Intercept = func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodGet && r.URL.Path != "/api/graphql" {
			w.t.Errorf("the pass has sent %s %s", r.Method, r.URL)
		}
		return false
	}
	w.succeeds()
	w.Intercept = nil
	if len(w.trusted)+w.plans+w.observations > 0 {
		w.t.Fatalf("the pass should have nothing to do:\n%s", &w.log)
	}
}

func TestOnePassPlansAllPullRequests(t *testing.T) {
	onEachForge(t, func(w *team) {
		w.changes = []string{"drain w1"}
		unreachable, conflicting, fork, restore := w.Open(), w.Open(), w.Open("prod/cluster.rq.hcl"), w.openRestore()
		fork.IsFork = true
		w.broken[unreachable.Head], w.broken[conflicting.Head] = errors.New("no such commit"), errCannotMerge
		w.fails("no such commit")
		w.wantStatus(conflicting, forge.Failure)
		w.wantStatus(fork, forge.Success)
		w.wantComment(restore, "restore monday")
		if w.observations != 1 || slices.ContainsFunc(w.trusted, func(commit string) bool { return commit != w.Main }) {
			w.t.Errorf("the pass has observed %d times, with the commits %q", w.observations, w.trusted)
		}
		w.wantStatus(unreachable, forge.Failure)
		w.wantIdlePass()
		delete(w.broken, unreachable.Head)
		w.plan(unreachable, forge.Success)
		w.wantIdlePass()

		w.Now, w.latest = w.Now.Add(2*time.Hour), "tuesday" // The restore's plan expires.
		w.succeeds()
		w.wantComment(restore, "restore tuesday")
		w.wantIdlePass()
	})
}

func TestMergesAreAppliedInOrderAtTheirOwnCommits(t *testing.T) {
	for name, merge := range map[string]func(w *team, first, second *apitest.Pull){
		"one by one": func(w *team, first, second *apitest.Pull) { w.Merge(first); w.Merge(second) },
		"rebased":    func(w *team, first, second *apitest.Pull) { w.MergeByRebase(first); w.MergeByRebase(second) },
		"at once":    func(w *team, first, second *apitest.Pull) { w.MergeGroup(first, second) },
	} {
		t.Run(name, func(t *testing.T) {
			onEachForge(t, func(w *team) {
				restore := w.openRestore()
				w.plan(restore, forge.Success)
				label := w.propose("label w2")
				w.approve(restore)
				w.approve(label)
				merge(w, restore, label)
				w.changesAt[restore.MergeCommit], w.changesAt[label.MergeCommit] = nil, []string{"label w2"}
				w.succeeds()
				w.wantApplied("restore monday", "label w2")
				w.retry(restore)
				w.wantIdlePass()
			})
		})
	}
}

func TestAnApprovalDoesNotApplyTheNextMergeWithTheSameEffects(t *testing.T) {
	const install = "put-schedule on m1" // The change is the same whichever configuration the schedule gets.
	onEachForge(t, func(w *team) {
		approved, other := w.propose(install), w.propose(install)
		w.approveAndMerge(approved)
		w.Merge(other)
		w.changesAt[other.MergeCommit] = []string{install}
		w.fails("No reviewer")
		w.wantApplied(install)
		w.wantComment(other, "**Not applied.**")
		w.wantIdlePass()
	})
}

func TestADirectPushSupersedesPendingMerges(t *testing.T) {
	onEachForge(t, func(w *team) {
		drain := w.propose("drain w1")
		w.approveAndMerge(drain)
		w.PushToMain()
		w.changes = nil
		w.fails("Pull request 1 is not applied")
		w.wantComment(drain, "**Not applied.**", "direct push")
		w.retry(drain)
		w.wantIdlePass()
		w.wantApplied()
	})
}

func TestMergesFromBeforeThePipelineAreLeftAlone(t *testing.T) {
	onEachForge(t, func(w *team) {
		old := w.Open("prod/cluster.rq.hcl")
		w.Merge(old)
		w.Merge(w.Open("README.md"))
		w.succeeds()
		if len(old.Comments) > 0 || slices.Contains(w.trusted, old.MergeCommit) {
			w.t.Errorf("the old merge was planned:\n%s", &w.log)
		}
		w.Merge(w.openRestore())
		w.Merge(w.Open("README.md"))
		w.fails("before its request was planned")
		w.wantIdlePass()
		w.wantApplied()
	})
}

func TestAMergeThatTheBranchHasLostIsRefused(t *testing.T) {
	onEachForge(t, func(w *team) {
		w.mergeRestore()
		w.Server.History = w.Server.History[1:]
		w.Merge(w.Open("README.md"))
		w.fails("does not have the commit")
		w.wantApplied()
	})
}

func TestOnlyAMaintainerAllowsALivePlanOfOneCommit(t *testing.T) {
	onEachForge(t, func(w *team) {
		w.changes, w.needsLivePlan = []string{"join w2"}, "w2 is new."
		p := w.Open("prod/cluster.rq.hcl")
		w.plan(p, forge.Pending)
		command := "/requeen plan prod " + p.Head
		w.wantComment(p, "**Not planned.**", "w2 is new.", command)
		for _, user := range []apitest.User{apitest.Outsider, apitest.Reader, apitest.Author, apitest.Writer} {
			w.AddComment(p, user, command)
		}
		w.Edit(w.AddComment(p, apitest.Maintainer, "Thanks."), command)
		if w.Kind != forge.GitLab { // A writer edits the comment in the second of its creation.
			edited := w.AddComment(p, apitest.Maintainer, command)
			edited.IsEdited, edited.LikedBy = true, []apitest.User{apitest.Author}
		}
		w.AllowLivePlan(p, "Nobody should write "+command)
		w.AllowLivePlan(p, command[:len(command)-1])
		w.AllowLivePlan(p, "/requeen plan staging "+p.Head)
		w.AddComment(p, apitest.Bot, command).IsEdited = true
		w.AddComment(p, apitest.Outsider, retryCommand)
		w.wantIdlePass()

		w.AllowLivePlan(p, command)
		w.Push(p) // before a pass has seen the comment
		for range 2 {
			w.plan(p, forge.Pending)
		}
		if slices.ContainsFunc(w.trusted, func(commit string) bool { return commit != w.Main }) {
			w.t.Fatalf("the commits %q have had the credentials", w.trusted)
		}

		w.AllowLivePlan(p, "/requeen plan prod "+p.Head+"\r\n")
		w.succeeds()
		w.wantStatus(p, forge.Success)
		w.wantIdlePass()
		w.approveAndMerge(p)
		w.succeeds()
		w.wantApplied("join w2")
	})
}

func TestOnlyAMaintainerStartsAManualRun(t *testing.T) {
	onEachForge(t, func(w *team) {
		if w.env, w.plans = w.Environment(apitest.Writer), 0; w.Kind != forge.Gitea { // It has no jobs.
			w.manualRunFails(`"writer" is not a maintainer`)
		}
		if w.plans > 0 {
			w.t.Error("the run has planned")
		}
		w.env = w.TimerEnvironment()
		w.manualRunSucceeds()
	})
}

func TestAPassRefusesSettingsThatLetBranchesReachTheHosts(t *testing.T) {
	onEachForge(t, func(w *team) {
		w.approveAndMerge(w.propose("drain w1"))
		refuses := func(setting *bool, remedies map[forge.Kind]string) {
			if *setting = true; remedies[w.Kind] != "" {
				w.fails(remedies[w.Kind])
			}
			*setting = false
		}
		rules := map[forge.Kind]string{forge.GitLab: "Protected branches", forge.Gitea: "Disable Push"}
		refuses(&w.LetsWritersPush, rules)
		rules[forge.GitHub] = "Settings > Branches"
		refuses(&w.IsUnprotected, rules)
		refuses(&w.LetsWritersMergeAnything, map[forge.Kind]string{forge.GitLab: "Allowed to merge", forge.Gitea: "Dismiss stale"})
		refuses(&w.LetsWritersSetVariables, map[forge.Kind]string{forge.GitLab: "pipeline variables"})
		refuses(&w.IgnoresVariablesRole, map[forge.Kind]string{forge.GitLab: "restrict_user_defined_variables"})
		secrets := map[forge.Kind]string{
			forge.GitHub: "Environments > prod", forge.GitLab: "Protect variable", forge.Gitea: "delete REQUEEN_SSH_KEY",
		}
		refuses(&w.HasOpenSecrets, secrets)
		if w.env["REQUEEN_ENVIRONMENT"] = "open"; w.Kind == forge.GitHub {
			w.fails("Environments > open")
		}
		w.env, secrets[forge.GitHub] = w.TimerEnvironment(), "delete REQUEEN_SSH_KEY"
		refuses(&w.HasOpenSecrets, secrets)
		w.wantApplied()
		w.succeeds()
		w.wantApplied("drain w1")
	})
}

func TestAWorkflowThatBranchesControlFailsWithTheUpgradeStep(t *testing.T) {
	onEachForge(t, func(w *team) {
		for _, old := range map[forge.Kind][]map[string]string{
			forge.GitHub: {{"GITHUB_REF": "refs/pull/1/merge"}, {"GITHUB_REF": "refs/heads/topic"}, {"REQUEEN_ENVIRONMENT": ""}},
			forge.GitLab: {{"CI_COMMIT_BRANCH": ""}, {"CI_COMMIT_BRANCH": "topic", "CI_DEFAULT_BRANCH": "topic"}},
			forge.Gitea:  {{"GITEA_ACTIONS": "true"}, {"FORGEJO_ACTIONS": "true"}},
		}[w.Kind] {
			w.env = w.Environment(apitest.Maintainer)
			maps.Copy(w.env, old)
			w.fails("requeen init -ci=" + strings.ToLower(string(w.Kind)))
		}
	})
}

func TestDriftFailsOnlyThePassThatChecksIt(t *testing.T) {
	onEachForge(t, func(w *team) {
		w.check.Failed = true
		w.wantIdlePass()
		w.runner.ChecksDrift = true
		w.fails("")
	})
}
