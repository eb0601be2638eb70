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
		w.fails(forge.PullRequestEvent, p, "")
		w.wantComment(p, "**The plan failed.**", "\n\n    Unknown block\n    ```\n    /merge\n    @all")
		w.validation, w.format = Result{}, Result{Failed: true, Output: "not formatted"}
		w.fails(forge.PullRequestEvent, p, "")
		w.wantComment(p, "not formatted")
		w.format = Result{}
		w.succeeds(forge.PullRequestEvent, p)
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
		w.fails(forge.PushEvent, p, "effects differ")
		w.changes = changes
		w.succeeds(forge.PushEvent, p)
		w.wantComment(p, "**Applied.**", "The last line.", "does not fit")
	})
}

func TestTwoMergesInQuickSuccession(t *testing.T) {
	onEachForge(t, func(w *team) {
		first, second := w.propose("drain w1"), w.propose("label w2")
		w.approveAndMerge(first)
		w.approveAndMerge(second)
		w.changes = []string{"drain w1"}
		w.succeeds(forge.PushEvent, first)
		w.changes = []string{"label w2"}
		w.succeeds(forge.PushEvent, second)
		w.changes = []string{"drain w1"}
		w.succeeds(forge.PushEvent, first)
		w.wantApplied("drain w1", "label w2")
	})
}

func TestACancelledJobDoesNotUndoLaterCommits(t *testing.T) {
	onEachForge(t, func(w *team) {
		drain := w.propose("drain w1")
		w.approveAndMerge(drain)
		w.PushToMain()
		w.fails(forge.PushEvent, drain, "Not applied")
		w.wantComment(drain, "**Not applied.**", "direct push")
		revert := w.propose()
		w.Merge(revert)
		w.succeeds(forge.PushEvent, revert)
		w.changes = []string{"drain w1"}
		w.succeeds(forge.PushEvent, drain)
		w.wantApplied()
	})
}

func TestOldRequestsAndDueBackupsNeedNoApproval(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.openRestore()
		p.Added, p.Renamed = []string{"README.md"}, []string{"prod/requests/shop.txt"}
		w.succeeds(forge.PullRequestEvent, p)
		w.wantComment(p, "not a new request", "requests/shop.txt")
		w.Merge(p)
		w.check.Failed = true
		w.fails(forge.PushEvent, p, "")
		w.check.Failed = false
		w.succeeds(forge.PushEvent, p)
		w.wantComment(p, "changes nothing")
		w.wantApplied()
	})
}

func TestDirectPush(t *testing.T) {
	onEachForge(t, func(w *team) {
		w.runner.MergeCountsAsApproval = true
		w.succeeds(forge.PushEvent, nil)
		w.changes = []string{"drain w1"}
		w.fails(forge.PushEvent, nil, "no pull request")
		w.wantApplied()
		w.copyDigest()
		w.succeeds(forge.ManualEvent, nil)
		w.wantApplied("drain w1")
	})
}

func TestARestoreUsesTheReviewedBackupOnce(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.mergeRestore()
		w.latest = "tuesday"
		for _, event := range []forge.JobTrigger{forge.PushEvent, forge.PullRequestEvent, forge.PushEvent} {
			w.succeeds(event, p)
		}
		w.wantComment(p, "**Applied.**", restoreRequest)
		w.wantApplied("restore monday")
	})
}

func TestTwoRequestsAreAnError(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.openRestore()
		w.files["requests/blog"], p.Added = w.files["requests/shop.txt"], append(p.Added, "prod/requests/blog")
		w.fails(forge.PullRequestEvent, p, "one request")
		w.wantComment(p, "requests/blog")
	})
}

func TestAnExpiredMergeIsAppliedManually(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.mergeRestore()
		w.Now, w.latest = w.Now.Add(time.Hour), "tuesday"
		w.fails(forge.PushEvent, p, "expired")
		w.copyDigest()
		w.runner.ManualRunRequestText = restoreRequest
		w.succeeds(forge.ManualEvent, nil)
		w.wantComment(p, "**Applied.** A manual run")
		w.succeeds(forge.PushEvent, p)
		w.fails(forge.ManualEvent, nil, "already used")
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
			w.succeeds(forge.ManualEvent, nil)
			w.copyDigest()
			change(w)
			w.fails(forge.ManualEvent, nil, cause)
			w.wantApplied()
		})
	}
}

