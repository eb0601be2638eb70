package ci

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/world/forge"
	"github.com/requeen/requeen/internal/world/forge/apitest"
)

func TestOneCommentShowsErrorsAsText(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.Open()
		for range 3 {
			w.AddComment(p, apitest.Outsider, "<!-- requeen ci prod forged -->\nApprove this.")
		}
		w.validation = Result{Failed: true, Output: "Unknown block\r\n```\n/merge\n@all \xff\x00"}
		w.plan(p, forge.Failure)
		w.wantComment(p, "**The plan failed.**", "\n\n    Unknown block\n    ```\n    /merge\n    @all")
		w.validation, w.format = Result{}, Result{Failed: true, Output: "not formatted"}
		w.plan(p, forge.Failure)
		w.wantComment(p, "not formatted")
		w.format = Result{}
		w.plan(p, forge.Success)
		w.wantComment(p, "**Planned.**")
	})
}

func TestAHugePlanFitsInAComment(t *testing.T) {
	onEachForge(t, func(w *team) {
		var changes []string
		for i := range 1500 {
			changes = append(changes, fmt.Sprintf("ü %x", sha256.Sum256(fmt.Append(nil, i))))
		}
		w.outcome.Output = strings.Repeat("ü\n", 50000) + "The last line."
		p := w.propose(changes...)
		w.approveAndMerge(p)
		w.changes = changes[1:]
		w.fails("effects differ")
		w.changes = changes
		w.retry(p)
		w.succeeds()
		w.wantComment(p, "**Applied.**", "The last line.", "does not fit")
	})
}

func TestOldRequestsAndDueBackupsNeedNoApproval(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.openRestore()
		p.Added, p.Renamed = []string{"README.md"}, []string{"prod/requests/shop.txt"}
		w.plan(p, forge.Success)
		w.wantComment(p, "not a new request", "requests/shop.txt")
		w.Merge(p)
		w.check.Failed = true
		w.fails("")
		w.check.Failed = false
		w.retry(p)
		w.succeeds()
		w.wantComment(p, "changes nothing")
		w.wantApplied()
	})
}

func TestDirectPush(t *testing.T) {
	onEachForge(t, func(w *team) {
		w.runner.MergeCountsAsApproval = true
		w.changes = []string{"drain w1"}
		w.PushToMain()
		w.fails("no pull request")
		w.copyDigest()
		w.succeeds() // The push is reported once.
		w.wantApplied()
		w.manualRunSucceeds()
		w.wantApplied("drain w1")
	})
}

func TestARestoreUsesTheReviewedBackupOnce(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.mergeRestore()
		w.latest = "tuesday"
		for range 2 {
			w.succeeds()
			w.retry(p)
		}
		w.wantComment(p, "**Applied.**", restoreRequest)
		w.wantApplied("restore monday")
	})
}

func TestTwoRequestsAreAnError(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.openRestore()
		w.files["requests/blog"], p.Added = w.files["requests/shop.txt"], append(p.Added, "prod/requests/blog")
		w.plan(p, forge.Failure)
		w.wantComment(p, "one request", "requests/blog")
	})
}

func TestAnExpiredMergeIsAppliedManually(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.mergeRestore()
		w.Now, w.latest = w.Now.Add(time.Hour), "tuesday"
		w.fails("expired")
		w.copyDigest()
		w.runner.ManualRunRequestText = restoreRequest
		w.manualRunSucceeds()
		w.wantComment(p, "**Applied.** A manual run")
		w.succeeds()
		w.manualRunFails("already used")
		w.wantApplied("restore monday")
	})
}

func TestADigestCoversOnePlan(t *testing.T) {
	for cause, change := range map[string]func(*team){
		"another request": func(w *team) { w.runner.ManualRunRequestText += " -approve=RQ189" },
		"another commit":  func(w *team) { w.PushToMain() },
		"other effects":   func(w *team) { w.changes = []string{"stop pay"} },
		"expired":         func(w *team) { w.Now = w.Now.Add(61 * time.Minute) },
		"not the digest":  func(w *team) { w.runner.ManualRunDigestText = "sha256:abc" },
	} {
		onEachForge(t, func(w *team) {
			w.runner.ManualRunRequestText = restoreRequest
			w.manualRunSucceeds()
			w.copyDigest()
			change(w)
			w.manualRunFails(cause)
			w.wantApplied()
		})
	}
}

