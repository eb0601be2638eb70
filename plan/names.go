package plan

import (
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/keeping"
	"github.com/requeen/requeen/plan/stale"
	"github.com/requeen/requeen/schema"
)

// These are the names by which importers know what is kept in the packages below and in
// internal/cluster.

// FormatVersion is the version of the plan document. A reader refuses a higher one.
const FormatVersion = document.FormatVersion

// What a plan is made from. To read the fields: go doc ./plan/internal/draft Input
type (
	Input       = draft.Input
	Here        = draft.Here
	HelperLack  = draft.HelperLack
	LoginLack   = draft.LoginLack
	MoveRequest = draft.MoveRequest
)

// TargetBackup stands before the name of a backup among the targets of a plan.
const TargetBackup = draft.BackupTargetPrefix

// A plan and what it is made of; package document says what each field means.
type (
	Plan    = document.Plan
	Step    = document.Step
	Kind    = document.Kind
	Purpose = document.Purpose
	Risk    = document.Risk
	Margin  = document.Margin
	Hazard  = document.Hazard
	Need    = document.Need
	Why     = document.Why
)

// ProtectionChange is a setting of a backup block that differs from the one in force.
type ProtectionChange = document.ProtectionChange

// What the decisions rest on.
type (
	Fingerprint   = document.Fingerprint
	ManagerPrint  = document.ManagerPrint
	HostPrint     = document.HostPrint
	EntryPrint    = document.EntryPrint
	BackupPrint   = document.BackupPrint
	SurvivorPrint = document.SurvivorPrint
)

// What a step is about, by its purpose.
type (
	DataWork           = document.DataWork
	DataSource         = document.DataSource
	UnprotectedSource  = document.UnprotectedSource
	Adaptation         = document.Adaptation
	DroppedConstraints = document.DroppedConstraints
	Successor          = document.Successor
	ServiceWait        = document.ServiceWait
	ContainerWork      = document.ContainerWork
	ContainerAt        = document.ContainerAt
	VolumeAt           = document.VolumeAt
	ServiceForecast    = document.ServiceForecast
	Forecast           = document.Forecast
	ServiceImage       = document.ServiceImage
	LaterSchedule      = document.LaterSchedule
	DataCommand        = document.DataCommand
	DataRestore        = document.DataRestore
	Rollback           = document.Rollback
	Move               = document.Move
	MoveStage          = document.MoveStage
	AheadWork          = document.AheadWork
	ObjectsBack        = document.ObjectsBack
	ObjectBack         = document.ObjectBack
	BackupAt           = document.BackupAt
	NodeChange         = document.NodeChange
	SwarmChange        = document.SwarmChange
	JoinAs             = document.JoinAs
	KeyTo              = document.KeyTo
	Prune              = document.Prune
	KeepRules          = document.KeepRules
	Judged             = document.Judged
	Copying            = document.Copying
	Schedule           = document.Schedule
	Access             = document.Access
)

// What a recovery brings back, and on which evidence.
type (
	Recovery = document.Recovery
	Rung     = document.Rung
	Survivor = document.Survivor
	Unfenced = document.Unfenced
	Ending   = document.Ending
	Fate     = document.Fate
)

// The cluster before the first step and after each one, as it is drawn.
type (
	Picture        = document.Picture
	PictureNode    = document.PictureNode
	PictureWorkers = document.PictureWorkers
	PictureChange  = document.PictureChange
	Part           = document.Part
	Look           = document.Look
)

