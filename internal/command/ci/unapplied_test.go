package ci

import (
	"net/http"
	"testing"

	"github.com/requeen/requeen/internal/world/forge"
	"github.com/requeen/requeen/internal/world/forge/apitest"
)

// mergeReadme plans and merges a pull request that changes no input. No pass has seen the merge yet.
func (w *team) mergeReadme() *apitest.Pull {
	w.t.Helper()
	p := w.Open("prod/README.md", "staging/cluster.rq.hcl")
	w.plan(p, forge.Success)
	w.Merge(p)
	return p
}

func TestAMergeThatCannotBeAppliedFailsLaterMerges(t *testing.T) {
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
			w.approveAndMerge(w.propose("drain w1"))
			w.outcome.Failed = true
		},
	} {
		t.Run(name, func(t *testing.T) {
			onEachForge(t, func(w *team) {
				mergeDrain(w)
				w.fails("")
				w.outcome.Failed, w.applied = false, nil
				w.changes = append(w.changes[:0], "drain w1")
				for range 2 {
					w.mergeReadme()
					w.fails("Pull request 1 is merged, but has not been applied")
				}
				w.wantApplied()
				w.copyDigest()
				w.manualRunSucceeds()
				w.changes = []string{"drain w1"} // Somebody has activated the node manually.
				readme := w.mergeReadme()
				w.succeeds()
				w.wantComment(readme, "drifted")
			})
		})
	}
}

func TestDriftIsNotBlamedOnAMerge(t *testing.T) {
	onEachForge(t, func(w *team) {
		refused := w.propose("drain w1")
		w.Merge(refused)
		w.fails("No reviewer")
		w.changes = []string{"label w2"} // The drain was applied from a workstation.
		readme := w.mergeReadme()
		w.succeeds()
		w.wantComment(readme, "**Not applied.**", "drifted")
		w.wantApplied()
	})
}

func TestARestoreDoesNotHideAnUnappliedMerge(t *testing.T) {
	onEachForge(t, func(w *team) {
		w.restoresOnly = true
		w.Merge(w.propose("drain w1"))
		w.fails("No reviewer")
		w.mergeRestore()
		w.fails("Pull request 1 is merged, but has not been applied")
		w.mergeReadme()
		w.fails("Pull request 1 is merged, but has not been applied")
		w.wantApplied("restore monday")
	})
}

func TestARestoreRaisesNoAlarmForDrift(t *testing.T) {
	onEachForge(t, func(w *team) {
		w.restoresOnly, w.changes = true, []string{"label w2"}
		w.mergeRestore()
		w.succeeds()
	})
}

func TestTheCostOfAMergeDoesNotGrowWithTheHistory(t *testing.T) {
	for _, drift := range [][]string{nil, {"label w2"}} {
		onEachForge(t, func(w *team) {
			w.mergeRestore()
			w.succeeds()
			w.changes = drift
			var counts []int
			for i := range 6 {
				w.mergeReadme()
				counts = append(counts, 0)
				w.Intercept = func(http.ResponseWriter, *http.Request) bool {
					counts[i]++
					return false
				}
				w.succeeds()
				w.Intercept = nil
			}
			if counts[5] > counts[1] {
				t.Errorf("with the drift %q, the jobs have sent %v requests", drift, counts)
			}
		})
	}
}

func TestACommentSaysThatARequestLeavesTheEditsOut(t *testing.T) {
	onEachForge(t, func(w *team) {
		w.restoresOnly, w.changes = true, []string{"drain w1"}
		p := w.openRestore()
		p.Added = append(p.Added, "prod/cluster.rq.hcl")
		w.plan(p, forge.Success)
		w.wantComment(p, "does not apply the configuration")
		w.approveAndMerge(p)
		w.fails("has not been applied")
		w.wantComment(p, "not the configuration", "digest:")
	})
}

func TestARevertWithdrawsARequestThatHasNotStarted(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.mergeRestore()
		w.Merge(w.Open())
		w.emptyCommit = w.Main
		w.fails("a later commit has deleted requests/shop.txt")
		w.wantComment(p, "**Not applied.**")
		w.wantApplied()
	})
}
