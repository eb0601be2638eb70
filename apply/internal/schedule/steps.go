package schedule

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// Runner runs the steps of one plan that install, remove and authorize backup schedules.
type Runner struct {
	*step.SharedRunState
	Scheduler ports.Scheduler

	accessObservedAt time.Time // accessObservedAt is when the guard of an SSH access step last observed the hosts.
}

// task holds the state of a running schedule step.
type task struct {
	*step.Task
	runner           *Runner
	preflightSummary string // preflightSummary is the clause about the preflight check that ends the step's outcome text.
}

type kind = step.Kind[*task]

func (r *Runner) newTask(t *step.Task) *task { return &task{Task: t, runner: r} }

func (r *Runner) task(s document.Step) *task { return r.newTask(r.NewTask(s)) }

// RegisterStepKinds registers the schedule steps in the table.
func (r *Runner) RegisterStepKinds(table step.ImplementationTable) {
	step.Register(table, document.ForSchedule, r.newTask, map[document.Kind]kind{
		document.PutSchedule: {
			Validate:           validateScheduleStep,
			IsAlreadyDone:      needsNoInstallation,
			CheckPreconditions: guardScheduleHostIdentity,
			Act:                installSchedule,
			Wait:               awaitScheduleReady,
		},
		document.TakeSchedule: {
			Validate:           validateScheduleStep,
			IsAlreadyDone:      isUnscheduled,
			CheckPreconditions: guardScheduleHostIdentity,
			Act:                removeSchedule,
			Wait:               waitUnscheduled,
		},
		// These effects may be repeated and check their own outcome, so they need neither a probe nor a wait.
		document.Authorize: {
			Validate: validateScheduleStep, CheckPreconditions: guardSSHEndpointIdentities, Act: authorizeScheduleSSHKey,
		},
		document.Revoke: {
			Validate: validateScheduleStep, CheckPreconditions: guardSSHEndpointIdentities, Act: revokeScheduleSSHKey,
		},
	})
}

// validateScheduleStep returns an error if a schedule step lacks its backup block or its node.
func validateScheduleStep(s document.Step) error {
	if s.Schedule == nil || s.Schedule.Backup == "" || s.Node == "" {
		return fmt.Errorf("step %d (%s) does not say which schedule on which node it is for", s.ID, s.Kind)
	}
	return nil
}

// Prepare checks that everything is available that the schedules to be installed need, before any step changes a host.
func (r *Runner) Prepare(ctx context.Context) error {
	for _, s := range r.Plan.Steps {
		if s.Kind != document.PutSchedule || r.Journal.Done(s.ID) {
			continue
		}
		if err := r.Scheduler.ReadySchedule(ctx, r.task(s).scheduleRequest()); err != nil {
			return runerr.OfStep(s, runerr.CodeOf(err, diag.ScheduleUnplaced),
				"The schedule on "+s.Node+" can't be prepared",
				words.Sentence(err.Error())+" No step was started.", runerr.FixAndApply, err)
		}
	}
	return nil
}

// guardScheduleHostIdentity waits for the step's host, and refuses it if it is not the planned machine, because the step stores
// keys there.
func guardScheduleHostIdentity(ctx context.Context, t *task) error {
	if err := t.awaitHost(ctx); err != nil {
		return err
	}
	return t.checkMachinesAndLocks(ctx, t.Step.Node)
}

// awaitHost observes the cluster until the step's host answers.
func (t *task) awaitHost(ctx context.Context) error {
	return t.PollHost(ctx, func(ctx context.Context) error {
		_, err := t.installedSchedule(ctx)
		return err
	})
}

// checkMachinesAndLocks refuses the step if a node was seen to be another machine than planned, or a lock is lost.
func (t *task) checkMachinesAndLocks(ctx context.Context, nodes ...string) error {
	for _, node := range nodes {
		if list := t.DetectMachineChangeOf(node); len(list) > 0 {
			return t.StalePlanError(list)
		}
	}
	return t.Locks.StillHolds(ctx)
}

// installedSchedule observes the step's host, and returns the step's schedule as installed there, or nil if it is not
// installed.
func (t *task) installedSchedule(ctx context.Context) (*state.HostSchedule, error) {
	if err := t.Observe(ctx); err != nil {
		return nil, err
	}
	h := t.LatestObservation.Host(t.Step.Node)
	if h == nil || h.Looked != state.Present {
		return nil, fmt.Errorf("%s can't be reached", t.Step.Node)
	}
	return h.Schedule(t.Plan.Cluster, t.Step.Schedule.Backup), nil
}

