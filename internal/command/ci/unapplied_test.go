package ci

import (
	"net/http"
	"testing"

	"github.com/requeen/requeen/internal/world/forge"
	"github.com/requeen/requeen/internal/world/forge/apitest"
)

// mergeReadme plans and merges a pull request that changes no input. The job of the merge has yet to run.
func (w *team) mergeReadme() *apitest.Pull {
	w.t.Helper()
	p := w.Open("prod/README.md", "staging/cluster.rq.hcl")
	w.succeeds(forge.PullRequestEvent, p)
	w.Merge(p)
	return p
}

func TestTheNextJobAppliesAMergeWhoseJobHasNotRun(t *testing.T) {
	onEachForge(t, func(w *team) {
		drain := w.propose("drain w1")
		w.approveAndMerge(drain)
		readme := w.mergeReadme()
		w.wantComment(readme, "Pull request 1 is merged, but has not been applied")
		w.succeeds(forge.PushEvent, readme)
		w.wantComment(drain, "**Applied.**", "pull request 2")
		w.changes = []string{"drain w1"}
		w.succeeds(forge.PushEvent, drain) // It was only waiting for the runner.
		w.wantApplied("drain w1")
	})
}

func TestAMergeThatCannotBeAppliedFailsLaterJobs(t *testing.T) {
	for name, mergeDrain := range map[string]func(*team){
		"not approved": func(w *team) { w.Merge(w.propose("drain w1")) },
		"never planned": func(w *team) {
			w.changes = []string{"drain w1"}
			w.approveAndMerge(w.Open("prod/cluster.rq.hcl"))
		},
		"further effects": func(w *team) {
			w.approveAndMerge(w.propose("drain w1"))
			w.changes = []string{"drain w1", "stop pay"}
		},
		"failed": func(w *team) {
			p := w.propose("drain w1")
			w.approveAndMerge(p)
			w.outcome.Failed = true
			w.fails(forge.PushEvent, p, "")
			w.outcome.Failed, w.changes, w.applied = false, []string{"drain w1"}, nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			onEachForge(t, func(w *team) {
				mergeDrain(w)
				for range 2 {
					w.fails(forge.PushEvent, w.mergeReadme(), "Pull request 1 is merged, but has not been applied")
				}
				w.wantApplied()
				w.copyDigest()
				w.succeeds(forge.ManualEvent, nil)
				w.changes = []string{"drain w1"} // Somebody has activated the node manually.
				readme := w.mergeReadme()
				w.succeeds(forge.PushEvent, readme)
				w.wantComment(readme, "drifted")
			})
		})
	}
}

func TestAnApprovalDoesNotCoverAnotherMergeWithTheSameEffects(t *testing.T) {
	const install = "put-schedule on m1" // The change is the same whichever configuration the schedule gets.
	for name, mergeUnapproved := range map[string]func(*team) *apitest.Pull{
		"the job's own merge": func(w *team) *apitest.Pull {
			p := w.propose(install)
			w.Merge(p)
			return p
		},
		"the job's own merge, never planned": func(w *team) *apitest.Pull {
			p := w.Open("prod/cluster.rq.hcl")
			w.Merge(p)
			return p
		},
		"an earlier merge": func(w *team) *apitest.Pull {
			w.Merge(w.propose(install))
			return w.mergeReadme()
		},
	} {
		t.Run(name, func(t *testing.T) {
			onEachForge(t, func(w *team) {
				w.approveAndMerge(w.propose(install))
				w.fails(forge.PushEvent, mergeUnapproved(w), "Pull request 2: No ")
				w.wantApplied()
			})
		})
	}
}

func TestDriftIsNotBlamedOnAMerge(t *testing.T) {
	onEachForge(t, func(w *team) {
		refused := w.propose("drain w1")
		w.Merge(refused)
		w.fails(forge.PushEvent, refused, "No reviewer")
		w.approveAndMerge(w.propose())   // It only edits a comment in the configuration, and its job is cancelled.
		w.changes = []string{"label w2"} // The drain was applied from a workstation.
		readme := w.mergeReadme()
		w.succeeds(forge.PushEvent, readme)
		w.wantComment(readme, "**Not applied.**", "drifted")
		w.wantApplied()
	})
}