// The kinds of steps.
const (
	Stop              = document.Stop
	Archive           = document.Archive
	Start             = document.Start
	Unlock            = document.Unlock
	Verify            = document.Verify
	CleanUp           = document.CleanUp
	Retain            = document.Retain
	Hold              = document.Hold
	Save              = document.Save
	Prepare           = document.Prepare
	Fence             = document.Fence
	Restore           = document.Restore
	Init              = document.Init
	Join              = document.Join
	RemoveNode        = document.RemoveNode
	UpdateNode        = document.UpdateNode
	Await             = document.Await
	RotateJoinTokens  = document.RotateJoinTokens
	RotateUnlockKey   = document.RotateUnlockKey
	Check             = document.Check
	Promote           = document.Promote
	Demote            = document.Demote
	Leave             = document.Leave
	UpdateSwarm       = document.UpdateSwarm
	Rebalance         = document.Rebalance
	Preflight         = document.Preflight
	EnterMaintenance  = document.EnterMaintenance
	Install           = document.Install
	Reboot            = document.Reboot
	CheckMounts       = document.CheckMounts
	LeaveMaintenance  = document.LeaveMaintenance
	TieService        = document.TieService
	Quiesce           = document.Quiesce
	ArchiveData       = document.ArchiveData
	Resume            = document.Resume
	RestoreVolume     = document.RestoreVolume
	RestoreFiles      = document.RestoreFiles
	CopyAhead         = document.CopyAhead
	CatchUp           = document.CatchUp
	StopOld           = document.StopOld
	StartNew          = document.StartNew
	SetAside          = document.SetAside
	RetireOld         = document.RetireOld
	GoBack            = document.GoBack
	LoadImage         = document.LoadImage
	MakeMounts        = document.MakeMounts
	StopContainers    = document.StopContainers
	RestoreContainers = document.RestoreContainers
	Adapt             = document.Adapt
	AwaitServices     = document.AwaitServices
	CreateObjects     = document.CreateObjects
	UpdateService     = document.UpdateService
	PruneBackups      = document.PruneBackups
	CopyBackup        = document.CopyBackup
	PutSchedule       = document.PutSchedule
	TakeSchedule      = document.TakeSchedule
	Authorize         = document.Authorize
	Revoke            = document.Revoke

	CreateSlot = document.CreateSlot
	StoreWAL   = document.StoreWAL
	DropSlot   = document.DropSlot
	PruneWAL   = document.PruneWAL
)

// The purposes of steps.
const (
	ForBackup   = document.ForBackup
	ForRecovery = document.ForRecovery
	ForShape    = document.ForShape
	ForData     = document.ForData
	ForKeeping  = document.ForKeeping
	ForSchedule = document.ForSchedule
	ForObjects  = document.ForObjects
	ForMove     = document.ForMove

	ForMaintenance = document.ForMaintenance
	ForWAL         = document.ForWAL

	StageLast   = document.StageLast
	StageReturn = document.StageReturn
)

// The risks.
const (
	Safe        = document.Safe
	Interrupts  = document.Interrupts
	Deletes     = document.Deletes
	Destructive = document.Destructive
)

// The reasons for which one step comes after another.
const (
	SameNode     = document.SameNode
	SameBackup   = document.SameBackup
	InTurn       = document.InTurn
	AnswerNeeded = document.AnswerNeeded
	AllBefore    = document.AllBefore
)

// The rungs of the ladder of recovery.
const (
	RungStart   = document.RungStart
	RungForce   = document.RungForce
	RungRestore = document.RungRestore
	RungGrow    = document.RungGrow
)

// The fates of containers.
const (
	FateRemoved = document.FateRemoved
	FateStopped = document.FateStopped
)

// The parts of nodes.
const (
	PartManager = document.PartManager
	PartWorker  = document.PartWorker
	PartOutside = document.PartOutside
)

// The looks of nodes.
const (
	LookUp       = document.LookUp
	LookWaits    = document.LookWaits
	LookLocked   = document.LookLocked
	LookDown     = document.LookDown
	LookStopped  = document.LookStopped
	LookHeld     = document.LookHeld
	LookFenced   = document.LookFenced
	LookOrphaned = document.LookOrphaned
	LookDamaged  = document.LookDamaged
	LookForeign  = document.LookForeign
	LookOut      = document.LookOut
	LookRemoved  = document.LookRemoved
	LookUnknown  = document.LookUnknown
)

// Kinds are all kinds of steps, sorted by name.
func Kinds() []Kind { return document.Kinds() }

// What has changed since a plan was made, and how far its run has come.
type (
	Change     = stale.Change
	ChangeKind = stale.ChangeKind
	Done       = stale.Done
)

