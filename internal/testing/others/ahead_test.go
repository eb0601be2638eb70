package others

import (
	"context"
	"errors"
	"maps"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

// fetchLog notes for each node the last step that had begun when its data were fetched.
type fetchLog struct {
	*applytest.Process
	step    chan string // holds the kind of the step in hand
	fetched chan [2]string
}

func (l *fetchLog) Event(e ports.Event) {
	if e.Type == ports.StepStarted {
		synctest.Wait() // for the transfers that began before this step
		<-l.step
		l.step <- e.Kind + " " + e.Node
	}
	l.Process.Event(e)
}

func (l *fetchLog) UnpackTogether(ctx context.Context, list []ports.DataRestore, progress func(ports.StoreProgress)) ([]ports.Unpacked, error) {
	after := <-l.step
	l.step <- after
	l.fetched <- [2]string{list[0].Node, after}
	return l.Process.UnpackTogether(ctx, list, progress)
}

// lostWithData returns the recovery of empty hosts, with data on the worker and on a manager.
func lostWithData(t *testing.T) (*scene, *document.Plan) {
	t.Helper()
	s := newScene(t, t.TempDir())
	s.useApplications()
	s.w.Places["m2 volume.logs"] = &applytest.Place{Holds: "lines"}
	s.w.Places["m2 volume.mail"] = &applytest.Place{Holds: "letters"}
	for _, name := range []string{"logs", "mail"} {
		s.w.AddApplication(name, 1)
		s.w.Apps[name].Uses, s.wanted[name] = "m2 volume."+name, 1
	}
	s.cfg.Nodes[1].Availability = ""
	s.loseAll()
	s.w.Hook = nil
	return s, runtest.PlanOf(t, s.w, s.cfg)
}

func TestFetchingKeepsTheManagersLinksFree(t *testing.T) {
	for operator, workerWaits := range map[string]bool{"": false, "w1": false, "m1": true} {
		synctest.Test(t, func(t *testing.T) {
			s, p := lostWithData(t)
			s.w.Operator = operator
			log := &fetchLog{Process: s.w.Process(), step: make(chan string, 1), fetched: make(chan [2]string, 9)}
			log.step <- ""
			through := log.Ports()
			through.Recoverer, through.Sink = log, log
			if _, err := apply.Start(t.Context(), through, runtest.Approved(p, t.TempDir())); err != nil {
				t.Fatal(err)
			}
			close(log.fetched)
			after := map[string]string{}
			for f := range log.fetched {
				after[f[0]] = f[1]
			}
			lastManager := lists.Filter(p.Steps, func(s document.Step) bool { return s.Kind == document.Join && s.Join.Role == state.RoleManager })[1]
			want := map[string]string{"w1": "", "m2": "join " + lastManager.Node}
			if workerWaits {
				want["w1"] = want["m2"]
			}
			if !maps.Equal(after, want) {
				t.Errorf("with requeen on %q, the fetches began after %q, want %q", operator, after, want)
			}
		})
	}
}

func TestGivingARecoveryUpRemovesTheFetchedData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, p := lostWithData(t)
		hasFetched := func() bool { return len(s.w.State().Host("w1").DataRestores) > 0 }
		process, q := s.w.Process(), runtest.Approved(p, t.TempDir())
		s.w.Hook = func(c applytest.Call) error {
			if c.Port != "Hold" {
				return nil
			}
			return errors.New("the host does not answer")
		}
		process.OnEvent = func(ports.Event) { synctest.Wait() } // for the transfers
		if _, err := apply.Start(t.Context(), process.Ports(), q); err == nil || !hasFetched() {
			t.Fatalf("the run has ended with %v, and has fetched data: %t", err, hasFetched())
		}
		if err := apply.GiveUp(t.Context(), s.w.Process().Ports(), q); err != nil || hasFetched() {
			t.Errorf("giving up has ended with %v, and fetched data are left: %t", err, hasFetched())
		}
	})
}

func TestAStateThatCannotBePreparedLeavesNoFetchedData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, p := lostWithData(t)
		process, hadFetched := s.w.Process(), false
		hasFetched := func() bool { return len(s.w.State().Host("w1").DataRestores) > 0 }
		s.w.Hook = func(c applytest.Call) error {
			if c.Port != "Prepare" {
				return nil
			}
			return errors.New("the unlock key is wrong")
		}
		process.OnEvent = func(ports.Event) {
			synctest.Wait() // for the transfers
			hadFetched = hadFetched || hasFetched()
		}
		if _, err := apply.Start(t.Context(), process.Ports(), runtest.Approved(p, t.TempDir())); err == nil || !hadFetched || hasFetched() {
			t.Errorf("the run has ended with %v. It had fetched data: %t, and has left them: %t", err, hadFetched, hasFetched())
		}
	})
}

