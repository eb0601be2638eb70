package ports

import (
	"context"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// Ports is what a run needs of the world. Only Locker may be nil.
type Ports struct {
	Observer Observer
	Hosts    Hosts
	Archive  Archive
	// Locker is nil if no other run can be at work on the cluster. Only the repositories' locks then keep runs apart.
	Locker       Locker
	Recoverer    Recoverer
	Shaper       Shaper
	Maintainer   Maintainer
	WALKeeper    WALKeeper
	CopyHosts    CopyHosts
	Scheduler    Scheduler
	Objects      Objects
	Data         Data
	Undos        Undos
	Applications Applications
	Containers   Containers
	Stopper      Stopper
	Operator     Operator
	Clock        Clock
	Sink         Sink
}

// Observer looks at the world again: before the first effect, and where a guard
// asks for it.
type Observer interface {
	Observe(ctx context.Context) (*state.State, error)
	// ObserveEngines is Observe, but the facts of a host's system and disks may be five seconds old. Probing them is
	// most of an observation's cost.
	ObserveEngines(ctx context.Context) (*state.State, error)
	// ObserveStorage is Observe, with each host's Storage.
	ObserveStorage(ctx context.Context) (*state.State, error)
}

// Clock is time as the run sees it, so that tests need not wait.
type Clock interface {
	Now() time.Time
	// After fires once d has passed.
	After(d time.Duration) <-chan time.Time
	// Slept returns how long this machine has been suspended in total. The run's heartbeats stood still meanwhile, so
	// another run may have taken over its locks.
	Slept() time.Duration
}

// Sink is told what happens, in order. It must not block for long.
type Sink interface {
	Event(Event)
}

// EventType says what an Event tells.
type EventType string

// The types of events.
const (
	RunStarted   EventType = "run_started"
	RunResumed   EventType = "run_resumed"
	StepStarted  EventType = "step_started"
	StepProgress EventType = "step_progress"
	StepDone     EventType = "step_done"
	StepSkipped  EventType = "step_skipped" // found done already, or omitted
	StepFailed   EventType = "step_failed"
	Note         EventType = "note" // something to know that is not a failure
	Interrupted  EventType = "interrupted"
	RunDone      EventType = "run_done"
	RunFailed    EventType = "run_failed"
)

// Event is one thing that happened in a run. Its JSON form is, with the version of
// the lines before it, a line of apply -json; times are UTC.
type Event struct {
	Type   EventType `json:"type"`
	At     time.Time `json:"at"`
	Step   int       `json:"step,omitempty"`
	Kind   string    `json:"kind,omitempty"`
	Node   string    `json:"node,omitempty"`
	Text   string    `json:"text,omitempty"`
	Stage  string    `json:"stage,omitempty"`
	Bytes  int64     `json:"bytes,omitempty"`
	Total  int64     `json:"total,omitempty"`
	Backup string    `json:"backup,omitempty"` // the backup's ID
	Error  string    `json:"error,omitempty"`
	Remedy string    `json:"remedy,omitempty"`
	Digest string    `json:"plan_digest,omitempty"`
	// Omitted is true of a skipped step that was not carried out. The run continues without it, and text has the reason.
	Omitted bool `json:"omitted,omitempty"`
	// LeftOut tells, when a run is done, which data its backups were made without, by the
	// backups' IDs.
	LeftOut map[string][]LeftOut `json:"left_out,omitempty"`
	// Overall is set in the progress of a step that backs up, restores or copies data.
	Overall *Overall `json:"overall,omitempty"`
	Routine *Routine `json:"-"` // of text
	// FailsRun is set for a step that is done, but has found a problem for which the run fails after its last step.
	FailsRun bool `json:"-"`
	// DoneSteps lists the steps that earlier attempts have finished. It is set when a run is resumed.
	DoneSteps []int `json:"-"`
}

// Overall is how far a run has come with all the data that it backs up, or with all that it restores, across steps
// and nodes. The copies of a move are counted node by node.
type Overall struct {
	Bytes int64 `json:"bytes"`           // that are done
	Total int64 `json:"total,omitempty"` // never less than bytes; absent where it is not known
	// Moved counts the bytes that were read or sent, for a rate. Bytes also has what needed no transfer.
	Moved     int64 `json:"moved"`
	Estimated bool  `json:"estimated,omitempty"` // the total is an estimate
	// Compressed reports that a transfer counts compressed bytes until it ends, so less may be left than it seems.
	Compressed bool     `json:"compressed,omitempty"`
	Current    []string `json:"current,omitempty"` // what is being transferred, such as volume.pgdata or 12 sources of m1
}

// LeftOut is a volume or directory that a backup was made without, as on_error lets it be.
type LeftOut struct {
	Source string `json:"source"` // such as volume.pgdata
	Node   string `json:"node"`   // the node's name in the configuration
	Reason string `json:"reason"` // why it could not be read
	// LastBackup is the newest backup that holds it; absent where none does.
	LastBackup string    `json:"last_backup,omitempty"`
	LastAt     time.Time `json:"last_taken_at,omitzero"` // when that was taken
}

// Routine holds the clauses of a step's outcome that only confirm its action. The view of a run shows all
// other clauses, so a new warning can't get lost. A nil Routine holds none.
type Routine struct{ clauses sync.Map }

// Mark adds a clause, and returns it.
func (r *Routine) Mark(clause string) string {
	if r != nil {
		r.clauses.Store(clause, true)
	}
	return clause
}

// Has reports whether a clause is marked or empty.
func (r *Routine) Has(clause string) (isMarked bool) {
	if r != nil {
		_, isMarked = r.clauses.Load(clause)
	}
	return isMarked || clause == ""
}
