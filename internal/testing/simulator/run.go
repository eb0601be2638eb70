package simulator

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/plan/document"
)

// Invariant names one of the properties that every script must keep.
type Invariant string

// The invariants, and the failure of a script's own expectation.
const (
	FalseSuccess   Invariant = "false-success"
	FalseAlarm     Invariant = "false-alarm"
	Surprise       Invariant = "surprise"
	UnsafeAdvice   Invariant = "unsafe-advice"
	ClearedProblem Invariant = "cleared-problem"
	LeftLock       Invariant = "left-lock"
	StaleAdvice    Invariant = "stale-advice"
	WrongRestart   Invariant = "wrong-restart"
	Unexpected     Invariant = "unexpected"

	WrongPrediction Invariant = "wrong-prediction"
)

// Violation is a broken invariant.
type Violation struct {
	Invariant Invariant
	// Kind is that of the service concerned, and Cause the event that has led to the violation. Either may be empty.
	Kind, Cause string
	Text        string
}

// Signature identifies the class of a violation.
func (v *Violation) Signature() string { return fmt.Sprintf("%s/%s/%s", v.Invariant, v.Kind, v.Cause) }

func (v *Violation) Error() string { return v.Signature() + ": " + v.Text }

// ErrNotApplicable reports an event that can't happen in the current state. It has changed nothing.
var ErrNotApplicable = errors.New("the event is not applicable")

// Run is a script in progress.
type Run struct {
	// provisionsNoDirectories is set if new hosts lack the directories that bind services mount.
	provisionsNoDirectories bool

	// Script has the events so far, and Log everything that requeen has printed.
	Script []string
	Log    strings.Builder
	// Outcomes has a line for each event, with what must be the same on every backend.
	Outcomes []string
	// Permitted has the names of the exceptions that the run has needed.
	Permitted []string

	backend   Backend
	dir       string
	hosts     []*host
	services  []*service
	violation *Violation

	event          string // the verb of the current line
	lastNumber     int
	clones         int
	fault          Fault // for the next apply or backup
	hasMissedFault bool
	last           Result
	statuses       []int     // of the current event's commands
	notes          []finding // all findings of the last status
	isStorageDown  bool
	backsUpData    bool
	backups        []knownBackup
	saved          *savedPlan
	notedTime      string // a value for -restore
	hasDamage      bool   // in a stored object
	unreadDamage   int    // counts the damaged objects on which no apply has failed yet
	// usesDefaults is set for the configuration minimal. permissions are the kinds of recovery that were added to it.
	usesDefaults bool
	permissions  []string
	// No backup holds a write with a higher number than numberAtLastCommand, which is as of the previous events.
	numberAtLastCommand int
	// destroyed are the writes whose only copy was on a disk that is lost.
	destroyed []string
	// unfinished are the approved plans of failed runs, which a later command may continue.
	unfinished []*document.Plan
	// lackingOnlyBackup are those of them that have restored their data, and have failed in the backup that follows.
	lackingOnlyBackup []*document.Plan
	// isPlanningAgain is set while an apply first finishes an interrupted run. The plan that it then prints is approved, too.
	isPlanningAgain bool

	// backupContents are the files of the services that a backup was to take, by its ID. Not all backups are known.
	backupContents map[string]map[*service][]string
	// plannedRestores identify the printed restores that the planner was asked about.
	plannedRestores []string

	// harms are the events since the last green check that may justify an alarm.
	harms []string
	// isRepeating is set while commands that have failed are typed again.
	isRepeating bool
	// changes counts the events and the applies that may have made an earlier plan out of date.
	changes         int
	wrongPrediction *Violation

	maintenance maintenanceModel
}

type host struct {
	name, address                        string
	isManager, isOff, isDrained, isEmpty bool
	// lacksShare is set while the share is not mounted there.
	lacksShare bool
	// deleted are the writes whose only copy a person has removed there. The loss of the disk would have taken them, too.
	deleted []string
	// mishap is what goes wrong when requeen next reboots or upgrades the host, or "".
	mishap Mishap
	// bootFromSnapshot is nil until the host has a snapshot.
	bootFromSnapshot func(hasNewMachineID bool)
}

// NewRun begins a script. dir is the working directory of requeen.
func NewRun(backend Backend, dir string) *Run { return &Run{backend: backend, dir: dir} }

