package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// Abandon closes the journal of a run that is not to be finished. A manager
// that the run stopped is brought back first, and what the run left on its host
// is removed; only a whole copy that is not in the repository stays there, for
// a new plan to adopt. It is an error when the manager can't be brought back.
func Abandon(ctx context.Context, runPorts ports.Ports, req Request) error {
	return abandonOpen(ctx, runPorts, req, false)
}

func (r *runner) abandon(ctx context.Context) error {
	defer r.Locks.ReleaseAll(ctx)
	if err := inOrder(ctx, r.recordAttemptStart, r.Observe); err != nil {
		return err
	}
	if r.IsSwarmLost() {
		if err := r.awaitLeaderIfResumed(ctx); err != nil {
			return err
		}
	}
	if r.IsSwarmLost() {
		if half := r.restores.HalfGivenUp(ctx); half != "" {
			return &NotGivenUpError{Reason: words.Capital(half)}
		}
		r.Emit(ports.Event{Type: ports.Note, Text: "No manager answers. Once one does, a new plan finds what this run left behind"})
		return r.abandoned()
	}
	_, unlocked := r.Locks.Take(ctx)
	if errors.Is(unlocked, ErrInterrupted) { // while it waited for a run that may be at work
		return unlocked
	}
	if runerr.IsHeld(unlocked) && !r.Locks.CanShare(unlocked) {
		return unlocked
	} else if unlocked != nil {
		r.Emit(ports.Event{Type: ports.Note, Text: "Continuing without a lock that can't be taken", Error: unlocked.Error()})
	}
	r.Locks.CountOnlyCluster()
	if half := r.restores.HalfGivenUp(ctx); half != "" {
		return &NotGivenUpError{Reason: words.Capital(half)}
	}
	for _, q := range r.Progress.Backups {
		if !q.Own || !r.Progress.Open(q) {
			continue
		}
		if err := r.backups.AbandonInterruptedBackup(ctx, q); err != nil {
			return err
		}
	}
	isLocked := unlocked == nil || r.Locks.HoldsCluster() // otherwise another run may have stopped the services
	if text := r.backups.RestartStoppedServices(ctx, isLocked); text != "" {
		r.Emit(ports.Event{Type: ports.Note, Text: text})
	}
	if r.IsAbandoning {
		if err := r.undo(ctx); err != nil {
			return err
		}
	}
	if err := r.secretsAnew(ctx); err != nil {
		return err
	}
	defer r.services.ReleaseHolders(ctx, true)
	return r.abandoned()
}

// secretsAnew makes join tokens and unlock key anew where the recovery has made its cluster and has not come
// to that: no later plan knows that it is left.
func (r *runner) secretsAnew(ctx context.Context) error {
	if r.Plan.Recovery == nil || r.LatestObservation.Swarm == nil || r.LatestObservation.Swarm.Epoch != r.Plan.Recovery.ID {
		return nil
	}
	for _, s := range r.Plan.Steps {
		k := r.kinds.Find(s)
		if k.ManualRemedyDuringAbandon == "" || r.Journal.Done(s.ID) {
			continue
		}
		if err := r.runStep(ctx, s); ctx.Err() != nil || errors.Is(err, ErrInterrupted) {
			return err
		}
	}
	return nil
}