// lateWorker is a worker whose first report comes too late, and which alone hears an old manager.
type lateWorker struct {
	*applytest.Process
	probes int
}

func (l *lateWorker) Answering(_ context.Context, ops []ports.Operation) []ports.Hearing {
	l.probes++
	return lists.Map(ops, func(op ports.Operation) ports.Hearing {
		switch {
		case op.Node != "w1":
			return ports.Hearing{Node: op.Node}
		case l.probes == 1:
			return ports.Hearing{Node: op.Node, Err: context.DeadlineExceeded}
		}
		return ports.Hearing{Node: op.Node, Answers: op.Unfenced}
	})
}

func TestAProbeThatFetchingDelaysIsRepeated(t *testing.T) {
	s, p := lostWithData(t)
	p.Recovery.Unfenced = []document.Unfenced{{Address: "10.9.9.9:2377"}}
	worker := &lateWorker{Process: s.w.Process()}
	through := worker.Ports()
	through.Recoverer = worker
	_, err := apply.Start(t.Context(), through, runtest.Approved(p, t.TempDir()))
	if run, is := errors.AsType[*apply.RunError](err); !is || run.Diag.Code != diag.ManagerAnswers || p.Steps[run.Step-1].Kind != document.Hold {
		t.Errorf("the run does not end before its hold: %v", err)
	}
}

// fillLog notes for each node the step during which its data were moved into place.
type fillLog struct {
	*applytest.Process
	mu         sync.Mutex
	step       int
	stepByNode map[string]int
	// late is a node whose transfer ends only after the first fill, and refuses one whose fill fails.
	late, refuses string
	firstFill     chan struct{}
}

func (l *fillLog) Event(e ports.Event) {
	if e.Type == ports.StepStarted {
		synctest.Wait() // for the transfers
		l.step = e.Step
	}
	l.Process.Event(e)
}

func (l *fillLog) UnpackTogether(ctx context.Context, list []ports.DataRestore, progress func(ports.StoreProgress)) ([]ports.Unpacked, error) {
	if list[0].Node == l.late {
		<-l.firstFill
	}
	return l.Process.UnpackTogether(ctx, list, progress)
}

func (l *fillLog) FillTogether(ctx context.Context, list []ports.DataRestore, unpacked []ports.Unpacked) ([]bool, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.stepByNode) == 0 {
		close(l.firstFill)
	}
	if l.stepByNode[list[0].Node] = l.step; list[0].Node == l.refuses {
		return nil, errors.New("the connection is lost")
	}
	return l.Process.FillTogether(ctx, list, unpacked)
}

func TestARecoveryFillsTheStagedNodesTogether(t *testing.T) {
	for _, secondNode := range []string{"is staged", "is late", "refuses"} {
		synctest.Test(t, func(t *testing.T) {
			s, p := lostWithData(t)
			volumes := lists.Filter(p.Steps, func(s document.Step) bool { return s.Kind == document.RestoreVolume })
			first := volumes[0]
			second := lists.Find(volumes, func(s document.Step) bool { return s.Node != first.Node })
			log := &fillLog{Process: s.w.Process(), stepByNode: map[string]int{}, firstFill: make(chan struct{})}
			want := map[string]int{first.Node: first.ID, second.Node: first.ID}
			switch secondNode {
			case "is late":
				log.late, want[second.Node] = second.Node, second.ID
			case "refuses":
				log.refuses = second.Node
			}
			through := log.Ports()
			through.Recoverer, through.Sink = log, log
			if _, err := apply.Start(t.Context(), through, runtest.Approved(p, t.TempDir())); err != nil {
				t.Fatalf("the second node %s: %v", secondNode, err)
			}
			if !maps.Equal(log.stepByNode, want) {
				t.Errorf("the second node %s: the fills ran in the steps %v, want %v", secondNode, log.stepByNode, want)
			}
			for _, v := range volumes {
				key := v.Node + " " + v.DataRestore.Kind + "." + v.DataRestore.Name
				if place := s.w.Places[key]; place == nil || place.Holds == "" {
					t.Errorf("the second node %s: %s is not restored", secondNode, key)
				}
			}
		})
	}
}
