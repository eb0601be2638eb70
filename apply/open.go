package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/internal/backup"
	"github.com/requeen/requeen/apply/internal/copyof"
	"github.com/requeen/requeen/apply/internal/locks"
	"github.com/requeen/requeen/apply/internal/maintenance"
	"github.com/requeen/requeen/apply/internal/progress"
	"github.com/requeen/requeen/apply/internal/recovery"
	"github.com/requeen/requeen/apply/internal/restore"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/internal/scaling"
	"github.com/requeen/requeen/apply/internal/schedule"
	"github.com/requeen/requeen/apply/internal/shape"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/internal/wal"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

func newRunner(p ports.Ports, req Request) *runner {
	run := &runstate.Run{
		Observer:          p.Observer,
		Clock:             p.Clock,
		Sink:              p.Sink,
		Operator:          p.Operator,
		Request:           req,
		Plan:              req.Plan,
		LatestObservation: &state.State{},
	}
	shared := &step.SharedRunState{Run: run, Locks: locks.New(run, p)}
	r := &runner{stepRunners: &stepRunners{SharedRunState: shared, ports: p}, kinds: step.ImplementationTable{}}
	r.onFailure = &failurePolicy{stepRunners: r.stepRunners, runStep: r.runStep}
	r.services = &scaling.ServiceScaler{
		SharedRunState:      shared,
		Data:                p.Data,
		Applications:        p.Applications,
		Stopper:             p.Stopper,
		VolumeNodeByService: map[string]state.Home{},
		SlotNodesByService:  map[string][]state.Home{},
	}

	r.backups = &backup.Runner{SharedRunState: shared, Services: r.services, Hosts: p.Hosts, Archive: p.Archive, Data: p.Data,
		Undos: p.Undos}
	r.restores = &restore.Runner{SharedRunState: shared, Services: r.services,
		Recoverer: p.Recoverer, Applications: p.Applications,
		Containers: p.Containers, Objects: p.Objects, OnStagingFailure: r.onFailure.handleStagingFailure}
	r.recoveries = &recovery.Runner{SharedRunState: shared, Restores: r.restores, Recoverer: p.Recoverer}
	r.shapes = &shape.Runner{SharedRunState: shared, Services: r.services, Restores: r.restores, Shaper: p.Shaper, Hosts: p.Hosts}
	r.schedules = &schedule.Runner{SharedRunState: shared, Scheduler: p.Scheduler}
	r.maintenance = &maintenance.Runner{SharedRunState: shared, Services: r.services, Restores: r.restores, Shaper: p.Shaper,
		Hosts: p.Hosts, Maintainer: p.Maintainer}
	shared.HoldThen = r.services.HoldWorkloadsOfStepThen
	r.Locks.CheckHolds = r.recoveries.VerifyEnginesStillStopped

	for _, addKinds := range []func(step.ImplementationTable){r.backups.RegisterStepKinds, r.recoveries.RegisterStepKinds,
		r.shapes.RegisterStepKinds, r.restores.RegisterStepKinds, r.schedules.RegisterStepKinds,
		r.maintenance.RegisterStepKinds, (&wal.Runner{Keeper: p.WALKeeper}).RegisterStepKinds,
		(&copyof.Runner{Hosts: p.CopyHosts, Stopper: p.Stopper}).RegisterStepKinds} {
		addKinds(r.kinds)
	}
	return r
}

// openRunner validates a request and its plan, opens the journal, and returns the runner.
func openRunner(ports ports.Ports, req Request) (*runner, error) {
	req, err := runstate.ValidateAndDefault(req)
	if err != nil {
		return nil, err
	}
	r := newRunner(ports, req)
	var sequences *progress.Sequences
	if err = r.validatePlan(); err == nil {
		sequences, err = progress.Group(req.Plan)
	}
	if err != nil {
		return nil, &RunError{Err: err, Diag: diag.Diagnostic{
			Severity: diag.Error,
			Summary:  "requeen can't run this plan",
			Detail:   fmt.Sprintf("%v. Nothing was changed.", err),
			Remedy:   "Make a new plan with this version: requeen plan",
		}}
	}
	return r, r.OpenJournal(sequences, func(stop int) []int {
		return append(sequences.StepsFrom(stop), restore.StepIDs(r.Plan, stop)...)
	})
}

// openRunnerIfApproved is like open, but returns a *NotApprovedError unless the request's approval covers the plan.
func openRunnerIfApproved(ports ports.Ports, req Request) (*runner, error) {
	if req.Plan != nil && !req.Approval.AtWork {
		if err := Check(req.Plan, req.Digest, req.Approval); err != nil {
			return nil, err
		}
	}
	r, err := openRunner(ports, req)
	if err != nil {
		return nil, err
	}
	if _, replaces := r.Progress.Replacing(); req.Approval.AtWork && !replaces {
		if err = Check(req.Plan, req.Digest, Approval{}); err != nil {
			r.Journal.Close()
		}
	}
	return r, err
}