// abandoned closes the journal, and tells what only that knows of.
func (r *runner) abandoned() error {
	for _, text := range r.Progress.CommandsLeft() {
		r.Emit(ports.Event{Type: ports.Note, Text: text})
	}
	hasCluster := false
	for _, s := range r.Plan.Steps {
		hasCluster = hasCluster || s.Kind == document.Init && r.Journal.Intended(s.ID)
		if owed := r.kinds.Find(s).ManualRemedyDuringAbandon; hasCluster && owed != "" && !r.Journal.Done(s.ID) {
			r.Note(s, "%s", owed)
		}
	}
	return r.Record(journal.Record{Type: journal.Closed, Text: "abandoned"})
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
func GiveUp(ctx context.Context, runPorts ports.Ports, req Request) error {
	return abandonOpen(ctx, runPorts, req, true)
}

// abandonOpen abandons a run unless it is over. With givesUp it also undoes it.
func abandonOpen(ctx context.Context, runPorts ports.Ports, req Request, givesUp bool) error {
	r, err := openRunner(runPorts, req)
	if err != nil {
		return err
	}
	defer r.Journal.Close()
	if !r.Journal.Unfinished {
		return nil
	}
	if s, begun := r.Progress.Replacing(); begun && givesUp {
		return &NotGivenUpError{Reason: fmt.Sprintf("Step %d (%s %s) has started, and it replaces existing state or "+
			"data", s.ID, s.Kind, s.Where())}
	}
	r.IsAbandoning, r.isClosing = givesUp, true
	return r.abandon(ctx)
}

// undo undoes what the steps of a run have done that replaced nothing.
func (r *runner) undo(ctx context.Context) error {
	stopsOldSwarm := slices.ContainsFunc(r.Plan.Steps, func(s document.Step) bool {
		return r.Plan.StopsOldSwarm(s) && r.Journal.Intended(s.ID)
	})
	if stopsOldSwarm { // its services can start only once its managers run
		return inOrder(ctx, r.releaseHosts, r.Observe, r.restores.UndoStops)
	}
	if err := r.restores.UndoStops(ctx); err != nil || r.Plan.Recovery == nil {
		return err
	}
	return r.releaseHosts(ctx)
}

// releaseHosts starts the engines that the recovery holds, and removes what it has prepared on the hosts.
func (r *runner) releaseHosts(ctx context.Context) error {
	r.tellUnseen()
	left := r.leftOnHosts()
	if err := left.GiveUp(ctx, r.ports); err != nil {
		return err
	}
	return r.seenAgain(ctx, left)
}

func (r *stepRunners) leftOnHosts() LeftOnHosts {
	return LeftOnHosts{Cluster: r.Plan.Cluster, Recovery: r.Plan.Recovery.ID, Hosts: r.LatestObservation.Hosts,
		Token: r.Locks.HighestLock()}
}

// tellUnseen names the hosts on which the recovery has begun and that can't be reached: a
// host that is gone for good must not keep the run open.
func (r *runner) tellUnseen() {
	var names []string
	for _, s := range r.Plan.Steps {
		hasBegun := s.OfRecovery() && r.Journal.Intended(s.ID)
		if hasBegun && r.IsUnreachable(s.Node) && !slices.Contains(names, s.Node) {
			names = append(names, s.Node)
			r.Note(s, "%s can't be reached, so the recovery's files stay on it until requeen abandon can reach it", s.Node)
		}
	}
}

// seenAgain waits a little for managers whose engines were let go, where the swarm had
// them when the run was planned: a plan that follows would take them for lost.
func (r *runner) seenAgain(ctx context.Context, left LeftOnHosts) error {
	until := r.Clock.Now().Add(seenTime)
	for _, m := range r.Plan.Fingerprint.Managers {
		if !m.Reachable || !slices.Contains(left.held(), m.Name) {
			continue
		}
		for r.Clock.Now().Before(until) {
			call, cancel := context.WithTimeout(ctx, runstate.HostCallTimeout)
			is, _, err := r.ports.Hosts.Reachable(call, m.Name, m.NodeID)
			cancel()
			if is && err == nil {
				break
			}
			if err := r.Sleep(ctx, r.Request.PollEvery); err != nil {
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
func (l LeftOnHosts) GiveUp(ctx context.Context, runPorts ports.Ports) error {
	var on []state.Host
	for _, h := range l.Hosts {
		for _, r := range h.Recoveries {
			switch {
			case r.ID != l.Recovery:
			case !r.Untouched():
				return &NotGivenUpError{Reason: fmt.Sprintf("Recovery %s has progressed too far on %s (%s)", r.ID,
					h.Name, r.Phase)}
			default:
				on = append(on, h)
			}
		}
	}
	for _, h := range on {
		call, cancel := context.WithTimeout(ctx, letGoTime)
		err := runPorts.Recoverer.GiveUp(call, ports.Operation{ID: l.Recovery, Cluster: l.Cluster, Node: h.Name, Token: l.Token, Host: h})
		cancel()
		if err != nil {
			return l.failed(h, err)
		}
		text := "removed the files of recovery " + l.Recovery
		if slices.Contains(l.held(), h.Name) {
			text = "started Docker again, and " + text
		}
		runPorts.Sink.Event(ports.Event{Type: ports.Note, At: runPorts.Clock.Now().UTC(), Node: h.Name, Text: h.Name + ": " + text})
	}
	if hasReplacedNothing := len(on) > 0; hasReplacedNothing { // so whatever it has restored was fetched ahead
		for _, h := range l.Hosts {
			l.forgetFetched(ctx, runPorts, h)
		}
	}
	return ctx.Err()
}

// forgetFetchedInVain removes the data of a recovery that has failed before its first effect. Nobody continues such a run,
// or gives it up.
func (r *runner) forgetFetchedInVain(ctx context.Context, err error) {
	run, isFailure := errors.AsType[*RunError](err)
	hasBegunNothing := !r.Journal.EverActed || isFailure && runerr.TraitsOf(run).Untouched
	if isFailedRecovery := err != nil && r.Plan.Recovery != nil; !isFailedRecovery || !hasBegunNothing {
		return
	}
	if hasFetched := r.restores.CancelPrefetches(); !hasFetched || r.Observe(ctx) != nil {
		return
	}
	left := LeftOnHosts{Cluster: r.Plan.Cluster, Recovery: r.Plan.Recovery.ID, Token: r.Locks.HighestLock()}
	for _, h := range r.LatestObservation.Hosts {
		left.forgetFetched(ctx, r.ports, h)
	}
}

// forgetFetched removes the data that the recovery has fetched ahead onto a host, with the volumes that it has made for
// them. Data that stay are in nobody's way.
func (l LeftOnHosts) forgetFetched(ctx context.Context, runPorts ports.Ports, h state.Host) {
	if len(h.DataRestores) > 0 { // a holder that stays makes ForgetData fail, which is reported
		_ = runPorts.Stopper.ReleaseHolders(ctx, h.Name, []state.PlaceholderContainerOwner{{RestoreID: l.Recovery}})
	}
	for _, left := range h.DataRestores {
		source, isOwn := strings.CutPrefix(left.ID, l.Recovery+".")
		hasMovedNothing := left.Phase == state.RestoreBegun || left.Phase == state.RestoreUnpacked
		if isOnlyFetched := isOwn && hasMovedNothing && left.WasEmpty; !isOnlyFetched {
			continue
		}
		d := ports.DataRestore{Shape: ports.Shape{Cluster: l.Cluster, Node: h.Name, Token: l.Token, Host: h}, RestoreID: l.Recovery, Path: left.Place, Unmakes: true}
		d.Kind, d.Name, _ = strings.Cut(source, ".")
		call, cancel := context.WithTimeout(ctx, letGoTime)
		_, err := runPorts.Recoverer.ForgetData(call, d)
		if cancel(); err != nil {
			runPorts.Sink.Event(ports.Event{Type: ports.Note, At: runPorts.Clock.Now().UTC(), Node: h.Name,
				Text: fmt.Sprintf("%s: the data that was downloaded next to %s stays there until the next recovery: %s",
					h.Name, left.Place, runerr.OneText(err))})
		}
	}
}

func (l LeftOnHosts) failed(h state.Host, err error) error {
	if errors.Is(err, context.Canceled) {
		return err
	}
	d, _ := runerr.DiagnosticOf(err)
	detail := words.Sentence(d.Detail)
	if detail == "" {
		detail = words.Sentence(err.Error())
	}
	return &RunError{Err: err, Diag: diag.Diagnostic{Severity: diag.Error, Code: d.Code, Node: h.Name,
		Summary: "Recovery " + l.Recovery + " could not be abandoned on " + h.Name, Detail: detail,
		Remedy: "Once this is fixed, continue: requeen abandon"}}
}

// held are the names of the hosts whose engines the recovery holds.
func (l LeftOnHosts) held() []string {
	holds := func(r state.HostRecovery) bool { return r.ID == l.Recovery && r.Held }
	hosts := lists.Filter(l.Hosts, func(h state.Host) bool { return slices.ContainsFunc(h.Recoveries, holds) })
	return lists.Map(hosts, func(h state.Host) string { return h.Name })
}
