// Package runstate holds what all parts of a run know: its request, its journal and its newest observation.
package runstate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/apply/progress"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// Run is one try of a plan.
type Run struct {
	Observer ports.Observer
	Clock    ports.Clock
	Sink     ports.Sink
	Optional Optional

	Request  Request
	Plan     *plan.Plan
	Journal  *journal.File
	Progress *progress.Tracker
	Result   Result

	Seen     *state.State // the newest observation
	Answered *state.Swarm // as a manager reported it last
	Owed     *state.Owed  // what it has promised of applications, nil for nothing

	GivesUp           bool // what the run has done is undone
	Interrupted       bool // the operator has asked to stop
	ranBefore         bool // the plan came to its end before
	hasOwed           bool // Owed has the plan's debts
	hasRecorded       bool // so has the state record
	hasRestoredLabels bool
}

// OpenJournal opens the plan's journal. forget returns the steps that begin again with one.
func (r *Run) OpenJournal(sequences *progress.Sequences, forget func(first int) []int) (err error) {
	if r.Journal, err = journal.Open(r.Request.JournalRoot, r.Plan.Cluster, r.Request.Digest, r.Request.PlanBytes, forget); err != nil {
		return runerr.JournalFailed(err)
	}
	r.Progress = progress.Track(r.Plan, sequences, r.Journal)
	r.Journal.Fault = r.Request.fault
	r.ranBefore = !r.Journal.FinishedAt.IsZero()
	r.Result.Journal = r.Journal.Dir
	return nil
}

// Observe observes the world again.
func (r *Run) Observe(ctx context.Context) error { return r.ObserveBy(ctx, r.Observer.Observe) }

func (r *Run) ObserveBy(ctx context.Context, observe func(context.Context) (*state.State, error)) error {
	st, err := observe(ctx)
	if err != nil {
		return err
	}
	r.Seen = st
	if st.Swarm != nil {
		r.Answered = st.Swarm
	}
	r.learnSwarmID()
	return nil
}

// learnSwarmID gives the run's copy of a plan the ID of the swarm that its first step has made.
func (r *Run) learnSwarmID() {
	if !r.Plan.Creates() || r.Plan.SwarmID != "" {
		return
	}
	if first := r.Plan.Steps[0]; r.Journal.Intended(first.ID) || r.ranBefore {
		known, h := *r.Plan, r.Host(first.Node)
		known.SwarmID = h.SwarmID()
		r.Plan = &known
	}
}

// Host returns a node's host as it was observed last, or an empty one.
func (r *Run) Host(node string) state.Host {
	if h := r.Seen.Host(node); h != nil {
		return *h
	}
	return state.Host{}
}

// Listed is the swarm's entry of a node as it was last seen, nil where it has none.
func (r *Run) Listed(nodeID string) *state.SwarmNode { return ListedIn(r.Seen, nodeID) }

func ListedIn(st *state.State, nodeID string) *state.SwarmNode {
	if st.Swarm == nil || nodeID == "" {
		return nil
	}
	return lists.Pointer(st.Swarm.Nodes, func(n *state.SwarmNode) bool { return n.ID == nodeID })
}

// Unreached tells whether a host could not be looked at.
func (r *Run) Unreached(name string) bool {
	h := r.Seen.Host(name)
	return h == nil || h.Looked != state.Present
}

// EngineNodes returns the nodes whose engines answered when they were last observed.
func (r *Run) EngineNodes() []string {
	answering := lists.Filter(r.Seen.Hosts, func(h state.Host) bool { return h.Engine.Answered == state.Present })
	return lists.Map(answering, func(h state.Host) string { return h.Name })
}

// Opens tells whether an epoch is the one that this plan's own recovery opens.
func (r *Run) Opens(epoch string) bool {
	return r.Plan.Recovery != nil && epoch != "" && r.Plan.Recovery.ID == epoch
}

func (r *Run) Record(rec journal.Record) error {
	rec.At = r.Clock.Now().UTC()
	return runerr.JournalFailed(r.Journal.Append(rec))
}

func (r *Run) Emit(e ports.Event) {
	e.At = r.Clock.Now().UTC()
	r.Sink.Event(e)
}

func (r *Run) Note(s plan.Step, format string, args ...any) {
	r.Emit(ports.Event{Type: ports.Note, Step: s.ID, Kind: string(s.Kind), Node: s.Node, Text: fmt.Sprintf(format, args...)})
}

// Mention only says it.
func (r *Run) Mention(text string) error {
	r.Emit(ports.Event{Type: ports.Note, Text: text})
	return nil
}

// StopAsked tells whether the operator asked to stop, now or earlier.
func (r *Run) StopAsked() bool {
	if r.Interrupted || r.Request.Interrupt == nil {
		return r.Interrupted
	}
	select {
	case <-r.Request.Interrupt:
		r.Interrupted = true
	default:
	}
	return r.Interrupted
}

// Sleep lets d pass, or the context end.
func (r *Run) Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-r.Clock.After(d):
		return ctx.Err()
	}
}

// RecheckBy sets the function behind Result.CheckStillRunning.
func (r *Run) RecheckBy(recheck func(context.Context) error) { r.Result.recheck = recheck }

// Afresh tells that the plan came to its end before, and that this try has begun
// nothing.
func (r *Run) Afresh() bool { return r.ranBefore && !r.Journal.EverActed }

func (r *Run) CarriedOut() plan.Change {
	return runerr.Change(plan.RunGone, "", "This plan was carried out already, at %s", r.Journal.FinishedAt.UTC().Format(time.RFC3339))
}