// The kinds of changes. All but AlreadyDone make a plan stale.
const (
	SwarmGone            = stale.SwarmGone
	SwarmChanged         = stale.SwarmChanged
	HistoryBack          = stale.HistoryBack
	VotersChanged        = stale.VotersChanged
	ManagerLost          = stale.ManagerLost
	LeaderMoved          = stale.LeaderMoved
	HostChanged          = stale.HostChanged
	HostGone             = stale.HostGone
	RunGone              = stale.RunGone
	RunBegun             = stale.RunBegun
	RepositoryGone       = stale.RepositoryGone
	SwarmAnswers         = stale.SwarmAnswers
	SurvivorMoved        = stale.SurvivorMoved
	Expired              = stale.Expired
	EntryGone            = stale.EntryGone
	EntryBack            = stale.EntryBack
	BackupNeeded         = stale.BackupNeeded
	HostBack             = stale.HostBack
	ServicesBack         = stale.ServicesBack
	ServicesMoved        = stale.ServicesMoved
	ConfigurationChanged = stale.ConfigurationChanged
	AlreadyDone          = stale.AlreadyDone
)

// Stale tells what has changed since a plan was made, of what its decisions
// rest on. Changes of the kind AlreadyDone make no plan stale.
func Stale(p *Plan, st *state.State, done Done) []Change { return stale.Changes(p, st, done) }

// IsStale tells whether any of the changes makes a plan stale.
func IsStale(changes []Change) bool { return stale.Is(changes) }

// Satisfied tells whether a due backup has been made since the plan was.
func Satisfied(p *Plan, st *state.State, backup string) bool { return stale.Satisfied(p, st, backup) }

// Recovered tells whether what a plan's recovery is for is there.
func Recovered(p *Plan, st *state.State) bool { return stale.Recovered(p, st) }

// Pruning is what a prune step may remove, by what its repository holds now.
type Pruning = keeping.Pruning

// PruneNow judges what a prune step removes again, by what is there now.
func PruneNow(p *Plan, s Step, st *state.State) (Pruning, error) { return keeping.PruneNow(p, s, st) }

// CopyNow is the backup that a copy step copies, by what its source holds now.
func CopyNow(p *Plan, s Step, st *state.State) string { return keeping.CopyNow(p, s, st) }

// Unmet is a goal that the plan does not reach, and what it would take.
type Unmet = cluster.Unmet

// Condition is the cluster's condition with the reason for the word.
type Condition = cluster.Condition

// ConditionName is the state of the cluster as a whole.
type ConditionName = cluster.ConditionName

// The conditions, in the order in which the first that fits is taken (safety rule 26).
const (
	Foreign    = cluster.Foreign
	Forked     = cluster.Forked
	Split      = cluster.Split
	Healthy    = cluster.Healthy
	Degraded   = cluster.Degraded
	Stalled    = cluster.Stalled
	Unknown    = cluster.Unknown
	Locked     = cluster.Locked
	Leaderless = cluster.Leaderless
	Stopped    = cluster.Stopped
	Orphaned   = cluster.Orphaned
	AbsentAll  = cluster.AbsentAll
)

// NodeState is what a declared node is found to be, for people to read.
type NodeState = cluster.NodeState

// NodeStateName is the state of one node, apart from the cluster's condition.
type NodeStateName = cluster.NodeStateName

// The states of a node.
const (
	NodeActive   = cluster.NodeActive
	NodeLocked   = cluster.NodeLocked
	NodeInactive = cluster.NodeInactive
	NodeStopped  = cluster.NodeStopped
	NodeOrphaned = cluster.NodeOrphaned
	NodeDamaged  = cluster.NodeDamaged
	NodeForeign  = cluster.NodeForeign
	NodeEmpty    = cluster.NodeEmpty
	NodeUnknown  = cluster.NodeUnknown
)

// ConditionOf gives the condition of the cluster.
func ConditionOf(cfg *schema.Config, st *state.State) Condition { return cluster.ConditionOf(cfg, st) }

// NodeStates gives the state of each declared node, sorted by name.
func NodeStates(cfg *schema.Config, st *state.State) []NodeState { return cluster.NodeStates(cfg, st) }

// Differences are the goals of the declared nodes and settings that are not reached.
func Differences(cfg *schema.Config, st *state.State) []Unmet { return cluster.Differences(cfg, st) }

// ByHand is what people do about the cluster's condition, empty for healthy and degraded.
func ByHand(cfg *schema.Config, st *state.State) string { return cluster.ByHand(cfg, st) }
