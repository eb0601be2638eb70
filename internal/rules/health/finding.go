package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// State is how a service or a container stands.
type State string

// The states.
const (
	Runs        State = "runs"
	Idle        State = "idle"         // it has 0 replicas
	Finished    State = "finished"     // it is a job, or its tasks have completed
	Waits       State = "waits"        // a replica waits for a node that is declared as drained
	UpdateStuck State = "update_stuck" // all replicas run, and the swarm has paused its update
	Starting    State = "starting"     // a replica has a task that does not run yet
	Short       State = "short"        // it lacks replicas, perhaps all
	Crashes     State = "crashes"
	GivenUp     State = "given_up" // its restart policy starts no other task
	Stopped     State = "stopped"  // a run of requeen keeps it from running
	Differs     State = "differs"  // it runs, and is not as its restore said
	WithoutData State = "without_data"
)

// Lack is what keeps the swarm from starting a task.
type Lack string

// The lacks.
const (
	LacksImage  Lack = "image"
	LacksSource Lack = "source" // of a mount
	LacksNode   Lack = "node"
)

// Finding is the judgement on one service, or on one container outside the swarm.
type Finding struct {
	Name  string
	Node  string // of a container
	State State
	// Running and Wanted count its replicas. Unplaced are those for which the swarm has no node.
	Running, Wanted, Unplaced int
	// Cause is a clause. It repeats nothing of the spec that could be secret.
	Cause  string
	Remedy string // ends with the thing to type
	GiveUp string // the command that gives it up on purpose
	// Failure is the engine's own reason. It may repeat anything of the spec, so no file has it.
	Failure string
	Lack    Lack
	Lacking string   // the image, the path or the constraints, "" where they are not known
	Data    []string // the IDs of the data that it runs without
	Copies  string   // see Stray
	// DirectoryFault is set if it lacks those data at their home.
	DirectoryFault state.DirectoryFault
	// HasCrashed reports that its last task has failed, and that none has run for long since.
	HasCrashed bool
	// Debt is nil if requeen owes it nothing, and also if it is as the debt says.
	Debt *state.Debt
	// IsInOtherHands reports that a run which is at work has changed it.
	IsInOtherHands bool
	// IsLasting reports that it has lacked replicas for Grace.
	IsLasting bool
	// IsFinal reports that no more waiting helps. Only a Watch knows that of one which does not run.
	IsFinal bool

	// awaitsHeldNode reports that its missing replicas wait for a node that is drained or paused, as declared or not.
	awaitsHeldNode bool

	strayText string   // of WithoutData, without its subject
	runs      []string // the IDs of its running tasks, or the start of a container
}

// Grace is how long a service may lack replicas for its own reasons until that is a problem.
const Grace = 5 * time.Minute

// Blame says whose matter a finding is. The exit statuses follow from it.
type Blame int

// The blames, the mildest first.
const (
	Nobody  Blame = iota
	Planned       // it waits as declared, has 0 replicas, or is in the hands of a run at work
	Itself        // it is not as it should be, for its own reasons
	Requeen       // a run has changed it, and it has not been as that plan said since
	Data          // it runs without its data
)

// Blame returns whose matter the finding is.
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

// Fails reports whether an apply fails for the finding.
func (f Finding) Fails() bool { return f.Blame().Fails() }

// Fails reports whether an apply fails for a workload with this blame.
func (b Blame) Fails() bool { return b >= Requeen }

// IsProblem reports whether the finding changes the exit status of status. isStrict is the setting strict_status.
func (f Finding) IsProblem(isStrict bool) bool {
	isDown := f.Node == "" && f.Running < f.Wanted
	return f.Fails() || f.Blame() == Itself && (f.IsBlocked() || isStrict && isDown && f.IsLasting)
}

// IsBlocked reports whether a service lacks its image, a mounted path or a node, for all replicas or for one with data.
func (f Finding) IsBlocked() bool { return f.Lack != "" && f.State != Waits }

// IsUp reports whether all replicas run, or have no need to.
func (f Finding) IsUp() bool { return f.State != Stopped && f.Running >= f.Wanted }

// ID returns the name by which flags call the service or container.
func (f Finding) ID() string { return state.Debt{Name: f.Name, Node: f.Node}.ID() }

// Subject returns the name, with the node of a container.
func (f Finding) Subject() string {
	if f.Node != "" {
		return f.Name + " on " + f.Node
	}
	return cmp.Or(f.Name, restoreSubject)
}

const restoreSubject = "The restore"

// MidSentence returns a finding's subject as it is written after the first word of a sentence.
func MidSentence(subject string) string {
	if subject == restoreSubject {
		return strings.ToLower(subject)
	}
	return subject
}

// Standing says in a clause without its subject how many replicas run.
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

// Text returns the finding in sentences, the first without its subject.
func (f Finding) Text() string {
	text := f.Standing()
	switch {
	case f.State == WithoutData:
		return f.strayText
	case f.Name == "":
		return "has not brought everything back. " + f.Cause
	case f.State == Differs:
		return "runs, but not as it was restored. " + f.Cause
	case f.State == UpdateStuck:
		text += ", but " + f.Cause
	case f.Cause != "":
		text += ": " + f.Cause
	}
	if text = words.Sentence(text); f.Blame() == Requeen && f.State != Stopped {
		text += " requeen has " + f.Debt.Action + " it, and it has not run as planned since."
	}
	return text
}

// Reason says in a clause why it does not run, with the engine's own words where it has some. No file may have it.
func (f Finding) Reason() string {
	reason := f.Cause
	switch {
	case f.State == Crashes && f.Node == "":
		reason = "it ends again and again (" + cmp.Or(f.Failure, "without an error") + "). To see why: docker service logs " + f.Name
	case f.Failure != "" && f.Unplaced == 0 && f.State != GivenUp:
		reason = f.Failure
	}
	if f.Running > 0 {
		return fmt.Sprintf("it has %d of its %d tasks. Of another one: %s", f.Running, f.Wanted, reason)
	}
	return reason
}

// GivingUp returns the sentence for the command that gives up a finding of some state, "" for no command.
func GivingUp(s State, command string) string {
	switch {
	case command == "":
		return ""
	case s == WithoutData:
		return "To keep it on its current node, with only the data on that node: " + command
	case s == Differs:
		return "Once that is fixed, or if it may stay so: " + command
	case strings.Fields(command)[0] == "docker":
		return "To give it up, on a manager: " + command
	}
	return "To give it up: " + command
}

// judgeFault makes a finding that of a workload which differs from its backup, while a debt has such a fault.
func (f *Finding) judgeFault(debt *state.Debt) {
	if debt == nil || f.Running == 0 || f.State == WithoutData {
		return
	}
	isReplaced := len(debt.FaultRuns) > 0 && len(f.runs) > 0 && !slices.ContainsFunc(f.runs, func(run string) bool { return slices.Contains(debt.FaultRuns, run) })
	faults := debt.AllFaults()
	if isReplaced {
		faults = dataFaults(*debt)
	}
	if len(faults) > 0 {
		cause := strings.Join(state.FaultTexts(faults), state.FaultSeparator)
		f.State, f.Cause, f.Remedy, f.GiveUp, f.Debt, f.IsFinal = Differs, cause, "", forgiving(debt), debt, true
	}
}

// forgiving returns the command that removes a debt.
func forgiving(debt *state.Debt) string {
	return "requeen apply -approve=" + words.Argument(diag.ServicesDown+":"+debt.ID())
}
