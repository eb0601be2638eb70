package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/apply/progress"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

// Abandon closes the journal of a run that is not to be finished. A manager
// that the run stopped is brought back first, and what the run left on its host
// is removed; only a whole copy that is not in the repository stays there, for
// a new plan to adopt. It is an error when the manager can't be brought back.
func Abandon(ctx context.Context, ports Ports, req Request) error {
	r, err := prepare(ports, req)
	if err != nil {
		return err
	}
	defer r.journal.Close()
	if !r.journal.Unfinished {
		return nil
	}
	return r.abandon(ctx)
}

func (r *runner) abandon(ctx context.Context) error {
	defer r.releaseLocks(ctx)
	if err := inOrder(ctx, r.begin, r.look); err != nil {
		return err
	}
	if r.swarmLost() {
		if err := r.awaitLeader(ctx); err != nil {
			return err
		}
	}
	if r.swarmLost() {
		if half := r.halfGivenUp(ctx); half != "" {
			return &NotGivenUpError{Reason: words.Capital(half)}
		}
		r.emit(Event{Type: Note, Text: "no manager answers for the swarm: what the run has left a plan finds once it does"})
		return r.abandoned()
	}
	_, unlocked := r.takeLocks(ctx)
	if errors.Is(unlocked, ErrInterrupted) { // while it waited for a run that may be at work
		return unlocked
	}
	if isHeld(unlocked) && !r.locks.canShare(unlocked) {
		return unlocked
	} else if unlocked != nil {
		r.emit(Event{Type: Note, Text: "goes on without a lock that can't be had", Error: unlocked.Error()})
	}
	r.countOnlyCluster()
	if half := r.halfGivenUp(ctx); half != "" {
		return &NotGivenUpError{Reason: words.Capital(half)}
	}
	for _, q := range r.Backups {
		if !q.Own || !r.Open(q) {
			continue
		}
		if err := r.abandonOne(ctx, q); err != nil {
			return err
		}
	}
	if r.try.givesUp {
		if err := r.undo(ctx, unlocked == nil || r.holdsCluster()); err != nil {
			return err
		}
	}
	if err := r.secretsAnew(ctx); err != nil {
		return err
	}
	return r.abandoned()
}

// secretsAnew makes join tokens and unlock key anew where the recovery has made its cluster and has not come
// to that: no later plan knows that it is left.
func (r *runner) secretsAnew(ctx context.Context) error {
	if r.plan.Recovery == nil || r.seen.Swarm == nil || r.seen.Swarm.Epoch != r.plan.Recovery.ID {
		return nil
	}
	for _, s := range r.plan.Steps {
		k := r.kinds.find(s)
		if k.owed == "" || r.journal.Done(s.ID) {
			continue
		}
		if err := r.runStep(ctx, s); ctx.Err() != nil || errors.Is(err, ErrInterrupted) {
			return err
		} else if err != nil {
			r.note(s, "%s", k.owed)
		}
	}
	return nil
}

// abandoned closes the journal, and tells what only that knows of.
func (r *runner) abandoned() error {
	for _, text := range r.CommandsLeft() {
		r.emit(Event{Type: Note, Text: text})
	}
	return r.record(journal.Record{Type: journal.Closed, Text: "abandoned"})
}

func (r *runner) abandonOne(ctx context.Context, q *progress.Sequence) error {
	t := r.task(q.First())
	_, found, err := t.cutRun(ctx)
	switch {
	case err != nil && t.stays(ctx, err):
		return err
	case err != nil:
		t.note(t.step, "%s can't be looked at: what the run %s left there a later plan finds (%s)", t.step.Node, q.ID, t.unseen(err))
		return nil
	case !found:
		return nil
	}
	back, seen := r.back(ctx, q, true)
	if !back && ctx.Err() == nil && r.look(ctx) == nil && r.seen.Swarm != nil && !r.swarmLost() {
		t.note(t.step, "the other managers are a quorum, so the run ends without %s. %s", t.step.Node, seen)
		return nil
	}
	if !back {
		return stepError(t.step, "", "The run on "+t.step.Node+" can't be given up while the manager is away", seen,
			"Bring that manager back, then try again.", nil)
	}
	st, found, err := t.awaitRun(ctx, func(st state.HostRun) bool { return copied(st) && !st.UnitActive || t.dead(st) }) // a live copy may still run
	if err != nil || !found {
		return err
	}
	if copied(st) {
		if _, stored, _ := t.find(ctx); !stored { // or nobody can tell
			t.note(t.step, "the copy of the run %s stays on %s, for a new plan", q.ID, t.step.Node)
			return nil
		}
	}
	t.note(t.step, "what the run %s left on %s is removed", q.ID, t.step.Node)
	return t.removeRun(ctx)
}

