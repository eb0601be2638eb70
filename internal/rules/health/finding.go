package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// State is the health status of a service or a container.
type State string

// These are the possible states of a service or a container.
const (
	Runs        State = "runs"
	Idle        State = "idle"         // the service has 0 replicas
	Finished    State = "finished"     // the service is a job, or its tasks have completed
	Waits       State = "waits"        // a replica waits for a node that the configuration drains or pauses
	UpdateStuck State = "update_stuck" // all replicas run, but the swarm has paused the service's update
	Starting    State = "starting"     // a replica has a task that is not running yet
	Short       State = "short"        // some or all replicas are missing
	Crashes     State = "crashes"
	GivenUp     State = "given_up"     // the restart policy starts no further task
	Stopped     State = "stopped"      // a requeen run keeps the service stopped
	Differs     State = "differs"      // the workload runs, but differs from the backup that was restored
	WithoutData State = "without_data" // the service does not use its current data
)

// Lack is the kind of missing thing that prevents the swarm from starting a task.
type Lack string

// These are the things that a task can lack.
const (
	LacksImage  Lack = "image"
	LacksSource Lack = "source" // the source path of a mount
	LacksNode   Lack = "node"
)

// Finding describes the health of one service or one standalone container.
type Finding struct {
	Name  string
	Node  string // the node of a standalone container; "" for a service
	State State
	// Running and Wanted count the running and the desired replicas. Unplaced counts the replicas for which the swarm
	// has found no node.
	Running, Wanted, Unplaced int
	// Cause is a clause that explains the state. It never quotes parts of the spec that could be secret.
	Cause  string
	Remedy string // advice for the user, which ends with the command to type
	GiveUp string // the command with which the user accepts the problem instead of fixing it
	// Failure is Docker's own error message. It may quote secrets from the spec, so it must not be written to a file.
	Failure string
	Lack    Lack
	Lacking string   // the missing image or path, or the unmet constraints; "" if unknown
	Data    []string // the IDs of the sources that the service runs without
	Copies  string   // sentences on the size and last change of each copy of those sources
	// DirectoryFault is set if the service runs on the right node, but sees a different directory than the one with its
	// data.
	DirectoryFault state.DirectoryFault
	// HasCrashed is true if the last task failed, and no task has run for long since then.
	HasCrashed bool
	// Debt is the pending check that the workload does not pass yet. Debt is nil if there is no check, or if the check
	// has passed.
	Debt *state.Debt
	// IsInOtherHands is true if another run, which is still in progress, has changed the workload.
	IsInOtherHands bool
	// IsLasting is true if the service has been short of replicas for at least Grace.
	IsLasting bool
	// IsFinal is true if waiting longer would not change the finding. For a workload that is not running, only a Watch
	// can determine that.
	IsFinal bool
	// AwaitedHost names the node that is down and that the missing replicas wait for, or the empty host that will
	// replace that node. It is "" if they wait for no such node.
	AwaitedHost string

	// awaitsDrainedOrPausedNode is true if the missing replicas wait for a drained or paused node, whether or not the
	// configuration declares that availability.
	awaitsDrainedOrPausedNode bool

	withoutDataText       string   // the description of the state WithoutData, without the service's name
	runningTaskOrStartIDs []string // the IDs of the running tasks, or the start of a container
}

// Grace is how long a service may be short of replicas, for reasons unrelated to requeen, before that counts as a
// problem.
const Grace = 5 * time.Minute

// Blame classifies a finding by what is responsible for it. The exit statuses are derived from the blame.
type Blame int

// These are the kinds of blame, from the least to the most severe.
const (
	Nobody  Blame = iota // the workload is healthy
	Planned              // the workload waits as declared, has 0 replicas, or is being changed by a run in progress
	Itself               // the workload is unhealthy for reasons unrelated to requeen
	Requeen              // a run changed the workload, and it has not run as planned since
	Data                 // the service runs without its data
)

// Blame returns what is responsible for the finding.
func (f Finding) Blame() Blame {
	switch {
	case f.State == WithoutData:
		return Data
	case f.State == Runs, f.State == Finished:
		return Nobody
	case f.IsInOtherHands, f.State == Idle, f.State == Waits && (f.Debt == nil || f.Debt.MayWait):
		return Planned
	case f.Debt != nil:
		return Requeen
	}
	return Itself
}

// Fails reports whether the finding makes an apply fail.
func (f Finding) Fails() bool { return f.Blame().Fails() }

// Fails reports whether a workload with this blame makes an apply fail.
func (b Blame) Fails() bool { return b >= Requeen }

// IsProblem reports whether the finding affects the exit status of "requeen status". isStrict is the value of the
// setting strict_status.
func (f Finding) IsProblem(isStrict bool) bool {
	switch {
	case f.Fails():
		return true
	case f.Blame() != Itself:
		return false
	case f.IsBlocked():
		return true
	}
	isServiceShort := f.Node == "" && f.Running < f.Wanted
	return isStrict && isServiceShort && f.IsLasting
}

