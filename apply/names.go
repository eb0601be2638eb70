package apply

import (
	"github.com/requeen/requeen/apply/internal/restore"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// These are the names by which importers, and this package, know what is kept in the packages below.

// What a run asks of the world, and what it tells.
type (
	// All ports together, and the events.
	Ports     = ports.Ports
	Observer  = ports.Observer
	Clock     = ports.Clock
	Sleeper   = ports.Sleeper
	Sink      = ports.Sink
	EventType = ports.EventType
	Event     = ports.Event
	LeftOut   = ports.LeftOut

	// Hosts, and backups on them.
	Run   = ports.Run
	Hosts = ports.Hosts

	// Repositories.
	Archive         = ports.Archive
	StoreRequest    = ports.StoreRequest
	DrillCommand    = ports.DrillCommand
	StoreProgress   = ports.StoreProgress
	Removal         = ports.Removal
	CopyRequest     = ports.CopyRequest
	UnreadableError = ports.UnreadableError
	OccupiedError   = ports.OccupiedError
	NotKeptError    = ports.NotKeptError
	RetainedError   = ports.RetainedError

	// Locks.
	Lock        = ports.Lock
	Locker      = ports.Locker
	LockRequest = ports.LockRequest
	ClusterLock = ports.ClusterLock
	HeldError   = ports.HeldError

	// The data of applications.
	Data           = ports.Data
	DataCommand    = ports.DataCommand
	DataRequest    = ports.DataRequest
	StoredData     = ports.StoredData
	NotAtRestError = ports.NotAtRestError
	DataRestore    = ports.DataRestore
	DataRestored   = ports.DataRestored
	DataPlace      = ports.DataPlace
	DataRestorer   = ports.DataRestorer
	DataUsedError  = ports.DataUsedError

	// Recoveries.
	Operation = ports.Operation
	Hearing   = ports.Hearing
	KeyTo     = ports.KeyTo
	Withheld  = ports.Withheld
	Recoverer = ports.Recoverer

	// The cluster's shape.
	Shape              = ports.Shape
	Manager            = ports.Manager
	Settings           = ports.Settings
	Shaper             = ports.Shaper
	NotJoinedError     = ports.NotJoinedError
	UpdateStoppedError = ports.UpdateStoppedError
	UpdatingError      = ports.UpdatingError
	NoServiceError     = ports.NoServiceError

	// Single objects.
	Objects        = ports.Objects
	ObjectsBack    = ports.ObjectsBack
	NameTakenError = ports.NameTakenError

	// Schedules.
	Scheduler  = ports.Scheduler
	Rehearser  = ports.Rehearser
	ScheduleAt = ports.ScheduleAt
)

// The types of events, and the stages of storing a backup.
const (
	RunStarted   = ports.RunStarted
	RunResumed   = ports.RunResumed
	StepStarted  = ports.StepStarted
	StepProgress = ports.StepProgress
	StepDone     = ports.StepDone
	StepSkipped  = ports.StepSkipped
	StepFailed   = ports.StepFailed
	Note         = ports.Note
	Interrupted  = ports.Interrupted
	RunDone      = ports.RunDone
	RunFailed    = ports.RunFailed
	StageStore   = ports.StageStore
	StageCheck   = ports.StageCheck
)

// What a port says of a lock or a change that nobody can take now.
var (
	ErrNoRepositoryLock   = ports.ErrNoRepositoryLock
	ErrRepositoryFull     = ports.ErrRepositoryFull
	ErrRepositoryReadOnly = ports.ErrRepositoryReadOnly
	ErrNoManager          = ports.ErrNoManager
)

// JournalFormat is the version of the journal that this program writes.
const JournalFormat = journal.Format

type (
	// Request is one run of one plan, Approval what the operator agreed to, and Result what the run did.
	Request  = runstate.Request
	Approval = runstate.Approval
	Result   = runstate.Result

	// The errors with which a run ends.
	RunError         = runerr.RunError
	StaleError       = runerr.StaleError
	LockLostError    = runerr.LockLostError
	InterruptedError = runerr.InterruptedError
	NotBackError     = restore.IncompleteRestoreError
)

// ErrInterrupted is what an interrupted run's error is.
var ErrInterrupted = runerr.ErrInterrupted

// DefaultPollEvery is how often a wait looks where Request says nothing.
const DefaultPollEvery = runstate.DefaultPollEvery

// NeedsApproval lists the codes of a plan that must be approved, and "step:N" for a destructive step without one.
func NeedsApproval(p *plan.Plan) []string { return runstate.CodesNeedingApproval(p) }

// Through returns the managers by which a swarm is asked and told, the leader first.
func Through(st *state.State) []Manager { return runstate.AvailableManagers(st) }

// BusyError says that another process on this machine runs the same plan.
type BusyError = journal.BusyError