// prepare checks a request and opens its journal.
func prepare(ports Ports, req Request) (*runner, error) {
	req, err := req.complete()
	if err != nil {
		return nil, err
	}
	r := newRunner(ports, req)
	var sequences *progress.Sequences
	if err = r.refuse(); err == nil {
		sequences, err = progress.Group(req.Plan)
	}
	if err != nil {
		return nil, &RunError{Err: err, Diag: diag.Diagnostic{Severity: diag.Error, Summary: "requeen can't run this plan",
			Detail: fmt.Sprintf("%v. Nothing was changed.", err), Remedy: "Make a new plan with this version: requeen plan"}}
	}
	return r, r.openJournal(sequences, func(stop int) []int { return append(sequences.StepsFrom(stop), restoreStepIDs(r.plan, stop)...) })
}

// openApproved is prepare for a plan that the request approves.
func openApproved(ports Ports, req Request) (*runner, error) {
	if req.Plan != nil && !req.Approval.AtWork {
		if err := Check(req.Plan, req.Digest, req.Approval); err != nil {
			return nil, err
		}
	}
	r, err := prepare(ports, req)
	if err != nil {
		return nil, err
	}
	if _, replaces := r.Replacing(); req.Approval.AtWork && !replaces {
		if err = Check(req.Plan, req.Digest, Approval{}); err != nil {
			r.journal.Close()
		}
	}
	return r, err
}

// openJournal opens the plan's journal. forget returns the steps that begin again with one.
func (r *runner) openJournal(sequences *progress.Sequences, forget func(first int) []int) (err error) {
	if r.journal, err = journal.Open(r.req.JournalRoot, r.plan.Cluster, r.req.Digest, r.req.PlanBytes, forget); err != nil {
		return journalFailed(err)
	}
	r.Tracker = progress.Track(r.plan, sequences, r.journal)
	r.journal.Fault = r.req.fault
	r.try.ranBefore = !r.journal.FinishedAt.IsZero()
	r.result.Journal = r.journal.Dir
	return nil
}

func newRunner(ports Ports, req Request) *runner {
	r := &runner{Ports: ports, req: req, plan: req.Plan, seen: &state.State{}, kinds: kindTable{}}
	r.locks = lockSet{missed: map[string]error{}, unlockable: map[string]bool{}, deferred: map[string]bool{}, checkHolds: r.stillStopped}
	r.services.homes = map[string]state.Home{}
	r.onFailure = &failurePolicy{runner: r, runStep: r.runStep}
	r.stageFailed = r.onFailure.afterStaging
	r.addBackupKinds(r.kinds)
	r.addRecoveryKinds(r.kinds)
	r.addShapeKinds(r.kinds)
	r.addRestoreKinds(r.kinds)
	r.addScheduleKinds(r.kinds)
	return r
}

// How long giving up may take on one host, whose engine may have to be started, and how
// long the swarm may take to see that manager again before nobody waits any more.
const (
	letGoTime = 5 * time.Minute
	seenTime  = time.Minute
)

// NotGivenUpError says why a run can only be gone on with. Nothing was changed.
type NotGivenUpError struct{ Reason string }

// Diagnostic is the error with its remedy.
func (e *NotGivenUpError) Diagnostic() diag.Diagnostic {
	row, _ := diag.Lookup(diag.NotGivenUp)
	return diag.Diagnostic{Severity: diag.Error, Code: diag.NotGivenUp, Summary: row.Title,
		Detail: words.Sentence(e.Reason) + " Nothing was changed.", Remedy: row.Remedy}
}

func (e *NotGivenUpError) Error() string { return e.Diagnostic().Error() }

// Unwrap gives the diagnostic.
func (e *NotGivenUpError) Unwrap() error { return e.Diagnostic() }

// GiveUp ends a run that nobody wants any more and that has begun to replace and destroy
// nothing: engines that it holds and services that it scaled to 0 run again, what it laid
// on hosts is removed, and its journal is closed. Else the error is a *NotGivenUpError.
func GiveUp(ctx context.Context, ports Ports, req Request) error {
	r, err := prepare(ports, req)
	if err != nil {
		return err
	}
	defer r.journal.Close()
	if !r.journal.Unfinished {
		return nil
	}
	if s, begun := r.Replacing(); begun {
		return &NotGivenUpError{Reason: fmt.Sprintf("Step %d, %s %s, was begun, and it replaces what was there", s.ID, s.Kind, s.Where())}
	}
	r.try.givesUp = true
	return r.abandon(ctx)
}

// halfGivenUp says why services can't run again that the run would let run, "" where they can.
func (r *runner) halfGivenUp(ctx context.Context) string {
	for _, s := range r.plan.Steps {
		if r.try.givesUp && r.LetsRun(s) {
			if r.seen.Swarm == nil {
				return "no manager answers for the swarm, by which " + strings.Join(s.DataRestore.Services, ", ") + " could be let run again"
			}
			steps := restoreSteps(r.plan, s.ID)
			if half := r.halfBefore(steps); half != "" {
				return half
			}
			if lacks := r.lacksData(ctx, steps); lacks != "" {
				return lacks
			}
		}
	}
	return ""
}