// IsBlocked reports whether a missing image, mount path or node prevents all replicas of a service from running, or a
// replica that has data.
func (f Finding) IsBlocked() bool { return f.Lack != "" && f.State != Waits }

// IsUp reports whether all desired replicas are running and no requeen run has stopped the workload.
func (f Finding) IsUp() bool { return f.State != Stopped && f.Running >= f.Wanted }

// ID returns the identifier of the service or container as command-line flags spell it.
func (f Finding) ID() string { return state.Debt{Name: f.Name, Node: f.Node}.ID() }

// Subject returns the name of the workload for the start of a sentence, such as "shop_db" or "proxy on node1".
func (f Finding) Subject() string {
	if f.Node != "" {
		return f.Name + " on " + f.Node
	}
	return cmp.Or(f.Name, restoreSubject)
}

const restoreSubject = "The restore"

// SubjectMidSentence returns the result of Finding.Subject capitalised for use in the middle of a sentence.
func SubjectMidSentence(subject string) string {
	if subject == restoreSubject {
		return strings.ToLower(subject)
	}
	return subject
}

// Standing returns a phrase on how many replicas are running, such as "is down" or "has 1 of 3 replicas".
func (f Finding) Standing() string {
	switch {
	case f.State == Idle:
		return "has 0 replicas"
	case f.IsUp():
		return "runs"
	case f.Running == 0:
		return "is down"
	}
	return fmt.Sprintf("has %d of %d replicas", f.Running, f.Wanted)
}

// Text describes the finding in full sentences. The first sentence lacks its subject, which Subject returns.
func (f Finding) Text() string {
	text := f.Standing()
	switch {
	case f.State == WithoutData:
		return f.withoutDataText
	case f.Name == "":
		return "did not restore everything. " + f.Cause
	case f.State == Differs:
		return "is running, but differs from the restored backup. " + f.Cause
	case f.State == UpdateStuck:
		text += ", but " + f.Cause
	case f.Cause != "":
		text += ": " + f.Cause
	}
	if text = words.Sentence(text); f.Blame() == Requeen && f.State != Stopped {
		action := f.Debt.Action
		if action == state.ActionRestarted && f.awaitsDrainedOrPausedNode { // The restart has not got beyond the stop.
			action = state.ActionStopped
		}
		text += " requeen has " + action + " it, and it has not run as planned since."
	}
	return text
}

// Reason returns a clause on why the workload is not running. The clause may quote Docker's error message, which can
// contain secrets, so it must not be written to a file.
func (f Finding) Reason() string {
	reason := f.Cause
	switch {
	case f.State == Crashes && f.Node == "":
		reason = "it keeps exiting (" + cmp.Or(f.Failure, "without an error") + "). " +
			"To see why: docker service logs " + f.Name
	case f.Failure != "" && f.Unplaced == 0 && f.State != GivenUp:
		reason = f.Failure
	}
	if f.Running > 0 {
		return fmt.Sprintf("%d of its %d tasks are running. Another task is not: %s", f.Running, f.Wanted, reason)
	}
	return reason
}

// AcceptProblemAdvice returns the sentence that offers a Finding.GiveUp command for a finding in state s, or "" if command is
// empty.
func AcceptProblemAdvice(s State, command string) string {
	switch {
	case command == "":
		return ""
	case s == WithoutData:
		return "To keep it on its current node, with only the data on that node: " + command
	case s == Differs:
		return "Once that is fixed, or to accept the difference: " + command
	case strings.Fields(command)[0] == "docker":
		return "If you no longer need it, on a manager: " + command
	}
	return "To stop checking it: " + command
}

// markIfDiffersFromBackup sets a running workload's state to Differs if its pending check records differences from the
// restored backup. debt may be nil.
func (f *Finding) markIfDiffersFromBackup(debt *state.Debt, advisor cmdline.Advisor) {
	if debt == nil || f.Running == 0 || f.State == WithoutData {
		return
	}
	wasFaulty := func(run string) bool { return slices.Contains(debt.FaultRuns, run) }
	isReplaced := len(debt.FaultRuns) > 0 && len(f.runningTaskOrStartIDs) > 0 &&
		!slices.ContainsFunc(f.runningTaskOrStartIDs, wasFaulty)
	faults := debt.Faults
	if isReplaced {
		faults = faultsConcerningData(*debt)
	}
	if len(faults) > 0 {
		if advisor != nil {
			faults = lists.Map(faults, func(fault state.Fault) state.Fault { return fault.Rechecked(advisor) })
		}
		f.State, f.IsFinal = Differs, true
		f.Cause, f.Remedy = strings.Join(state.UniqueFaultTexts(faults), state.FaultTextSeparator), ""
		f.Debt, f.GiveUp = debt, dismissCheckCommand(debt)
	}
}

// dismissCheckCommand returns the requeen command that dismisses a pending check.
func dismissCheckCommand(debt *state.Debt) string {
	return "requeen apply " + cmdline.Approve(diag.ServicesDown+":"+debt.ID())
}
