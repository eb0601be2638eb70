// Package runstate holds the state that all steps of a running plan share: the request, the journal and the latest
// observation.
package runstate

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/internal/progress"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// Run holds the state of one attempt to execute a plan.
type Run struct {
	Observer ports.Observer
	Clock    ports.Clock
	Sink     ports.Sink
	Operator ports.Operator

	Request  Request
	Plan     *document.Plan
	Journal  *journal.File
	Progress *progress.Tracker
	Result   Result

	LatestObservation *state.State // LatestObservation is the latest observation.
	LastKnownSwarm    *state.Swarm // LastKnownSwarm is the swarm from the latest observation in which a manager answered.
	PendingChecks     *state.Owed  // PendingChecks holds the run's pending checks of applications, or nil if there are none.

	IsAbandoning                bool // IsAbandoning is set while the run is being abandoned and its changes are undone.
	Interrupted                 bool // Interrupted is set once the operator has asked to stop.
	wasPlanFinishedByEarlierRun bool // wasPlanFinishedByEarlierRun is set if an earlier run has finished the same plan.
	hasMergedPlanChecks         bool // hasMergedPlanChecks is set once PendingChecks includes the plan's checks.
	hasPersistedPlanChecks      bool // hasPersistedPlanChecks is set once the state record includes the plan's checks.
	hasRestoredLabels           bool
}

// OpenJournal opens the plan's journal. forget returns the IDs of the steps that must be repeated when the step first
// starts over.
func (r *Run) OpenJournal(sequences *progress.Sequences, forget func(first int) []int) (err error) {
	if r.Journal, err = journal.Open(r.Request.JournalRoot, r.Plan.Cluster, r.Request.Digest, r.Request.PlanBytes,
		forget); err != nil {
		return runerr.JournalFailed(err)
	}
	r.Progress = progress.Track(r.Plan, sequences, r.Journal)
	r.Journal.Fault = r.Request.journalWriteTestHook
	r.wasPlanFinishedByEarlierRun = !r.Journal.FinishedAt.IsZero()
	r.Result.Journal = r.Journal.Dir
	return nil
}

// Observe observes the cluster again, and stores the result in Seen.
func (r *Run) Observe(ctx context.Context) error { return r.ObserveWith(ctx, r.Observer.Observe) }

// ObserveWith is like Observe, but uses the given function to observe.
func (r *Run) ObserveWith(ctx context.Context, observe func(context.Context) (*state.State, error)) error {
	st, err := observe(ctx)
	if err != nil {
		return err
	}
	r.LatestObservation = st
	if st.Swarm != nil {
		r.LastKnownSwarm = st.Swarm
	}
	r.copyCreatedSwarmIDIntoPlan()
	return nil
}

// copyCreatedSwarmIDIntoPlan sets the swarm ID in the run's copy of the plan, once the plan's first step has created the swarm.
func (r *Run) copyCreatedSwarmIDIntoPlan() {
	if !r.Plan.Creates() || r.Plan.SwarmID != "" {
		return
	}
	if first := r.Plan.Steps[0]; r.Journal.Intended(first.ID) || r.wasPlanFinishedByEarlierRun {
		known, h := *r.Plan, r.LastObservedHost(first.Node)
		known.SwarmID = h.SwarmID()
		r.Plan = &known
	}
}

// LastObservedHost returns a node's host as last observed, or the zero value if the node is unknown.
func (r *Run) LastObservedHost(node string) state.Host {
	if h := r.LatestObservation.Host(node); h != nil {
		return *h
	}
	return state.Host{}
}

// SwarmNode returns the swarm's entry for a node ID in the latest observation, or nil if there is none.
func (r *Run) SwarmNode(nodeID string) *state.SwarmNode {
	return r.LatestObservation.FindSwarmNode(nodeID)
}

// IsUnreachable reports whether the latest observation failed to reach the named host.
func (r *Run) IsUnreachable(name string) bool {
	h := r.LatestObservation.Host(name)
	return h == nil || h.Looked != state.Present
}

// NodesWithRunningEngine returns the nodes whose engines answered when they were last observed.
func (r *Run) NodesWithRunningEngine() []string {
	answering := lists.Filter(r.LatestObservation.Hosts, func(h state.Host) bool { return h.Engine.Answered == state.Present })
	return lists.Map(answering, func(h state.Host) string { return h.Name })
}

// IsEpochStartedByPlan reports whether the epoch is the new one that this plan's recovery starts.
func (r *Run) IsEpochStartedByPlan(epoch string) bool {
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

func (r *Run) Note(s document.Step, format string, args ...any) {
	r.Emit(ports.Event{
		Type: ports.Note,
		Step: s.ID,
		Kind: string(s.Kind),
		Node: s.Node,
		Text: fmt.Sprintf(format, args...),
	})
}

// EmitNote emits the text as a note and returns nil. It can replace Task.JournalDeferredFailure where a problem must not fail
// the run.
func (r *Run) EmitNote(text string) error {
	r.Emit(ports.Event{Type: ports.Note, Text: text})
	return nil
}

// IsStopRequested reports whether the operator has interrupted the run, now or earlier.
func (r *Run) IsStopRequested() bool {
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

// Sleep waits until d has passed or the context ends, and returns the context's error.
func (r *Run) Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-r.Clock.After(d):
		return ctx.Err()
	}
}

// SetStillRunningCheck sets the function that Result.CheckStillRunning calls.
func (r *Run) SetStillRunningCheck(recheck func(context.Context) error) {
	r.Result.checkStillRunningFunc = recheck
}