// undo undoes what the steps of a run have done that replaced nothing; locked tells
// whether the run has the cluster's lock, or all others where there is none: without it
// services may be at rest for another.
func (r *runner) undo(ctx context.Context, locked bool) error {
	if text := r.bringApplicationsBack(ctx, locked); text != "" {
		r.emit(Event{Type: Note, Text: text})
	}
	if err := r.undoStops(ctx); err != nil || r.plan.Recovery == nil {
		return err
	}
	r.tellUnseen()
	left := LeftOnHosts{Cluster: r.plan.Cluster, Recovery: r.plan.Recovery.ID, Hosts: r.seen.Hosts, Token: r.highestLock()}
	if err := left.GiveUp(ctx, r.Ports); err != nil {
		return err
	}
	return r.seenAgain(ctx, left)
}

// tellUnseen names the hosts on which the recovery has begun and that can't be reached: a
// host that is gone for good must not keep the run open.
func (r *runner) tellUnseen() {
	var names []string
	for _, s := range r.plan.Steps {
		hasBegun := s.OfRecovery() && r.journal.Intended(s.ID)
		if hasBegun && r.unreached(s.Node) && !slices.Contains(names, s.Node) {
			names = append(names, s.Node)
			r.note(s, "%s can't be reached: what the recovery left there stays until requeen abandon reaches it", s.Node)
		}
	}
}

// seenAgain waits a little for managers whose engines were let go, where the swarm had
// them when the run was planned: a plan that follows would take them for lost.
func (r *runner) seenAgain(ctx context.Context, left LeftOnHosts) error {
	until := r.Clock.Now().Add(seenTime)
	for _, m := range r.plan.Fingerprint.Managers {
		if !m.Reachable || !slices.Contains(left.held(), m.Name) {
			continue
		}
		for r.Clock.Now().Before(until) {
			call, cancel := context.WithTimeout(ctx, callTimeout)
			is, _, err := r.Hosts.Reachable(call, m.Name, m.NodeID)
			cancel()
			if is && err == nil {
				break
			}
			if err := r.sleep(ctx, r.req.PollEvery); err != nil {
				return err
			}
		}
	}
	return nil
}

// LeftOnHosts is what a recovery has begun on hosts and is to be given up there.
type LeftOnHosts struct {
	Cluster  string // the cluster block's label
	Recovery string // its ID
	Hosts    []state.Host
	Token    uint64 // the number of the lock that is held
}

// GiveUp lets the engines go that the recovery holds, and removes from the hosts what it
// prepared and noted there. Where it has replaced something on any of them the error is a
// *NotGivenUpError, and nothing was changed.
func (l LeftOnHosts) GiveUp(ctx context.Context, ports Ports) error {
	var on []state.Host
	for _, h := range l.Hosts {
		for _, r := range h.Recoveries {
			switch {
			case r.ID != l.Recovery:
			case !r.Untouched():
				return &NotGivenUpError{Reason: fmt.Sprintf("The recovery %s has gone further on %s (%s)", r.ID, h.Name, r.Phase)}
			default:
				on = append(on, h)
			}
		}
	}
	for _, h := range on {
		call, cancel := context.WithTimeout(ctx, letGoTime)
		err := ports.Recoverer.GiveUp(call, Operation{ID: l.Recovery, Cluster: l.Cluster, Node: h.Name, Token: l.Token, Host: h})
		cancel()
		if err != nil {
			return l.failed(h, err)
		}
		text := "what the recovery " + l.Recovery + " left is removed"
		if slices.Contains(l.held(), h.Name) {
			text = "its engine runs again, and " + text
		}
		ports.Sink.Event(Event{Type: Note, At: ports.Clock.Now().UTC(), Node: h.Name, Text: h.Name + ": " + text})
	}
	return nil
}

func (l LeftOnHosts) failed(h state.Host, err error) error {
	if errors.Is(err, context.Canceled) {
		return err
	}
	d, _ := diagnosticOf(err)
	detail := words.Sentence(d.Detail)
	if detail == "" {
		detail = words.Sentence(err.Error())
	}
	return &RunError{Err: err, Diag: diag.Diagnostic{Severity: diag.Error, Code: d.Code, Node: h.Name,
		Summary: "The recovery " + l.Recovery + " could not be given up on " + h.Name, Detail: detail,
		Remedy: "Fix what the message names, then continue: requeen abandon"}}
}

// held are the names of the hosts whose engines the recovery holds.
func (l LeftOnHosts) held() (names []string) {
	for _, h := range l.Hosts {
		if slices.ContainsFunc(h.Recoveries, func(r state.HostRecovery) bool { return r.ID == l.Recovery && r.Held }) {
			names = append(names, h.Name)
		}
	}
	return names
}

// undoStops starts the services that the restores of a run have stopped, when it is given up.
func (r *runner) undoStops(ctx context.Context) error {
	for _, s := range r.plan.Steps {
		if r.LetsRun(s) {
			t := r.task(s)
			if err := releaseServices(ctx, t); err != nil {
				return err
			}
			if _, err := waitReleased(ctx, t); err != nil {
				return err
			}
			t.note(s, "the services that waited for their data run again, on what is there")
		}
	}
	return nil
}
