package restore_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

func TestAnApplicationAndItsDatabaseFailTogether(t *testing.T) {
	for _, damaged := range []string{"pgdata", "etc"} {
		w, p := withTwoApplications()
		w.Damaged, p.Dependencies = damaged, map[string][]string{"proxy": {"db"}}
		w.Hook = func(c applytest.Call) error {
			if w.Apps["db"].Scale == 0 || w.Apps["proxy"].Scale == 0 {
				t.Fatalf("%s is damaged, and at %s a service is stopped", damaged, c.Port)
			}
			return nil
		}
		if _, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir())); err == nil {
			t.Errorf("%s is damaged, and the run succeeds", damaged)
		}
	}
}

func TestAFailedConnectionFailsTheRunAtItsEnd(t *testing.T) {
	w, p := withTwoApplications()
	step := p.Steps[0]
	step.Kind = document.Adapt
	step.Adapt = &document.Adaptation{Connections: []document.Connection{{For: "db", Attachment: state.Attachment{Name: "edge", Node: "m2", Network: "db_net"}}}}
	p.Steps = slices.Insert(p.Steps, len(p.Steps)-2, step)
	for i := range p.Steps {
		p.Steps[i].ID = i + 1
	}
	w.Hook = func(c applytest.Call) error {
		if c.Port == "Connect" {
			return errors.New("no free address")
		}
		return nil
	}
	_, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir()))
	if err == nil || !strings.Contains(err.Error(), "docker network connect db_net edge") || w.Apps["db"].Scale != 2 {
		t.Errorf("db is %+v, and the run ends with %v", w.Apps["db"], err)
	}
}