// BegunNow tells whether the run was begun within the last hour. A clock that was days ahead then, and
// is right now, lets nobody wait for days.
func (r *Run) BegunNow() bool {
	return r.Clock.Now().Sub(r.Journal.BeganAt).Abs() < DataPatience
}

// DataPatience is how old the data of a backup may be when its manager is stopped: what
// a try has read that was cut before that is read anew.
const DataPatience = time.Hour

// ElectionPatience is how long a swarm may be without a leader until that counts as
// lost (safety rule 27).
const ElectionPatience = 120 * time.Second

// Through are the managers by which a swarm is asked and told, the leader first.
func Through(st *state.State) []ports.Manager {
	return ThroughWithLast(st, func(*state.Host) bool { return false })
}

func ThroughWithLast(st *state.State, last func(*state.Host) bool) []ports.Manager {
	type candidate struct {
		ports.Manager
		rank int
	}
	var list []candidate
	for i := range st.Hosts {
		h := &st.Hosts[i]
		if h.Looked != state.Present || !h.Engine.ControlAvailable {
			continue
		}
		c := candidate{ports.Manager{Name: h.Name, NodeID: h.Engine.NodeID, MachineID: h.MachineID}, 2}
		if n := ListedIn(st, h.Engine.NodeID); n != nil {
			c.Address = n.ManagerAddr
			switch {
			case n.Leader:
				c.rank = 0
			case n.Reachable():
				c.rank = 1
			}
		}
		if last(h) {
			c.rank = 3
		}
		list = append(list, c)
	}
	slices.SortStableFunc(list, func(a, b candidate) int { return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.Name, b.Name)) })
	managers := make([]ports.Manager, len(list))
	for i, c := range list {
		managers[i] = c.Manager
	}
	return managers
}

// RestoresData tells whether the plan puts the applications' data back.
func RestoresData(p *plan.Plan) bool {
	return slices.ContainsFunc(p.Steps, plan.Step.RestoresData)
}

const (
	// CallTimeout bounds one look at a host, so that a connection that hangs
	// does not take the whole step's time.
	CallTimeout = 30 * time.Second
	// ProgressEvery is how often a wait tells that it is one.
	ProgressEvery = time.Second
	// QuickPollsFor is how long a restore polls more often: applications are down, and most tasks end within it.
	QuickPollsFor = 2 * time.Second
	// DeadAfter is for how long a unit must be seen ended before that is
	// believed: systemd tells it a moment before it is so or after.
	DeadAfter = 5 * time.Second
)

// SwarmLost reports whether no manager answers for the swarm of an interrupted run, and no remaining step changes that.
func (r *Run) SwarmLost() bool {
	if !r.Result.Resumed || r.Seen.Swarm != nil {
		return false
	}
	if r.hasLostRecoveredState() || r.hasLostAllManagers() {
		return true
	}
	needsSwarm := r.Plan.Recovery != nil || len(r.Plan.Fingerprint.Managers) > 0
	return needsSwarm && !r.Progress.AllDone() && !slices.ContainsFunc(r.Plan.Steps, r.bringsSwarmUp)
}

// bringsSwarmUp reports whether a step is still to be done, and may be why no manager answers yet.
func (r *Run) bringsSwarmUp(s plan.Step) bool {
	recovery, q := r.Plan.Recovery, r.Progress.ByStep[s.ID]
	switch {
	case r.Journal.Done(s.ID):
		return false
	case s.OfRecovery():
		startsQuorum := s.Kind.StartsEngine() && (recovery.Rung == plan.RungStart || s.Node == recovery.Node)
		return startsQuorum || s.Kind == plan.Restore || s.Kind == plan.Init
	case s.Shapes():
		return recovery == nil
	}
	// The only manager may be starting or locked, and only the run can end what its backup has begun on that host.
	hasOneManager := len(r.Plan.Fingerprint.Managers) == 1 && len(r.Progress.Backups) > 0
	copiesOnlyManager := slices.Contains(r.Progress.Backups, q) && s.Margin.Managers <= 1
	readsDataUnderOneManager := q.OnData && hasOneManager
	return (copiesOnlyManager || readsDataUnderOneManager) && r.Progress.Open(q)
}

// StaleOnly leaves out what somebody else has done already.
func StaleOnly(changes []plan.Change) []plan.Change {
	return slices.DeleteFunc(changes, func(c plan.Change) bool { return c.Kind == plan.AlreadyDone })
}

// hasLostRecoveredState reports whether the run's recovery has no more swarm state to put in place, and the manager
// that had the state is seen to be empty, or is no longer declared.
func (r *Run) hasLostRecoveredState() bool {
	isStateToCome := func(s plan.Step) bool { return s.Kind == plan.Restore && !r.Journal.Done(s.ID) }
	if r.Plan.Recovery == nil || r.Plan.Recovery.Node == "" || slices.ContainsFunc(r.Plan.Steps, isStateToCome) {
		return false
	}
	h := r.Seen.Host(r.Plan.Recovery.Node)
	isUndeclared := h == nil && len(r.Seen.Hosts) > 0
	return isUndeclared || h != nil && h.Fresh()
}

// hasLostAllManagers reports whether all managers of the plan's swarm are seen to be empty, and no step recovers it.
func (r *Run) hasLostAllManagers() bool {
	for _, m := range r.Plan.Fingerprint.Managers {
		if h := r.Seen.Host(m.Name); h == nil || !h.Fresh() {
			return false
		}
	}
	return len(r.Plan.Fingerprint.Managers) > 0 && !slices.ContainsFunc(r.Plan.Steps, plan.Step.OfRecovery)
}
