package others

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/diag"
)

// allStopped returns a swarm with a backup of its applications, whose engines are all stopped.
func allStopped(t *testing.T) *scene {
	t.Helper()
	s := newScene(t, journalRoot(t))
	s.useApplications()
	if _, err := s.user("schedule").apply(wish{}); err != nil {
		t.Fatal(err)
	}
	for _, n := range s.cfg.Nodes {
		s.w.SetEngine(n.Name, false)
	}
	return s
}

func TestOneApplyStartsTheWorkersWithTheManagers(t *testing.T) {
	s := allStopped(t)
	if _, err := s.user("operator").apply(wish{}); err != nil || len(s.w.NotRunning())+len(s.w.Violations()) > 0 {
		t.Fatalf("%v; without a task: %v; %v\n%s", err, s.w.NotRunning(), s.w.Violations(), s.story())
	}
}

func TestAStartFailsForAServiceThatStaysDown(t *testing.T) {
	for want, fault := range map[string]func(*scene){
		"Service web does not run: task: non-zero exit (1)": func(s *scene) { s.w.Apps["web"].Crashes = true },
		"Service db does not run":                           func(s *scene) { s.w.Faults.Broken = map[string]bool{"w1": true} },
	} {
		s := allStopped(t)
		fault(s)
		_, err := s.user("operator").apply(wish{})
		if d := failureOf(t, s, err, diag.ServicesDown); !strings.Contains(d.Detail, want) {
			t.Errorf("the failure says %q, want %q", d.Detail, want)
		}
		if s.w.State().Swarm == nil {
			t.Errorf("%s: the managers are not back", want)
		}
	}
}