// Play runs a script up to its first error. It ignores empty lines and those that begin with #.
func (r *Run) Play(script string) error {
	for i, line := range strings.Split(script, "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		err := r.Do(line)
		if err == nil && r.hasMissedFault {
			err = errors.New("the command has made no call that the fault selects")
		}
		if err != nil {
			return fmt.Errorf("line %d (%s): %w", i+1, line, err)
		}
	}
	return r.predictionError()
}

// Do runs one event, after which every task writes. It returns a *Violation if an invariant is broken.
func (r *Run) Do(line string) error {
	words := strings.Fields(strings.ReplaceAll(line, notedTimeVariable, r.notedTime))
	e := lists.Find(events, func(e event) bool { return e.verb() == words[0] })
	if e.usage == "" {
		return fmt.Errorf("there is no event %q; README.md of the simulator lists them", words[0])
	}
	args, err := r.resolve(e, words[1:])
	if err != nil {
		return err
	}
	if e.needsManager && r.manager() == nil || e.requires != nil && !e.requires(r, args) {
		return fmt.Errorf("%w (a manager answers: %t; tasks: %s; harmful events since the last check: %v)",
			ErrNotApplicable, r.manager() != nil, r.describeTasks(), r.harms)
	}
	for _, s := range r.services {
		if len(r.harms) > 0 {
			s.goodBackupsInARow = 0
		}
	}
	r.event, r.statuses, r.Script = e.verb(), nil, append(r.Script, line)
	r.log("\n=== " + line)
	if e.isHarmful {
		r.harm()
	}
	if r.event != "expect" && r.event != "apply-saved" {
		r.changes++
	}
	e.run(r, args)
	if len(r.statuses) > 0 {
		r.numberAtLastCommand = r.lastNumber
	}
	if !e.isInstant {
		r.settle()
	}
	r.Outcomes = append(r.Outcomes, fmt.Sprintf("%s: exit %v, %s", line, r.statuses, r.describeTasks()))
	if r.violation != nil {
		return r.violation
	}
	return nil
}

func (r *Run) log(text string) { r.Log.WriteString(strings.TrimRight(text, "\n") + "\n") }

// harm notes that the current event may justify an alarm.
func (r *Run) harm() { r.harms = lists.AppendIfAbsent(r.harms, r.event) }

// report keeps the first violation. The service may be nil.
func (r *Run) report(invariant Invariant, s *service, cause, text string) {
	if r.violation != nil {
		return
	}
	r.violation = &Violation{Invariant: invariant, Cause: cause, Text: text}
	if s != nil {
		r.violation.Kind = s.kind
	}
	r.log("!!! " + r.violation.Error())
}

// must reports the failure of a step that the script itself takes.
func (r *Run) must(err error) {
	if err != nil {
		r.report(Unexpected, nil, r.event, err.Error())
	}
}

func (r *Run) nextNumber() int {
	r.lastNumber++
	return r.lastNumber
}

func (r *Run) host(name string) *host {
	return lists.Find(r.hosts, func(h *host) bool { return h.name == name })
}

func (r *Run) service(name string) *service {
	return lists.Find(r.services, func(s *service) bool { return s.name == name })
}

// serviceOf returns a task's service. One that no deploy event has made counts as having no data.
func (r *Run) serviceOf(t Task) *service {
	if s := r.service(t.Service); s != nil {
		return s
	}
	return &service{name: t.Service, kind: kindWeb}
}

// manager returns a manager that answers, or nil without a quorum.
func (r *Run) manager() *host {
	return lists.Find(r.hosts, func(h *host) bool {
		return h.isManager && !h.isOff && r.backend.Docker(h.name, "node", "ls") == nil
	})
}

// docker runs a command on a manager. Its arguments have no spaces.
func (r *Run) docker(command string) {
	r.log("$ docker " + command)
	r.must(r.backend.Docker(r.manager().name, strings.Fields(command)...))
}

func (r *Run) describeTasks() string {
	described := lists.Map(r.backend.Tasks(), func(t Task) string {
		if s := r.serviceOf(t); len(without(s.acknowledged, t.Files)) > 0 {
			return t.Service + "@" + t.Host + " without its data"
		}
		return t.Service + "@" + t.Host
	})
	slices.Sort(described)
	return strings.Join(described, ", ")
}