func TestMergesThatArriveTogether(t *testing.T) {
	onEachForge(t, func(w *team) {
		w.areDeclared = true
		drain, label := w.propose("drain w1"), w.propose("label w2")
		w.approve(drain)
		w.MergeGroup(drain, label)
		w.Merge(w.Open("README.md"))
		w.changes = []string{"drain w1", "label w2"}
		w.fails(forge.PushEvent, label, "No reviewer")
		w.wantApplied()

		w.approve(label)
		w.outcome.Failed = true
		w.fails(forge.PushEvent, label, "")
		w.wantComment(drain, "**The apply failed.**")
		w.changes, w.outcome.Failed = []string{"drain w1"}, false
		w.succeeds(forge.PushEvent, label)
		w.wantApplied("drain w1\nlabel w2", "drain w1")
		w.wantComment(drain, "**Applied.**")
		w.wantComment(label, "**Applied.**")
	})
}

func TestARequestInAGroupOfMergesIsReported(t *testing.T) {
	onEachForge(t, func(w *team) {
		restore, readme := w.openRestore(), w.Open("README.md")
		w.succeeds(forge.PullRequestEvent, restore)
		w.approve(restore)
		w.MergeGroup(restore, readme)
		w.fails(forge.PushEvent, readme, restoreRequest)
		w.fails(forge.PushEvent, w.mergeReadme(), restoreRequest)
		w.wantApplied()
	})
}

func TestARestoreDoesNotHideAnUnappliedMerge(t *testing.T) {
	onEachForge(t, func(w *team) {
		w.restoresOnly = true
		drain := w.propose("drain w1")
		w.approveAndMerge(drain)
		w.fails(forge.PushEvent, w.mergeRestore(), "Pull request 1 is merged, but has not been applied")
		w.fails(forge.PushEvent, drain, "Not applied")
		w.fails(forge.PushEvent, w.mergeReadme(), "Pull request 1 is merged, but has not been applied")
		w.wantApplied("restore monday")
	})
}

func TestARestoreRaisesNoAlarmForDrift(t *testing.T) {
	onEachForge(t, func(w *team) {
		w.restoresOnly, w.changes = true, []string{"label w2"}
		w.succeeds(forge.PushEvent, w.mergeRestore())
	})
}

func TestTheRerunOfARefusedRequestStillFails(t *testing.T) {
	onEachForge(t, func(w *team) {
		restore := w.openRestore()
		w.succeeds(forge.PullRequestEvent, restore)
		w.Merge(restore)
		w.fails(forge.PushEvent, restore, "No reviewer")
		w.succeeds(forge.PushEvent, w.mergeReadme())
		w.fails(forge.PushEvent, restore, "Not applied")
	})
}

func TestAHarmlessMergeDoesNotHideADirectPush(t *testing.T) {
	onEachForge(t, func(w *team) {
		w.PushToMain()
		push := &apitest.Pull{MergeCommit: w.Main}
		w.changes = []string{"drain w1"}
		w.mergeReadme()
		w.fails(forge.PushEvent, push, "pull request")
		w.PushToMain()
		w.succeeds(forge.PushEvent, push) // The job of the later push reports the change.
	})
}

func TestRebasedMerges(t *testing.T) {
	onEachForge(t, func(w *team) {
		restore := w.openRestore()
		firstCommit := restore.Head
		w.Push(restore)
		w.succeeds(forge.PullRequestEvent, restore)
		label := w.propose("label w2")
		for _, p := range []*apitest.Pull{restore, label} {
			w.approve(p)
			w.MergeByRebase(p)
		}
		w.changes = nil
		w.fails(forge.PushEvent, &apitest.Pull{MergeCommit: firstCommit}, restoreRequest) // This commit is no merge.
		w.wantApplied()
		w.succeeds(forge.PushEvent, restore)
		w.changes = []string{"label w2"}
		w.succeeds(forge.PushEvent, label)
		w.wantApplied("restore monday", "label w2")
	})
}

func TestTheCostOfAMergeDoesNotGrowWithTheHistory(t *testing.T) {
	for _, drift := range [][]string{nil, {"label w2"}} {
		onEachForge(t, func(w *team) {
			w.succeeds(forge.PushEvent, w.mergeRestore())
			w.changes = drift
			var counts []int
			for i := range 6 {
				readme := w.mergeReadme()
				counts = append(counts, 0)
				w.Intercept = func(http.ResponseWriter, *http.Request) bool {
					counts[i]++
					return false
				}
				w.succeeds(forge.PushEvent, readme)
				w.Intercept = nil
			}
			if counts[5] > counts[1] {
				t.Errorf("with the drift %q, the jobs have sent %v requests", drift, counts)
			}
		})
	}
}