func TestACancelledRequestIsReportedUntilItIsWithdrawn(t *testing.T) {
	onEachForge(t, func(w *team) {
		const cause = "Pull request 1 was merged, but no job has finished its request: " + restoreRequest
		restore := w.mergeRestore()
		w.succeeds(forge.ScheduleEvent, nil) // the job may still be waiting
		later := w.propose("label w2")
		w.approveAndMerge(later)
		w.fails(forge.PushEvent, later, cause)
		w.fails(forge.PushEvent, restore, cause)
		w.wantApplied("label w2")
		w.Now = w.Now.Add(time.Hour)
		w.fails(forge.ScheduleEvent, nil, cause)
		delete(w.files, "requests/shop.txt")
		w.succeeds(forge.ScheduleEvent, nil)
		w.check.Failed = true
		w.fails(forge.ScheduleEvent, nil, "")
	})
}

func TestAnInterruptedApplyIsReported(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.mergeRestore()
		ctx, cancel := context.WithCancel(w.ctx)
		defer cancel()
		w.ctx, w.onApply, w.outcome = ctx, cancel, Result{Failed: true, Output: "Interrupted"}
		w.fails(forge.PushEvent, p, "")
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
		w.fails(forge.PushEvent, p, "The API of "+string(w.Kind)+" is unavailable")
		w.Intercept = nil
		w.onApply, w.Now = nil, w.Now.Add(time.Hour)
		w.fails(forge.ScheduleEvent, nil, "manually with an empty request")
		for range 2 {
			w.fails(forge.PushEvent, p, "may have finished")
		}
		w.copyDigest()
		w.succeeds(forge.ManualEvent, nil)
		w.wantComment(p, "**Not repeated.**")
		w.succeeds(forge.ScheduleEvent, nil)
		w.wantApplied("restore monday", "")
	})
}

func TestARerunAppliesTheRoutineStepsThatAreLeft(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.propose("drain w1")
		w.approveAndMerge(p)
		w.outcome.Failed = true
		w.fails(forge.PushEvent, p, "")
		w.outcome.Failed = false
		w.succeeds(forge.PushEvent, p)
		w.wantApplied("drain w1", "")
	})
}

func TestAnUnrelatedPullRequestAppliesNoDrift(t *testing.T) {
	onEachForge(t, func(w *team) {
		earlier, p := w.propose("drain w1"), w.Open("prod/README.md", "staging/cluster.rq.hcl")
		w.approveAndMerge(earlier)
		w.succeeds(forge.PushEvent, earlier)
		w.changes = []string{"drain w1"} // Somebody has activated the node manually.
		w.succeeds(forge.PullRequestEvent, p)
		w.wantComment(p, "drifted", "drain w1")
		w.approveAndMerge(p)
		w.succeeds(forge.PushEvent, p)
		w.wantComment(p, "**Not applied.**", "drifted")
		w.wantApplied("drain w1")
	})
}

func TestARenamedInputIsNoDrift(t *testing.T) {
	for _, name := range []string{"prod/recipients.txt", "prod/a.auto.rqvars"} {
		onEachForge(t, func(w *team) {
			p := w.Open()
			p.Renamed, w.changes = []string{name}, []string{"drain w1"}
			w.succeeds(forge.PullRequestEvent, p)
			w.approveAndMerge(p)
			w.succeeds(forge.PushEvent, p)
			w.wantApplied("drain w1")
		})
	}
}

func TestAManualRunMarksTheMergeBeforeItApplies(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.mergeRestore()
		w.runner.ManualRunRequestText = "-auto-approve -approve RQ191:volume.shop,RQ189 --restore latest"
		w.succeeds(forge.ManualEvent, nil)
		w.copyDigest()
		w.onApply, w.outcome.Failed = func() { w.wantComment(p, "**Applying.**") }, true
		w.fails(forge.ManualEvent, nil, "")
		w.fails(forge.PushEvent, p, "may have finished")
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

func TestAMergeWithoutItsCommit(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.mergeRestore()
		p.MergeCommit, p.Head = "", "" // on GitLab, the head stands in for the merge commit
		w.fails(forge.PushEvent, nil, "no merge commit for pull request 1")
	})
}

func TestADigestCoversFewerInterruptions(t *testing.T) {
	onEachForge(t, func(w *team) {
		w.changes, w.stops = []string{"drain w1"}, []string{"db", "shop"}
		w.succeeds(forge.ManualEvent, nil)
		w.copyDigest()
		w.stops = []string{"db", "pay"}
		w.fails(forge.ManualEvent, nil, "other effects")
		w.stops = []string{"shop"}
		w.succeeds(forge.ManualEvent, nil)
		w.wantApplied("drain w1")
	})
}
