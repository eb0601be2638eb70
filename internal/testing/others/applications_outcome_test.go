package others

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/plan/document"
)

func failureOf(t *testing.T, s *scene, err error, code string) diag.Diagnostic {
	t.Helper()
	var failure *apply.RunError
	if !errors.As(err, &failure) || failure.Diag.Code != code {
		t.Fatalf("the run ends with %v, want %s\n%s", err, code, s.story())
	}
	return failure.Diag
}

func newestBackup(s *scene) *state.Backup { return &s.w.State().Repository("offsite").Backups[0] }

func TestOneApplyBringsTheApplicationsBack(t *testing.T) {
	s := totalLoss.scene(t, journalRoot(t))
	old := newestBackup(s)
	p, err := s.user("operator").apply(wish{})
	if err != nil || len(p.Unmet)+len(s.w.NotRunning())+len(s.wrong)+len(s.w.Violations()) > 0 {
		t.Fatalf("%v; without a task: %v; %v %v\n%s", err, s.w.NotRunning(), s.wrong, s.w.Violations(), s.story())
	}
	for _, place := range []string{database, foundSettings} {
		if holds := s.w.Places[place].Holds; holds != old.ID {
			t.Errorf("%s holds %q, want the data of %s", place, holds, old.ID)
		}
	}
	for name, want := range map[string]string{"db": "node.hostname==new-w1", "web": "node.id==anew-w1"} {
		if got := s.w.Apps[name].Constraint; got != want {
			t.Errorf("%s has the constraints %q, want %s", name, got, want)
		}
	}
	if first := newestBackup(s); first.Epoch != p.Recovery.ID || len(first.Data) != len(old.Data) || !first.Holds("volume.pgdata") {
		t.Errorf("the first backup is of epoch %q and holds %+v", first.Epoch, first.Data)
	}
	if next, _ := s.user("operator").plan(wish{}); len(next.Steps)+len(next.Unmet) > 0 {
		t.Errorf("the next plan: %s%s", next.Summary, notReached(next))
	}
}

func TestAFoundSourceThatFailsCostsNoOtherItsBackup(t *testing.T) {
	s := foundBackup.scene(t, journalRoot(t))
	s.w.Unread = map[string]bool{"directory./srv/etc": true}
	_, err := s.user("operator").apply(wish{})
	if d := failureOf(t, s, err, diag.SourcesFailed); !strings.Contains(d.Detail, "directory./srv/etc") || !strings.Contains(d.Detail, "Input/output error") {
		t.Errorf("the failure does not name the source and the cause: %s", d.Detail)
	}
	b := newestBackup(s)
	if b.Holds("directory./srv/etc") || !b.Holds("volume.pgdata") || !b.Holds("image.db:1") || b.Verified == "" {
		t.Errorf("the backup holds %+v", b.Data)
	}
}

func TestAServiceThatDoesNotStartFailsTheRecovery(t *testing.T) {
	s := totalLoss.scene(t, journalRoot(t))
	s.breaksWeb = true
	u := s.user("operator")
	_, err := u.apply(wish{})
	d := failureOf(t, s, err, diag.ServicesDown)
	if !strings.Contains(d.Summary, "2 of 3 services are running") || !strings.Contains(d.Detail, "Service web does not run: task: non-zero exit (1)") {
		t.Errorf("the failure says %q and %q", d.Summary, d.Detail)
	}
	// The others are not left without a backup for it.
	if _, _ = u.apply(wish{}); newestBackup(s).Epoch == "" || !newestBackup(s).Holds("volume.pgdata") {
		t.Errorf("the next apply makes no backup\n%s", s.story())
	}
}

func TestAnExcludedImageIsNamedAsTheCause(t *testing.T) {
	s := totalLoss.scene(t, journalRoot(t))
	_, err := s.user("operator").apply(wish{exclude: []string{"image.db:1"}})
	if d := failureOf(t, s, err, diag.ServicesDown); !strings.Contains(d.Detail, "Service db does not run: No such image: db:1") {
		t.Errorf("the failure says %q", d.Detail)
	}
	next, _ := s.user("operator").plan(wish{})
	if slices.ContainsFunc(next.Steps, document.Step.RestoresSource) {
		t.Errorf("the next plan restores what was excluded: %s", next.Summary)
	}
}

func TestAServiceThatWasRemovedIsNotWaitedFor(t *testing.T) {
	s := totalLoss.scene(t, journalRoot(t))
	s.w.Hook = func(c applytest.Call) error {
		if c.Port == "Released" {
			delete(s.w.Apps, "web")
		}
		return s.called(c)
	}
	if _, err := s.user("operator").apply(wish{}); err != nil {
		t.Fatalf("%v\n%s", err, s.story())
	}
}