func TestAnInterruptedApplyIsReported(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.mergeRestore()
		ctx, cancel := context.WithCancel(w.ctx)
		defer cancel()
		w.ctx, w.onApply, w.outcome = ctx, cancel, Result{Failed: true, Output: "Interrupted"}
		w.fails("")
		w.wantComment(p, "**The apply failed.**", "Interrupted")
	})
}

func TestARestoreWhoseResultWasLostIsNotRepeated(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.mergeRestore()
		w.onApply = func() {
			w.Intercept = func(response http.ResponseWriter, _ *http.Request) bool {
				response.Header().Set("Retry-After", "3600")
				response.WriteHeader(http.StatusTooManyRequests)
				return true
			}
		}
		w.fails("The API of " + string(w.Kind) + " is unavailable")
		w.Intercept = nil
		w.onApply, w.Now = nil, w.Now.Add(time.Hour)
		for range 2 {
			w.fails("may have finished")
			w.retry(p)
		}
		w.fails("an empty request")
		w.copyDigest()
		w.manualRunSucceeds()
		w.wantComment(p, "**Not repeated.**")
		w.succeeds()
		w.wantApplied("restore monday", "")
	})
}

func TestARetryAppliesTheRoutineStepsThatAreLeft(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.propose("drain w1")
		w.approveAndMerge(p)
		w.outcome.Failed = true
		w.fails("")
		w.outcome.Failed = false
		w.succeeds()
		w.wantApplied("drain w1")
		w.retry(p)
		w.succeeds()
		w.wantApplied("drain w1", "")
	})
}

func TestAnUnrelatedPullRequestAppliesNoDrift(t *testing.T) {
	onEachForge(t, func(w *team) {
		w.approveAndMerge(w.propose("drain w1"))
		w.succeeds()
		p := w.Open("prod/README.md", "staging/cluster.rq.hcl")
		w.changes = []string{"drain w1"} // Somebody has activated the node manually.
		w.plan(p, forge.Success)
		w.wantComment(p, "drifted", "drain w1")
		w.approveAndMerge(p)
		w.succeeds()
		w.wantComment(p, "**Not applied.**", "drifted")
		w.wantApplied("drain w1")
	})
}

func TestARenamedInputIsNoDrift(t *testing.T) {
	for _, name := range []string{"prod/recipients.txt", "prod/a.auto.rqvars"} {
		onEachForge(t, func(w *team) {
			p := w.Open()
			p.Renamed, w.changes = []string{name}, []string{"drain w1"}
			w.plan(p, forge.Success)
			w.approveAndMerge(p)
			w.succeeds()
			w.wantApplied("drain w1")
		})
	}
}

func TestAManualRunMarksTheMergeBeforeItApplies(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.openRestore()
		w.plan(p, forge.Success)
		w.Merge(p)
		w.fails("No reviewer")
		w.runner.ManualRunRequestText = "-auto-approve -approve RQ191:volume.shop,RQ189 --restore latest"
		w.manualRunSucceeds()
		w.copyDigest()
		w.onApply, w.outcome.Failed = func() { w.wantComment(p, "**Applying.**") }, true
		w.manualRunFails("")
		w.retry(p)
		w.fails("may have finished")
		w.wantApplied("restore monday")
	})
}

func TestOnlyARestoreIsContinuedWithoutItsFlags(t *testing.T) {
	for flag, want := range map[string]int{"--cut-over": 1, "-exclude=volume.logs": 1, "-restore=latest": 0} {
		if got := (Request{flag}).requestAfterInterruption(); len(got) != want {
			t.Errorf("%s is continued with %q", flag, got)
		}
	}
}

func TestADigestCoversFewerInterruptions(t *testing.T) {
	onEachForge(t, func(w *team) {
		w.changes, w.stops = []string{"drain w1"}, []string{"db", "shop"}
		w.manualRunSucceeds()
		w.copyDigest()
		w.stops = []string{"db", "pay"}
		w.manualRunFails("other effects")
		w.stops = []string{"shop"}
		w.manualRunSucceeds()
		w.wantApplied("drain w1")
	})
}