// installSchedule installs the step's schedule on its host, and runs a preflight check.
func installSchedule(ctx context.Context, t *task) error {
	var findings diag.Diagnostics
	var areCredentialsRefused bool
	err := t.callScheduler(ctx,
		fmt.Sprintf("The schedule of backup %q could not be installed on %s", t.Step.Schedule.Backup, t.Step.Node),
		func(s ports.Scheduler, ctx context.Context, at ports.ScheduleAt) (err error) {
			t.preflightSummary = ". Its preflight check passed"
			untried, err := s.PutSchedule(ctx, at)
			if len(untried) > 0 {
				t.preflightSummary += ", but skipped " + words.List(untried) + ", which this machine can't reach now"
			}
			areCredentialsRefused = errors.Is(err, ports.ErrCredentialsRefused)
			if errors.As(err, &findings) {
				return nil
			}
			return err
		})
	if len(findings) == 0 {
		return err
	}
	// The findings are the cause, so that each is shown with its own remedy.
	summary := "The schedule is installed on " + t.Step.Node + ", but its preflight check failed"
	if areCredentialsRefused {
		summary = "The new credentials failed their test on " + t.Step.Node + ", so the schedule was not changed"
	}
	failure := runerr.OfStep(t.Step, diag.ScheduleUnrehearsed, summary,
		strings.Join(lists.Map(findings, func(d diag.Diagnostic) string {
			return words.Sentence(d.Summary)
		}), " "), "", findings)
	runerr.TraitsOf(failure).PlansAnew = true
	return failure
}

// needsNoInstallation reports whether the schedule is already as the step would leave it. No observation shows that for
// replaced credentials, or for a key that an earlier step has revoked.
func needsNoInstallation(ctx context.Context, t *task) (bool, string, error) {
	done, seen, err := isScheduled(ctx, t)
	followsRevocation := slices.ContainsFunc(t.Plan.Steps, func(s document.Step) bool {
		return s.Kind == document.Revoke && s.Node == t.Step.Node && s.Schedule.Backup == t.Step.Schedule.Backup &&
			s.Schedule.Access != nil && s.Schedule.Access.Server != ""
	})
	return done && !followsRevocation && len(t.Step.Schedule.CredentialChanges().Replaced) == 0, seen, err
}

func isScheduled(ctx context.Context, t *task) (bool, string, error) {
	s, err := t.installedSchedule(ctx)
	isCurrent := s != nil && s.Declared == t.Step.Schedule.Declared && len(s.Stale) == 0 && s.SkippedDay == "" &&
		hasHelperProgramsForPlatforms(s, t.Step.Schedule.Helpers)
	done := isCurrent && s.Sound() && s.Rehearsal == "" && s.TextfileProblem == ""
	return done, fmt.Sprintf("Installed the timer for backup %q on %s%s", t.Step.Schedule.Backup, t.Step.Node,
		t.preflightSummary), err
}

// hasHelperProgramsForPlatforms reports whether an installed schedule has helper programs for all of the given platforms.
func hasHelperProgramsForPlatforms(s *state.HostSchedule, systems []string) bool {
	return !slices.ContainsFunc(systems, func(system string) bool { return !slices.Contains(s.Helpers, system) })
}

// awaitScheduleReady waits until the schedule is completely installed, has passed its preflight check, and has a running
// timer.
func awaitScheduleReady(ctx context.Context, t *task) (string, error) {
	what := fmt.Sprintf("the timer for backup %q is active on %s", t.Step.Schedule.Backup, t.Step.Node)
	return t.PollWithDescription(ctx, what, func(ctx context.Context) (bool, string, error) { return isScheduled(ctx, t) })
}

// removeSchedule removes a schedule from its host. A scheduled run that is under way can't hold the lock, since this
// run does, and ends before its files are removed.
func removeSchedule(ctx context.Context, t *task) error {
	return t.callScheduler(ctx,
		fmt.Sprintf("The schedule of backup %q could not be removed from %s", t.Step.Schedule.Backup, t.Step.Node),
		ports.Scheduler.TakeSchedule)
}

func isUnscheduled(ctx context.Context, t *task) (bool, string, error) {
	s, err := t.installedSchedule(ctx)
	return err == nil && s == nil,
		fmt.Sprintf("Removed the schedule of backup %q from %s", t.Step.Schedule.Backup, t.Step.Node), err
}

func waitUnscheduled(ctx context.Context, t *task) (string, error) {
	what := fmt.Sprintf("the schedule of backup %q is removed from %s", t.Step.Schedule.Backup, t.Step.Node)
	return t.PollWithDescription(ctx, what, func(ctx context.Context) (bool, string, error) { return isUnscheduled(ctx, t) })
}

// callScheduler calls a Scheduler method for the step, and turns its error into a step failure with the summary what. A
// connection may be lost after the change was made, so the next apply probes the host and repeats the step if needed.
func (t *task) callScheduler(
	ctx context.Context,
	what string,
	act func(ports.Scheduler, context.Context, ports.ScheduleAt) error,
) error {
	call, cancel := t.WithStepDeadline(ctx)
	defer cancel()
	err := act(t.runner.Scheduler, call, t.scheduleRequest())
	if err == nil || ctx.Err() != nil {
		return err
	}
	return runerr.OfStep(t.Step, runerr.CodeOf(err, diag.HostUnreachable), what, words.Sentence(err.Error()),
		"Once this is fixed, continue: requeen apply", err)
}

