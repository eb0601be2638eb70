package others

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/plan/document"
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

// namesService checks that a run has failed for a service that does not run.
func namesService(t *testing.T, s *scene, err error, name string) {
	t.Helper()
	if d := failureOf(t, s, err, diag.ServicesDown); !strings.Contains(d.Detail, "Service "+name+" does not run") {
		t.Errorf("the failure does not name %s: %s", name, d.Detail)
	}
}

func TestOneApplyStartsTheWorkersWithTheManagers(t *testing.T) {
	s := allStopped(t)
	if _, err := s.user("operator").apply(wish{}); err != nil || len(s.w.NotRunning())+len(s.w.Violations()) > 0 {
		t.Fatalf("%v; without a task: %v; %v\n%s", err, s.w.NotRunning(), s.w.Violations(), s.story())
	}
}

func TestAStartFailsForAServiceThatStaysDown(t *testing.T) {
	for name, fault := range map[string]func(*scene){
		"web": func(s *scene) { s.w.Apps["web"].Crashes = true },
		"db":  func(s *scene) { s.w.Faults.Broken = map[string]bool{"w1": true} },
	} {
		s := allStopped(t)
		fault(s)
		_, err := s.user("operator").apply(wish{})
		namesService(t, s, err, name)
		if s.w.State().Swarm == nil {
			t.Errorf("%s: the managers are not back", name)
		}
	}
}

func TestThePlanOfAStartNamesAWorkerThatIsAway(t *testing.T) {
	s := allStopped(t)
	s.w.Faults.Unreached = map[string]bool{"w1": true}
	p, err := s.user("operator").apply(wish{})
	namesService(t, s, err, "web")
	if !slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool { return h.Code == diag.ServiceWontRun && h.Node == "w1" }) {
		t.Errorf("the hazards are %+v", p.Hazards)
	}
}

// interruptedStart kills the run that starts the engines in one of its steps, and returns its user.
func interruptedStart(t *testing.T, step int) (*scene, *user) {
	t.Helper()
	s := allStopped(t)
	s.w.Hook = func(applytest.Call) error {
		if len(s.working) > 0 && s.working[0].step == step {
			s.w.Hook = nil
			panic(cut{})
		}
		return nil
	}
	u := s.user("operator")
	if _, err := u.apply(wish{}); !errors.Is(err, errCut) {
		t.Fatalf("step %d is not interrupted: %v\n%s", step, err, s.story())
	}
	return s, u
}

const workerStep, waitStep = 2, 3

func TestASecondOutageInAnInterruptedStart(t *testing.T) {
	for _, step := range []int{workerStep, waitStep} {
		s, u := interruptedStart(t, step)
		for _, n := range s.cfg.Nodes {
			s.w.SetEngine(n.Name, false)
		}
		if _, err := u.apply(wish{}); err != nil || len(s.w.NotRunning()) > 0 {
			t.Errorf("step %d: %v; without a task: %v\n%s", step, err, s.w.NotRunning(), s.story())
		}
	}
}

func TestAContinuedStartStillJudgesTheServices(t *testing.T) {
	s, u := interruptedStart(t, waitStep)
	s.w.Apps["web"].Crashes = true
	s.w.Clock.Advance(2 * time.Hour)
	_, err := u.apply(wish{})
	namesService(t, s, err, "web")

	s, u = interruptedStart(t, workerStep)
	s.w.Faults.Unreached = map[string]bool{"w1": true}
	_, err = u.apply(wish{})
	namesService(t, s, err, "web")

	s, u = interruptedStart(t, waitStep)
	s.w.Apps["web"].Crashes, s.w.Faults.Unreached = true, map[string]bool{"m1": true}
	_, err = u.apply(wish{})
	namesService(t, s, err, "web")
}