// validatePlan returns an error if the plan has a step that this version can't run, that lacks a required field, or
// whose port is missing.
func (r *runner) validatePlan() error {
	for _, s := range r.Plan.Steps {
		k := r.kinds.Find(s)
		ofRecovery := r.Plan.Recovery != nil && r.Plan.Recovery.ID == s.Recovery
		lacksRecovery := !ofRecovery && (s.OfRecovery() || s.Purpose() == document.ForRecovery)
		if k.Run == nil || lacksRecovery {
			return fmt.Errorf("step %d: this version of requeen can't run a step of kind %q", s.ID, s.Kind)
		}
		if k.Validate != nil {
			if err := k.Validate(s); err != nil {
				return err
			}
		}
	}
	return nil
}

// recordAttemptStart journals and reports the start of a new or resumed attempt.
func (r *runner) recordAttemptStart(context.Context) error {
	rec := journal.Record{Type: journal.Begin, Cluster: r.Plan.Cluster, PlanDigest: r.Request.Digest,
		Owner: r.Request.Owner, ToolVersion: r.Request.ToolVersion, Format: journal.Format}
	if r.Journal.Unfinished {
		rec.Type = journal.Resume
		r.Result.Resumed = r.Journal.EverActed
	}
	r.Progress.RecallIDs()
	if err := r.Record(rec); err != nil {
		return err
	}
	event := ports.Event{Type: ports.RunStarted, Digest: r.Request.Digest, Text: r.Plan.Summary}
	if r.Result.Resumed {
		verb := "Resuming"
		if r.IsAbandoning {
			verb = "Abandoning"
		} else if r.isClosing {
			verb = "Closing"
		}
		event.Type = ports.RunResumed
		for _, s := range r.Plan.Steps {
			if r.Journal.Done(s.ID) && !r.HasJournalledRunFailingProblem(s) {
				event.DoneSteps = append(event.DoneSteps, s.ID)
			}
		}
		event.Text = verb + " the run"
	}
	r.Emit(event)
	return nil
}

// makeFirstObservation makes the first observation of an attempt. It waits for an election that an earlier attempt has caused.
func (r *runner) makeFirstObservation(ctx context.Context) error {
	return inOrder(ctx, r.Observe, r.outOfSight, r.awaitLeaderIfResumed, r.observeStorageForShareCheck)
}

// awaitLeaderIfResumed waits until a manager answers, if a resumed run changes the cluster's shape or makes a backup. The leader
// may have been demoted right before the interruption, so that an election is still under way.
func (r *runner) awaitLeaderIfResumed(ctx context.Context) error {
	areAllEmpty := !slices.ContainsFunc(r.LatestObservation.Hosts, func(h state.Host) bool { return !h.Fresh() })
	next, isLeft := r.Progress.Next()
	continuesWithData := isLeft && r.Progress.ByStep[next.ID].OnData
	needsLeader := r.Progress.Shapes() || r.IsSwarmLost() || continuesWithData
	mayElectLeader := r.LatestObservation.Swarm == nil && !areAllEmpty
	if !r.Result.Resumed || !needsLeader || !mayElectLeader {
		return nil
	}
	r.Emit(ports.Event{
		Type: ports.Note,
		Text: "No manager answers. Waiting for the managers to elect a leader",
	})
	from := r.Clock.Now()
	if first := r.LatestObservation.FirstLookedAt; !first.IsZero() && first.Before(from) {
		from = first // this command has waited before
	}
	for late := from.Add(runstate.ElectionTimeout); r.LatestObservation.Swarm == nil && r.Clock.Now().Before(late); {
		if r.IsStopRequested() {
			return ErrInterrupted
		}
		if err := r.Sleep(ctx, max(r.Request.PollEvery, time.Second)); err != nil {
			return err
		}
		if err := r.Observe(ctx); err != nil {
			return err
		}
	}
	return nil
}

// checkSafeWithoutLocks returns a *LockNeededError if the run has -lock=false and a remaining step could conflict with
// another run, in a repository or in the quorum. Steps that only restart what was stopped are allowed.
func (r *runner) checkSafeWithoutLocks() error {
	if !r.Request.NoLock {
		return nil
	}
	for _, s := range r.Plan.Steps {
		changesNodes := s.Shapes() && !s.BringsBack()
		if changesNodes && len(r.LatestObservation.Repositories) > 0 && !r.Journal.Done(s.ID) {
			return &LockNeededError{diag.Diagnostic{Severity: diag.Error, Code: diag.LockNeeded,
				Summary: fmt.Sprintf("Step %d (%s %s) needs the repositories' lock", s.ID, s.Kind,
					r.NewTask(s).TargetDisplayName()),
				Detail: "It changes the nodes of the swarm. " +
					"Without the lock (-lock=false), two runs at once could demote two managers. No step was started.",
				Remedy: "Run it without -lock=false. " +
					"If a repository is gone for good, remove its block from the configuration and plan again."}}
		}
		if !s.Writes() || !r.Progress.Remains(s) {
			continue
		}
		return &LockNeededError{diag.Diagnostic{Severity: diag.Error, Code: diag.LockNeeded,
			Summary: fmt.Sprintf("Step %d (%s %s) needs the lock of repository %q", s.ID, s.Kind, s.Where(), s.Repository),
			Detail:  "It stores or deletes backups there, which needs the lock (-lock=false was set). No step was started.",
			Remedy: "Run it without -lock=false. " +
				"If the repository can't be locked, " +
				"use a plan that makes no backup: requeen plan -lock=false -out FILE, then requeen apply -lock=false FILE"}}
	}
	return nil
}

