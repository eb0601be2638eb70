package ci

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/world/forge"
	"github.com/requeen/requeen/internal/world/forge/apitest"
)

func TestAnEditDuringAPlanVoidsTheApproval(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.propose("drain w1")
		w.onPlan = func() {
			w.onPlan = nil
			w.Edit(p.Comments[0], strings.Replace(p.Comments[0].Body, "drain w1", "nothing", 1))
			w.approve(p)
		}
		w.plan(p, forge.Pending)
		w.Merge(p)
		w.fails("before these effects were shown")
		w.wantApplied()
	})
}

func TestAPlanIsRenewedBeforeItExpires(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.openRestore()
		w.plan(p, forge.Success)
		w.approve(p)
		w.Now, w.latest = w.Now.Add(40*time.Minute), "tuesday"
		w.succeeds()
		w.Now = w.Now.Add(30 * time.Minute)
		w.Merge(p)
		w.succeeds()
		w.wantApplied("restore monday")
	})
}

func TestAnotherMergeKeepsTheReviewedBackup(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.openRestore()
		w.plan(p, forge.Success)
		w.approve(p)
		w.Merge(w.Open("README.md"))
		w.latest, w.isUnobservable = "tuesday", true
		w.succeeds()
		w.wantStatus(p, forge.Success)
		w.isUnobservable = false
		w.succeeds()
		w.wantIdlePass()
		w.Merge(p)
		w.applied = nil
		w.succeeds()
		w.wantApplied("restore monday")
	})
}

func TestAMergeHasItsResultAsAStatus(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.mergeRestore()
		w.Abandoned, w.outcome = 120, Result{Failed: true}
		w.fails("")
		w.wantApplied("restore monday")
		if got := w.Statuses[p.MergeCommit+" requeen/prod"]; got != string(forge.Failure) && w.Kind != forge.GitLab {
			w.t.Errorf("the merge has the status %q", got)
		}
	})
}

func TestNewKeysAndANewAccountRepeatNoMerge(t *testing.T) {
	onEachForge(t, func(w *team) {
		for range 2 {
			p := w.mergeRestore()
			w.succeeds()
			p.Comments[0].User = apitest.FormerBot
			w.retry(p)
		}
		w.runner.CommentSigningKey = "another"
		w.wantIdlePass()
	})
}

func TestAForgedResultHidesNoEarlierMerge(t *testing.T) {
	onEachForge(t, func(w *team) {
		first, second := w.openRestore(), w.Open("README.md")
		w.plan(first, forge.Success)
		w.approveAndMerge(first)
		w.Merge(second)
		w.Edit(second.Comments[0], w.runner.commentMarker()+record{Status: statusApplied}.encodeWithinSizeLimit()+" 0 -->\nApplied.")
		w.succeeds()
		w.wantApplied("restore monday")
	})
}
