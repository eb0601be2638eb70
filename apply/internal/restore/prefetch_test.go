package restore_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

// probeLog notes how the first observation of each wait for services was made.
type probeLog struct {
	*applytest.Process
	isFirst bool
	kinds   []string
}

func (l *probeLog) Event(e ports.Event) {
	if e.Type == ports.StepStarted {
		l.isFirst = e.Kind == string(document.AwaitServices)
	}
	l.Process.Event(e)
}

func (l *probeLog) observe(ctx context.Context, kind string) (*state.State, error) {
	if l.isFirst {
		l.isFirst, l.kinds = false, append(l.kinds, kind)
	}
	return l.Process.Observe(ctx)
}

func (l *probeLog) Observe(ctx context.Context) (*state.State, error) { return l.observe(ctx, "hosts") }

func (l *probeLog) ObserveEngines(ctx context.Context) (*state.State, error) {
	return l.observe(ctx, "engines")
}

func TestHostsAreProbedAgainAfterAStepThatMayChangeThem(t *testing.T) {
	w := applytest.New(1)
	w.SetEngine("m1", false)
	p := runtest.RecoveryPlan(t, w)
	first := slices.IndexFunc(p.Steps, func(s document.Step) bool { return s.Kind == document.Check })
	wait := p.Steps[first]
	wait.Kind, wait.Command, wait.Await = document.AwaitServices, "", &document.ServiceWait{All: true}
	p.Steps = slices.Insert(slices.Insert(p.Steps, first+1, wait), first, wait, wait)
	for i := range p.Steps {
		p.Steps[i].ID = i + 1
	}
	log := &probeLog{Process: w.Process()}
	ports := log.Ports()
	ports.Observer, ports.Sink = log, log
	if _, err := apply.Start(t.Context(), ports, runtest.Approved(p, t.TempDir())); err != nil {
		t.Fatal(err)
	}
	if have := strings.Join(log.kinds, " "); have != "hosts engines hosts" {
		t.Errorf("two waits, a command and a third wait observe: %s", have)
	}
}