// LockNeededError reports that a remaining step needs a repository's lock, but locking is disabled. The attempt has not
// begun any step.
type LockNeededError struct {
	Diag diag.Diagnostic
}

func (e *LockNeededError) Error() string { return e.Diag.Error() }

// Diagnostic returns the error as a diagnostic with a remedy.
func (e *LockNeededError) Diagnostic() diag.Diagnostic { return e.Diag }

// Unwrap returns the error's diagnostic.
func (e *LockNeededError) Unwrap() error { return e.Diag }

// checkResticAvailable fails the run before its first change if restic can't run on a node where stopped services would
// wait for it. A plan can't know that: it may be applied on another machine, and a copied program may lack its
// libraries. Any other problem with a host is left to the step that meets it.
func (r *runner) checkResticAvailable(ctx context.Context) error {
	for _, s := range r.Plan.Steps {
		if r.Journal.Done(s.ID) {
			continue
		}
		for _, node := range nodesNeedingRestic(s, r.LatestObservation) {
			if err := r.ports.Data.ReadyRestic(ctx, node); err != nil && runerr.CodeOf(err, "") == diag.ResticMissing {
				return err
			}
		}
	}
	r.backups.CheckEarlierSnapshots(ctx)
	return nil
}

// nodesNeedingRestic returns the nodes on which a step needs restic. "" stands for the machine that runs requeen.
func nodesNeedingRestic(s document.Step, seen *state.State) (nodes []string) {
	if s.Kind == document.Quiesce && s.Data != nil {
		for _, d := range s.Data.Sources {
			if d.Incremental && !d.Continue {
				nodes = append(nodes, d.Node)
			}
		}
	}
	if s.DataRestore == nil || seen == nil {
		return nodes
	}
	switch o := storedObjectRestoredBy(s, seen); {
	case o.Snapshot.Stream:
		return []string{""}
	case o.InRestic() && s.Kind != document.RestoreFiles && s.DataRestore.Inside == nil: // requeen reads those files itself
		return []string{s.Node}
	}
	return nil
}

// storedObjectRestoredBy returns the stored object that a step restores, or the zero value if it is not found.
func storedObjectRestoredBy(s document.Step, seen *state.State) state.StoredObject {
	r := seen.Repository(s.Repository)
	if r == nil {
		return state.StoredObject{}
	}
	source, _ := state.SplitSourceAndRestoreTarget(restore.RestoredSourceID(s))
	for i := range r.Backups {
		for _, o := range r.Backups[i].Stored {
			if r.Backups[i].ID == s.DataRestore.Backup && o.SHA256 == s.DataRestore.ObjectSHA256 {
				if held := r.Backups[i].Source(source); held != nil {
					o.Snapshot = o.Snapshot.Of(*held)
				}
				return o
			}
		}
	}
	return state.StoredObject{}
}

// NotApprovedError reports that the given approval does not cover a plan.
type NotApprovedError struct {
	Missing []string // Missing lists the unapproved hazard codes, or "step:N" for a step without one.
	// Digest is the plan's actual digest, if the approval names a different one.
	Digest string
}

// Diagnostic returns the error as a diagnostic with a remedy.
func (e *NotApprovedError) Diagnostic() diag.Diagnostic {
	d := diag.Diagnostic{Severity: diag.Error, Code: diag.NotApproved,
		Summary: "Some steps need an approval that was not given",
		Detail:  "Missing: " + strings.Join(e.Missing, ", ") + ". Nothing was changed.",
		Remedy: "Review the plan. Then approve these steps with " + cmdline.Approve(e.Missing...) +
			", or the whole plan with -digest."}
	if e.Digest != "" {
		d.Summary = "This is not the plan that was approved"
		d.Detail = "Its digest is " + e.Digest + ", not the one that you gave. Nothing was changed."
		d.Remedy = "Use the file that was reviewed. Or review this plan (requeen show) and approve its digest."
	}
	return d
}

func (e *NotApprovedError) Error() string { return e.Diagnostic().Error() }

// Unwrap returns the error's diagnostic.
func (e *NotApprovedError) Unwrap() error { return e.Diagnostic() }

// Check returns a *NotApprovedError unless the approval covers the plan with the given digest.
func Check(p *document.Plan, digest string, a Approval) error {
	if a.Digest != "" {
		if a.Digest != digest {
			return &NotApprovedError{Digest: digest}
		}
		return nil
	}
	if a.Typed {
		return nil
	}
	missing := lists.Filter(document.CodesNeedingApproval(p), func(code string) bool { return !slices.Contains(a.Codes, code) })
	if len(missing) > 0 {
		return &NotApprovedError{Missing: missing}
	}
	return nil
}