// scheduleRequest returns the request that the Scheduler port gets for the step.
func (t *task) scheduleRequest() ports.ScheduleAt {
	d := t.Step.Schedule
	return ports.ScheduleAt{
		Cluster:      t.Plan.Cluster,
		Backup:       d.Backup,
		Repository:   t.Step.Repository,
		Node:         t.Step.Node,
		At:           d.At,
		TimeZone:     d.TimeZone,
		Helpers:      d.Helpers,
		EverySeconds: d.EverySeconds,
		FreshSeconds: d.FreshSeconds,
		Exported:     d.Exported,
		Textfile:     d.Textfile,
		Declared:     d.Declared,
		Version:      t.Request.ToolVersion,
		Token:        t.Locks.HighestLock(),
		Host:         t.LastObservedHost(t.Step.Node),

		WALEverySeconds: d.WALEverySeconds,
		Credentials:     d.CredentialChanges(),
	}
}

func authorizeScheduleSSHKey(ctx context.Context, t *task) error {
	remedy := fixAndContinueRemedy
	if a := t.Step.Schedule.Access; a.On != t.Step.Node {
		remedy = fmt.Sprintf("Check that %s reaches port %d of %s from the address %s, "+
			"and that sshd there reads ~%s/.ssh/authorized_keys. "+
			"If it can't, remove authorize and give root on %[1]s its own ssh key. Then continue: requeen apply", a.On,
			a.Port, a.Address, a.From, a.User)
	}
	return t.changeAccess(ctx, "authorized", remedy, ports.Scheduler.Authorize)
}

func revokeScheduleSSHKey(ctx context.Context, t *task) error {
	return t.changeAccess(ctx, "revoked", fixAndContinueRemedy, ports.Scheduler.Revoke)
}

const fixAndContinueRemedy = "Once this is fixed, continue: requeen apply"

// guardSSHEndpointIdentities refuses the step unless both ends of the SSH login are the planned machines.
func guardSSHEndpointIdentities(ctx context.Context, t *task) error {
	a := t.Step.Schedule.Access
	if a == nil {
		return fmt.Errorf("step %d (%s) does not say which login it is for", t.Step.ID, t.Step.Kind)
	}
	if !t.canReuseAccessObservation() {
		if err := t.awaitHost(ctx); err != nil {
			return err
		}
		t.runner.accessObservedAt = t.Clock.Now()
	}
	return t.checkMachinesAndLocks(ctx, t.Step.Node, a.On)
}

// accessObservationMaxAge is how long consecutive SSH access steps may share one observation. That is safe because
// each host checks its machine ID and the run token itself.
const accessObservationMaxAge = 10 * time.Second

// canReuseAccessObservation reports whether the guard of an SSH access step just before has reached the step's hosts.
func (t *task) canReuseAccessObservation() bool {
	if t.Step.ID == 1 || t.IsUnreachable(t.Step.Node) || t.IsUnreachable(t.Step.Schedule.Access.On) {
		return false
	}
	previous := t.Plan.Steps[t.Step.ID-2].Kind
	isRecent := t.Clock.Now().Before(t.runner.accessObservedAt.Add(accessObservationMaxAge))
	return isRecent && (previous == document.Authorize || previous == document.Revoke)
}

func (t *task) changeAccess(
	ctx context.Context,
	done, remedy string,
	act func(ports.Scheduler, context.Context, ports.AccessAt) error,
) error {
	call, cancel := t.WithStepDeadline(ctx)
	defer cancel()
	s := t.Step.Schedule
	err := act(t.runner.Scheduler, call, ports.AccessAt{
		Access:      *s.Access,
		Cluster:     t.Plan.Cluster,
		Backup:      s.Backup,
		Node:        t.Step.Node,
		MachineID:   t.LastObservedHost(t.Step.Node).MachineID,
		OnMachineID: t.LastObservedHost(s.Access.On).MachineID,
		Token:       t.Locks.HighestLock(),
	})
	if err == nil || ctx.Err() != nil {
		return err
	}
	if errors.Is(err, ports.ErrKeyNotRevoked) { // a server that is gone must not keep the schedule from its successor
		return t.JournalDeferredFailure(err.Error())
	}
	what := fmt.Sprintf("The SSH key for the schedule of backup %q could not be %s on %s", s.Backup, done, t.Step.Node)
	return runerr.OfStep(t.Step, runerr.CodeOf(err, diag.HostUnreachable), what, words.Sentence(err.Error()), remedy, err)
}
