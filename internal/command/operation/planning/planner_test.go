package planning

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/state/statefile"
	"github.com/requeen/requeen/internal/testing/workspacetest"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan/document"
)

// TestAHiddenLabelIsPlannedRight: a file does not tell a password in a label of w1. The plan of it changes that label
// where the plan of the look does, and there is none where the value itself is needed.
func TestAHiddenLabelIsPlannedRight(t *testing.T) {
	const name = "smtp_password"
	held := map[string]string{name: "hunter2"}
	cases := workspacetest.GoldenCases(t, "../../../..")
	golden := cases[slices.IndexFunc(cases, func(c workspacetest.GoldenCase) bool { return c.Name == "reshape-joined-and-cut" })]
	t.Chdir(golden.Dir)
	for what, c := range map[string]struct {
		declared, now, before map[string]string // of w1, and of the entry that it had
		refused               string
	}{
		"declared as it is": {declared: held, now: held},
		"changed":           {declared: map[string]string{name: "better"}, now: held},
		"taken away":        {declared: map[string]string{}, now: held},
		"missing":           {declared: held},
		"left as it is":     {now: held},
		"kept from before":  {before: held, refused: `The plan needs the label "smtp_password" of w1, which the observation hides`},
	} {
		s := workspacetest.New(t, io.Discard, io.Discard)
		if err := s.LoadConfigOnce(); err != nil {
			t.Fatal(err)
		}
		s.Config().Node("w1").Labels = c.declared
		st := *golden.State
		swarm := *st.Swarm
		swarm.Nodes, st.Swarm = slices.Clone(swarm.Nodes), &swarm
		for i, n := range swarm.Nodes {
			if n.Hostname == "w1" {
				swarm.Nodes[i].Labels = map[bool]map[string]string{true: c.now, false: c.before}[n.Ready()]
			}
		}
		read, err := observe.Declared(s.Config(), observe.RedactSecrets(&st))
		if err != nil {
			t.Fatal(err)
		}
		b := NewPlanner(s).newBuilder(Basis{}, Request{})
		live, err := b.build(&st, st.ObservedAt)
		if err != nil {
			t.Fatal(err)
		}
		p, err := b.planFromObservationFile(read)
		if c.refused != "" {
			if err == nil || !strings.Contains(err.Error(), c.refused) {
				t.Errorf("%s: %v", what, err)
			}
			continue
		}
		if err != nil {
			t.Fatalf("%s: %v", what, err)
		}
		changes := func(p *document.Plan) (list []document.Step) {
			for _, step := range p.Steps {
				step.Reason = "" // which repeats a value that is lost
				list = append(list, step)
			}
			return list
		}
		if d := cmp.Diff(changes(live), changes(p)); d != "" {
			t.Errorf("%s: %s", what, d)
		}
	}
}

// An interrupt in the last step of a run that was cut does not end that run. It ends the command:
// no plan follows, and no other run is waited for.
func TestAnInterruptInTheLastStepCounts(t *testing.T) {
	s := NewPlanner(workspacetest.New(t, io.Discard, io.Discard))
	first, stop := s.Interrupts.WatchSignalsDuringRun(&document.Plan{})
	if err := syscall.Kill(os.Getpid(), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	select {
	case <-first:
	case <-time.After(time.Minute):
		t.Fatal("nobody hears of the interrupt")
	}
	stop()
	if p, err := s.PlanUnlessInterrupted(t.Context(), Basis{}, Request{}); p.Plan != nil || !errors.Is(err, apply.ErrInterrupted) {
		t.Errorf("the plan %v is run (%v)", p, err)
	}
	if err := s.Interrupts.SleepUnlessInterrupted(t.Context(), time.Minute); !errors.Is(err, apply.ErrInterrupted) {
		t.Errorf("another run is waited for (%v)", err)
	}
}

// Whoever interrupts apply while it looks, waits for an election or opens a backup sees no plan
// run after that, whatever is approved.
func TestNothingIsRunAfterAnInterrupt(t *testing.T) {
	for _, c := range workspacetest.GoldenCases(t, "../../../..") {
		if c.Name != "restore" {
			continue
		}
		t.Chdir(c.Dir)
		ws := workspacetest.New(t, io.Discard, io.Discard)
		ws.ObservationFilePath = filepath.Join(t.TempDir(), "observed.json")
		for i := range c.State.Repositories {
			if r := &c.State.Repositories[i]; r.URL == "" {
				r.URL = "file:///srv/backups" // which a real observation always has
			}
		}
		if err := errors.Join(statefile.Write(ws.ObservationFilePath, c.State, "0.1.0"), ws.Open()); err != nil {
			t.Fatal(err)
		}
		s := NewPlanner(ws)
		if p, err := s.PlanUnlessInterrupted(t.Context(), Basis{}, Request{}); err != nil || len(p.Plan.Steps) == 0 {
			t.Fatalf("there is nothing to run: %v", err)
		}
		ctx, interrupt := context.WithCancel(t.Context())
		interrupt()
		if p, err := s.PlanUnlessInterrupted(ctx, Basis{}, Request{}); p.Plan != nil || !errors.Is(err, context.Canceled) {
			t.Errorf("the plan %v is run (%v)", p, err)
		}
		return
	}
	t.Fatal("there is no such case")
}
