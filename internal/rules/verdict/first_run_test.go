package verdict_test

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/verdict"
)

func TestAFreshMachineSendsOnlyNewChanges(t *testing.T) {
	s := newServer(t)
	for _, name := range []string{"blog", "shop", "wiki"} {
		s.deploy(name, "w1", false, 500, 50<<20)
	}
	s.night()
	s.applications = s.applications[:2]
	s.night()
	s.applications, s.history = s.applications[:1], verdict.History{}
	if sent := s.night().OneTimeWarnings; len(sent) != 1 || !strings.HasPrefix(sent[0].Text, "shop is gone") {
		t.Errorf("the first run sends %+v of %+v", sent, s.backups[0].Changes)
	}
	if sent := s.night().OneTimeWarnings; len(sent) > 0 {
		t.Errorf("the second run sends %+v", sent)
	}
}

func TestAnApplicationIsNotProtectedByABackupFromBeforeItExisted(t *testing.T) {
	s := newServer(t)
	a := s.deploy("shop", "w1", false, 500, 50<<20)
	s.night()
	s.backups[0].Data[0].Application = "" // as of a declared source that nothing used
	a.name, a.createdAt = "later", s.now
	r, _ := s.verdict()
	got := lists.Find(r.Applications, func(a verdict.Application) bool { return a.Name == "later" })
	if got.State != verdict.NotProtected || !got.IsExpected {
		t.Errorf("%+v", got)
	}
}

// afterRemoval returns a schedule's history, and a run that follows the removal of an application. The schedule of
// detectedOn has detected the removal, or a manual run if that is "". The newest backup is a manual one, a day later.
func afterRemoval(t *testing.T, detectedOn string) (verdict.History, verdict.BackupRunResult) {
	s := newServer(t)
	s.deploy("blog", "w1", false, 500, 50<<20)
	s.deploy("shop", "w1", false, 500, 50<<20)
	history := s.night().NextHistory
	s.applications = s.applications[:1]
	s.night()
	s.backups[0].ScheduledOn = detectedOn
	s.night()
	r, _ := s.verdict()
	block := s.cfg.Backups[0].Name
	return history, verdict.BackupRunResult{Block: block, Report: r, OneTimeWarnings: r.DataLossWarnings(block), Now: s.now}
}

func TestAScheduleSendsEachChangeThatItHasNotDelivered(t *testing.T) {
	for _, detectedOn := range []string{"m1", "m2", ""} {
		for _, isSkipped := range []bool{false, true} {
			history, run := afterRemoval(t, detectedOn)
			run.ScheduledOn, run.IsSkippedForFreshBackup = "m1", isSkipped
			first := run.CompareWithHistory(history)
			if second := run.CompareWithHistory(first.NextHistory); len(first.OneTimeWarnings) != 1 || len(second.OneTimeWarnings) > 0 {
				t.Errorf("detected on %q, skipped %v: sent %+v, then %+v", detectedOn, isSkipped, first.OneTimeWarnings, second.OneTimeWarnings)
			}
		}
	}
}

func TestANewScheduleSendsAnOldChangeOnlyIfAManualRunDetectedIt(t *testing.T) {
	for detectedOn, want := range map[string]int{"m1": 0, "": 1} {
		_, run := afterRemoval(t, detectedOn)
		run.ScheduledOn = "m1"
		if sent := run.CompareWithHistory(verdict.History{}).OneTimeWarnings; len(sent) != want {
			t.Errorf("detected on %q: sent %+v", detectedOn, sent)
		}
	}
}

func TestAManualRunLeavesAChangeToTheScheduleThatDetectedIt(t *testing.T) {
	history, run := afterRemoval(t, "m1")
	if news := run.CompareWithHistory(history); len(run.OneTimeWarnings) != 1 || len(news.OneTimeWarnings)+len(news.NextHistory.Warned) > 0 {
		t.Errorf("of %+v, the run sends %+v and records %q", run.OneTimeWarnings, news.OneTimeWarnings, news.NextHistory.Warned)
	}
}