// IsRerunOfFinishedPlan reports whether an earlier run has finished the same plan, and this attempt has not begun any
// step.
func (r *Run) IsRerunOfFinishedPlan() bool {
	return r.wasPlanFinishedByEarlierRun && !r.Journal.EverActed
}

// AlreadyAppliedChange returns the change that makes a plan stale because it was already applied.
func (r *Run) AlreadyAppliedChange() stale.Change {
	return runerr.Change(stale.RunGone, "", "This plan was already applied at %s",
		r.Journal.FinishedAt.UTC().Format(time.RFC3339))
}

// BeganWithinAnHour reports whether the run began within an hour of the current time. It uses the absolute difference, so
// that a clock that was days ahead does not cause days of waiting.
func (r *Run) BeganWithinAnHour() bool {
	return r.Clock.Now().Sub(r.Journal.BeganAt).Abs() < MaxBackupDataAge
}

// MaxBackupDataAge is the maximum age of a backup's application data when its manager is stopped. Older data from an
// interrupted attempt is read again.
const MaxBackupDataAge = time.Hour

// ElectionTimeout is how long a swarm may be without a leader before its quorum counts as lost (safety rule 27).
const ElectionTimeout = 120 * time.Second

// RestoresData reports whether any step of the plan restores application data.
func RestoresData(p *document.Plan) bool {
	return slices.ContainsFunc(p.Steps, document.Step.RestoresData)
}

const (
	// HostCallTimeout limits a single call to a host, so that a hanging connection does not use up the step's whole
	// timeout.
	HostCallTimeout = 30 * time.Second
	// ProgressInterval is the minimum interval between progress events.
	ProgressInterval = time.Second
	// FastPollingPeriod is how long a restore polls at a higher rate at the start of a wait. Applications are down
	// then, and most tasks end within this time.
	FastPollingPeriod = 2 * time.Second
	// SystemdUnitInactiveGracePeriod is how long a systemd unit must be seen inactive before it counts as ended, because systemd
	// may report a change slightly early or late.
	SystemdUnitInactiveGracePeriod = 5 * time.Second
)

// IsSwarmLost reports whether no manager answers for the swarm of a resumed run, and no remaining step would bring one
// back.
func (r *Run) IsSwarmLost() bool {
	if !r.Result.Resumed || r.LatestObservation.Swarm != nil {
		return false
	}
	if r.hasLostRecoveredState() || r.haveAllManagersLostSwarmState() {
		return true
	}
	needsSwarm := r.Plan.Recovery != nil || len(r.Plan.Fingerprint.Managers) > 0
	return needsSwarm && !r.Progress.AllDone() && !slices.ContainsFunc(r.Plan.Steps, r.isUnfinishedSwarmStartStep)
}

// isUnfinishedSwarmStartStep reports whether a step is unfinished and may be the reason why no manager answers yet.
func (r *Run) isUnfinishedSwarmStartStep(s document.Step) bool {
	recovery, q := r.Plan.Recovery, r.Progress.ByStep[s.ID]
	switch {
	case r.Journal.Done(s.ID):
		return false
	case s.OfRecovery():
		startsQuorum := s.Kind.StartsEngine() && (recovery.Rung == document.RungStart || s.Node == recovery.Node)
		return startsQuorum || s.Kind == document.Restore || s.Kind == document.Init
	case s.Shapes():
		return recovery == nil
	}
	// The only manager may be starting or locked, and only the run can end what its backup has begun on that host.
	hasOneManager := len(r.Plan.Fingerprint.Managers) == 1 && len(r.Progress.Backups) > 0
	copiesOnlyManager := slices.Contains(r.Progress.Backups, q) && s.Margin.Managers <= 1
	readsDataUnderOneManager := q.OnData && hasOneManager
	return (copiesOnlyManager || readsDataUnderOneManager) && r.Progress.Open(q)
}

// WithoutAlreadyDoneChanges returns the changes that make a plan stale. It drops those that only mean that somebody else has
// already done a step.
func WithoutAlreadyDoneChanges(changes []stale.Change) []stale.Change {
	return slices.DeleteFunc(changes, func(c stale.Change) bool { return c.Kind == stale.AlreadyDone })
}

// hasLostRecoveredState reports whether the recovery's swarm state is gone: no remaining step restores it, and the
// manager that had it is now empty or no longer declared.
func (r *Run) hasLostRecoveredState() bool {
	isStateToCome := func(s document.Step) bool { return s.Kind == document.Restore && !r.Journal.Done(s.ID) }
	if r.Plan.Recovery == nil || r.Plan.Recovery.Node == "" || slices.ContainsFunc(r.Plan.Steps, isStateToCome) {
		return false
	}
	h := r.LatestObservation.Host(r.Plan.Recovery.Node)
	isUndeclared := h == nil && len(r.LatestObservation.Hosts) > 0
	return isUndeclared || h != nil && h.Fresh()
}

// haveAllManagersLostSwarmState reports whether all managers of the plan's swarm were observed without swarm state, and the plan
// has no recovery step.
func (r *Run) haveAllManagersLostSwarmState() bool {
	for _, m := range r.Plan.Fingerprint.Managers {
		if h := r.LatestObservation.Host(m.Name); h == nil || !h.Fresh() {
			return false
		}
	}
	return len(r.Plan.Fingerprint.Managers) > 0 && !slices.ContainsFunc(r.Plan.Steps, document.Step.OfRecovery)
}
