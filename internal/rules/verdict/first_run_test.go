package verdict_test

import (
	"strings"
	"testing"
	"time"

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
	if sent := s.night().Warnings; len(sent) != 1 || !strings.HasPrefix(sent[0].Text, "shop is gone") {
		t.Errorf("the first run sends %+v of %+v", sent, s.backups[0].Changes)
	}
	if sent := s.night().Warnings; len(sent) > 0 {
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

func TestARemovedApplicationIsReportedByOneMachine(t *testing.T) {
	s := newServer(t)
	s.deploy("blog", "w1", false, 500, 50<<20)
	s.deploy("shop", "w1", false, 500, 50<<20)
	schedule := s.night().NextHistory
	s.applications, s.history = s.applications[:1], verdict.History{}
	if sent := s.runAfter(time.Hour).Warnings; len(sent) != 1 {
		t.Fatalf("the workstation sends %+v", sent)
	}
	s.backUp()
	s.backups[0].ScheduledOn = "m1"
	r, _ := s.verdict()
	block := s.cfg.Backups[0].Name
	run := verdict.RunResult{Block: block, Report: r, Warnings: r.Changes(block), Now: s.now}
	for machine, history := range map[string]verdict.History{"the schedule": schedule, "a rebuilt host": {}} {
		if sent := run.CompareWithHistory(history).Warnings; len(run.Warnings) != 1 || len(sent) > 0 {
			t.Errorf("%s sends %+v of %+v", machine, sent, run.Warnings)
		}
	}
}
