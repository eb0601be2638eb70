package document

import (
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/state"
)

// Kind is what a step does. One step has one effect.
type Kind string

// The kinds of steps that exist.
const (
	Stop    Kind = "stop"     // the manager's engine is stopped by a detached run on its host
	Archive Kind = "archive"  // the swarm directory is copied on the manager's own disk
	Start   Kind = "start"    // the engine is started, and the leader sees the manager again
	Unlock  Kind = "unlock"   // an auto-locked manager is unlocked, and the leader sees it again
	Verify  Kind = "verify"   // the copy is proved readable, encrypted, stored, and removed from the host
	CleanUp Kind = "clean-up" // what a cut run left on a host is removed

	// Of recoveries. Start and Unlock are among them too, with Step.Recovery set.
	Retain     Kind = "retain"      // anonymous volumes of containers that will be removed are mounted by another one
	Hold       Kind = "hold"        // the engine is stopped, and kept from starting until a step lifts that
	Save       Kind = "save"        // what the survivor holds is stored as a safety copy
	Prepare    Kind = "prepare"     // a swarm directory of one manager is made and laid beside its place
	Fence      Kind = "fence"       // an old manager is held, and its raft state set aside
	Restore    Kind = "restore"     // the prepared directory takes its place, the old one is set aside
	Init       Kind = "init"        // a new cluster is forced out of the directory, or made on an empty host
	Join       Kind = "join"        // a host joins the swarm, with its certificates where it has them
	RemoveNode Kind = "remove-node" // an entry whose host is gone, or has another ID, is removed
	UpdateNode Kind = "update-node" // labels and availability are put back
	Await      Kind = "await"       // workers that come back by themselves are waited for

	RotateJoinTokens Kind = "rotate-join-tokens" // those of the backup's time let nobody in any more
	RotateUnlockKey  Kind = "rotate-unlock-key"  // the unlock key is made anew and goes where it is declared to
	Check            Kind = "check"              // a command of the configuration says whether the swarm serves again

	// Of the cluster's shape. Init, Join, RemoveNode and UpdateNode are among them too,
	// with neither Step.Recovery nor Step.Backup set.
	Promote     Kind = "promote"      // a worker becomes a manager, and the leader sees it reachable
	Demote      Kind = "demote"       // a manager becomes a worker, and is no voter any more
	Leave       Kind = "leave"        // a worker's engine leaves the swarm, and its entry is down
	UpdateSwarm Kind = "update-swarm" // the swarm's spec gets the declared settings
	Rebalance   Kind = "rebalance"    // a service is updated with force, and converges
	TieService  Kind = "tie"          // a service gets a placement constraint for the node with its data, or loses it

	// Of the applications' data. Step.Data says which.
	Quiesce     Kind = "quiesce"      // commands are run, and services scaled to 0 and seen without a task
	ArchiveData Kind = "archive-data" // volumes and directories are read, encrypted and stored
	Resume      Kind = "resume"       // services get their scale back, and commands are run

	// RestoreVolume puts an application's data back; Quiesce and Resume of its services
	// have Step.DataRestore set, too.
	RestoreVolume Kind = "restore-volume"
	RestoreFiles  Kind = "restore-files" // single files go back into a volume or directory that stays in use
	LoadImage     Kind = "load-image"    // an image of a backup is loaded on the step's node and those with it
	Adapt         Kind = "adapt"         // services name the successors of lost nodes, and the images that were loaded
	MakeMounts    Kind = "make-mounts"   // directories and volumes that applications mount are made, without data
	// Of containers outside the swarm. Step.Containers says which.
	StopContainers    Kind = "stop-containers"    // they are stopped while their data are restored
	RestoreContainers Kind = "restore-containers" // they are made from a backup, and started if they ran
	// AwaitServices ends a recovery, or the restore of single services: the services that ran before are waited for.
	AwaitServices Kind = "await-services"

	// Of single objects of a backup, which come back into a swarm that lives.
	CreateObjects Kind = "create"         // networks, configs, secrets or services are made anew
	UpdateService Kind = "update-service" // a service becomes what it was

	// CopyAhead brings copies of a move's data to the new node, beside their places.
	CopyAhead Kind = "copy-ahead"

	// Of a cut-over. Each makes and runs the plans of its stages.
	CatchUp   Kind = "catch-up"   // the copy ahead is renewed, and the new side checked
	StopOld   Kind = "stop-old"   // the applications are stopped, and backed up
	StartNew  Kind = "start-new"  // they are restored on the new side, and waited for
	RetireOld Kind = "retire-old" // the old side loses its schedule, and its nodes leave a swarm that stays
	GoBack    Kind = "go-back"    // the new side is stopped, and the old one started

	// PruneBackups is on a repository, and on no node.
	PruneBackups Kind = "prune" // backups that no rule keeps are removed
	// CopyBackup is on a repository, and on no node.
	CopyBackup Kind = "copy" // a backup that is in another repository is stored there, too

	// Of schedules, on hosts; nothing of the swarm changes.
	PutSchedule  Kind = "schedule"   // a timer that makes a backup is put on a host, or what it needs is
	TakeSchedule Kind = "unschedule" // such a timer is taken away with all that it needs
	Authorize    Kind = "authorize"  // a schedule gets its ssh key, or a node accepts that key
	Revoke       Kind = "revoke"     // that key is removed from a node
)

// Purpose is what a step is for: the part of the planner that wrote it, and the part of
// apply that runs it.
type Purpose string

// The purposes. A step has exactly one.
const (
	ForBackup   Purpose = "backup"   // a backup of the swarm and of its applications' data
	ForRecovery Purpose = "recovery" // the swarm is brought back
	ForShape    Purpose = "shape"    // the cluster gets its declared shape, or has a node up again
	ForData     Purpose = "data"     // applications get their data back
	ForKeeping  Purpose = "keeping"  // backups are copied to a repository or removed from it
	ForSchedule Purpose = "schedule" // a timer on a host is put there or taken away
	ForObjects  Purpose = "objects"  // single objects of a backup come back into a swarm that lives
	ForMove     Purpose = "move"     // applications go to other nodes
)

// kindRow is what holds for every step of a kind, whatever the step is for.
type kindRow struct {
	// word says in one word or two what the step does. The node's name follows it.
	word string
	// purposes are those that a step of the kind can have.
	purposes []Purpose
	// writes: a step that names a repository needs its lock.
	writes bool
	// quorum: the step stops, starts, adds or takes a manager, or prepares what a recovery
	// does with all of them. Such steps run one after the other.
	quorum bool
	// throughSwarm: the swarm must answer.
	throughSwarm bool
	// unseen: every node stands afterwards as before, so no picture shows the step.
	unseen bool
	// replaces: in a recovery something is another one once the step has begun.
	replaces bool
	// commands says what a step on data does that runs commands and stops no service.
	commands string
	// starts: an engine that the step starts or unlocks takes part in the swarm again.
	starts bool
	// onData: for a backup, the step is on applications' data and not on a manager.
	onData bool
	// holds: a recovery stops the engine with the step, and keeps it from starting.
	holds bool
	// unreviewed: a schedule may run the step, though nobody has read the plan.
	unreviewed bool
	// judges: the step changes nothing, and finds out whether all before it has worked.
	judges bool
}

var (
	forBackup   = []Purpose{ForBackup}
	forRecovery = []Purpose{ForRecovery}
	forShape    = []Purpose{ForShape}
	forKeeping  = []Purpose{ForKeeping}
	forSchedule = []Purpose{ForSchedule}
	forMove     = []Purpose{ForMove}
	forAnyNode  = []Purpose{ForRecovery, ForShape}
	forAnyData  = []Purpose{ForBackup, ForData}
	forAnyStart = []Purpose{ForBackup, ForRecovery, ForShape}
)

// kinds has one row for each kind of step.
var kinds = map[Kind]kindRow{
	Stop:    {word: "stop", purposes: forBackup, writes: true, quorum: true, unreviewed: true},
	Archive: {word: "copy", purposes: forBackup, writes: true, unseen: true, unreviewed: true},
	Start:   {word: "start", purposes: forAnyStart, starts: true, quorum: true, unreviewed: true},
	Unlock:  {word: "unlock", purposes: forAnyStart, starts: true, quorum: true, unreviewed: true},
	Verify:  {word: "verify", purposes: forBackup, writes: true, unseen: true, unreviewed: true},
	CleanUp: {word: "clean up", purposes: forBackup, writes: true, unseen: true, unreviewed: true},

	Retain:     {word: "retain volumes on", purposes: forRecovery, quorum: true, unseen: true},
	Hold:       {word: "hold", purposes: forRecovery, holds: true, quorum: true},
	Save:       {word: "save", purposes: forRecovery, writes: true, quorum: true, unseen: true},
	Prepare:    {word: "prepare", purposes: forRecovery, quorum: true, unseen: true},
	Fence:      {word: "fence", purposes: forRecovery, holds: true, quorum: true, replaces: true},
	Restore:    {word: "restore", purposes: forRecovery, quorum: true, unseen: true, replaces: true},
	Init:       {word: "init", purposes: forAnyNode, quorum: true, replaces: true},
	Join:       {word: "join", purposes: forAnyNode, quorum: true, throughSwarm: true, replaces: true}, // a worker is no part of the quorum
	RemoveNode: {word: "remove", purposes: forAnyNode, throughSwarm: true},
	UpdateNode: {word: "update", purposes: forAnyNode, throughSwarm: true, unseen: true},
	Await:      {word: "await", purposes: forRecovery, throughSwarm: true},

	RotateJoinTokens: {word: "rotate join tokens by", purposes: forRecovery, throughSwarm: true, unseen: true},
	RotateUnlockKey:  {word: "rotate unlock key by", purposes: forRecovery, throughSwarm: true, unseen: true},
	Check:            {word: "check by", purposes: forRecovery, throughSwarm: true, unseen: true, judges: true},

	Promote:     {word: "promote", purposes: forShape, quorum: true},
	Demote:      {word: "demote", purposes: forShape, quorum: true},
	Leave:       {word: "take out", purposes: forShape, throughSwarm: true},
	UpdateSwarm: {word: "update the swarm's settings by", purposes: forShape, throughSwarm: true, unseen: true},
	TieService:  {word: "tie", purposes: forShape, throughSwarm: true, unseen: true},
	Rebalance:   {word: "spread", purposes: forShape, throughSwarm: true, unseen: true},

	Quiesce:           {onData: true, word: "quiesce", commands: "run its commands before", purposes: forAnyData, writes: true, throughSwarm: true, unseen: true, unreviewed: true},
	ArchiveData:       {onData: true, word: "read", purposes: forBackup, writes: true, unseen: true, unreviewed: true},
	Resume:            {onData: true, word: "resume", commands: "run its commands after", purposes: forAnyData, writes: true, throughSwarm: true, unseen: true, unreviewed: true},
	RestoreVolume:     {word: "restore data on", purposes: []Purpose{ForData}, unseen: true},
	RestoreFiles:      {word: "put files back on", purposes: []Purpose{ForData}, unseen: true},
	LoadImage:         {word: "load an image on", purposes: []Purpose{ForData}, unseen: true},
	Adapt:             {word: "adapt services by", purposes: []Purpose{ForData}, throughSwarm: true, unseen: true},
	MakeMounts:        {word: "make mounts on", purposes: []Purpose{ForData}, unseen: true},
	StopContainers:    {word: "stop containers on", purposes: []Purpose{ForData}, unseen: true},
	RestoreContainers: {word: "restore containers on", purposes: []Purpose{ForData}, unseen: true},
	AwaitServices:     {word: "await services by", purposes: []Purpose{ForRecovery, ForData, ForObjects, ForShape}, throughSwarm: true, unseen: true, judges: true},

	CreateObjects: {word: "create by", purposes: []Purpose{ForObjects}, throughSwarm: true, unseen: true},
	UpdateService: {word: "update a service by", purposes: []Purpose{ForObjects}, throughSwarm: true, unseen: true},

	CopyAhead: {word: "copy ahead to", purposes: []Purpose{ForData}, unseen: true},
	CatchUp:   {word: "catch up on", purposes: forMove, unseen: true},
	StopOld:   {word: "stop the applications on", purposes: forMove, unseen: true},
	StartNew:  {word: "start the applications on", purposes: forMove, unseen: true},
	RetireOld: {word: "retire", purposes: forMove, unseen: true},
	GoBack:    {word: "go back to", purposes: forMove, unseen: true},

	PruneBackups: {word: "prune", purposes: forKeeping, writes: true, unseen: true, unreviewed: true},
	CopyBackup:   {word: "copy to", purposes: forKeeping, writes: true, unseen: true, unreviewed: true},
	PutSchedule:  {word: "schedule", purposes: forSchedule, writes: true, unseen: true},
	TakeSchedule: {word: "unschedule", purposes: forSchedule, writes: true, unseen: true},
	Authorize:    {word: "authorize", purposes: forSchedule, writes: true, unseen: true},
	Revoke:       {word: "revoke", purposes: forSchedule, writes: true, unseen: true},
}

// Kinds are all kinds of steps, sorted by name.
func Kinds() []Kind { return slices.Sorted(maps.Keys(kinds)) }

// Word says in one word or two what a step of the kind does. The node's name follows it.
func (k Kind) Word() string { return kinds[k].word }

// Unseen reports whether every node stands after a step of the kind as before it.
func (k Kind) Unseen() bool { return kinds[k].unseen }

// StartsEngine reports whether a step of the kind lets an engine take part in the swarm again.
func (k Kind) StartsEngine() bool { return kinds[k].starts }

// HoldsEngine reports whether a recovery stops an engine by a step of the kind, and keeps it
// from starting.
func (k Kind) HoldsEngine() bool { return kinds[k].holds }

// OnData reports whether a step of the kind is on applications' data where it is for a backup.
func (k Kind) OnData() bool { return kinds[k].onData }

// Judges reports whether a step of the kind only finds out whether the steps before it have worked.
func (k Kind) Judges() bool { return kinds[k].judges }

// Purposes are those that a step of the kind can have.
func (k Kind) Purposes() []Purpose { return slices.Clone(kinds[k].purposes) }

// Purpose returns what the step is for. The plan file does not say it: it follows from the
// kind, and from what the step belongs to.
func (s Step) Purpose() Purpose {
	possible := kinds[s.Kind].purposes
	switch {
	case s.Kind == HoldClients || s.Kind == CheckRows:
		return ForDrill
	case s.RestoresData():
		return ForData
	case s.OfRecovery():
		return ForRecovery
	case s.Objects != nil && slices.Contains(possible, ForObjects):
		return ForObjects
	case len(possible) == 1:
		return possible[0]
	case s.Backup == "" && s.Run == "" && slices.Contains(possible, ForShape):
		return ForShape
	}
	return ForBackup
}

// OfRecovery reports whether the step belongs to the plan's recovery, whatever it is for: one that makes
// a backup at its end does.
func (s Step) OfRecovery() bool { return s.Recovery != "" }

// RestoresData reports whether the step is a part of putting applications' data back.
func (s Step) RestoresData() bool { return s.DataRestore != nil }

// RestoresSource reports whether the step brings a volume, a directory or an image back.
func (s Step) RestoresSource() bool { return s.Kind == RestoreVolume || s.Kind == LoadImage }

// Shapes reports whether the step is for the cluster's shape: it changes it, or has what
// is declared up again.
func (s Step) Shapes() bool { return s.Purpose() == ForShape }

// ChangesPlacement reports whether the step changes on which nodes services may run.
func (s Step) ChangesPlacement() bool {
	return s.Shapes() && !s.BringsBack() && s.Kind != UpdateSwarm && !s.Kind.Judges()
}

// Schedules reports whether the step is for a schedule on a host. It changes nothing of
// the swarm.
func (s Step) Schedules() bool { return s.Purpose() == ForSchedule }

// BringsObjects reports whether the step brings single objects of a backup back.
func (s Step) BringsObjects() bool { return s.Purpose() == ForObjects }

// OnRepository reports whether the step is on a repository, and on no node.
func (s Step) OnRepository() bool { return s.Purpose() == ForKeeping }

// GivesScaleBack reports whether the step gives services the scale that an interrupted run has taken.
func (s Step) GivesScaleBack() bool { return s.Kind == Resume && s.Data != nil && s.Backup == "" }

// BeginsBackup reports whether a new backup of the swarm begins on a host with the step.
func (s Step) BeginsBackup() bool {
	return s.Run == "" && (s.Kind == Stop || s.Kind == Archive && s.Live)
}

// Writes reports whether the step needs the lock of its repository: it stores or removes
// there, leads to that, or removes from a host what another run may be storing. What only
// reads a backup, or brings an engine back, does not.
func (s Step) Writes() bool { return s.Repository != "" && kinds[s.Kind].writes }

// MayRunUnreviewed reports whether a schedule may run the step, though nobody has read
// the plan: a declared backup needs it, of the swarm or of its applications' data.
func (s Step) MayRunUnreviewed() bool {
	return (s.Purpose() == ForBackup || s.Purpose() == ForKeeping) && s.Risk != Destructive && kinds[s.Kind].unreviewed
}

// touchesQuorum reports whether the step runs in turn with all others that touch the
// quorum. A worker that joins is no part of it.
func (s Step) touchesQuorum() bool {
	return kinds[s.Kind].quorum && (s.Kind != Join || s.Join == nil || s.Join.Role != state.RoleWorker)
}

// Destroys tells whether a step needs more than that nobody minds it: what it replaces
// or removes can be missed. Data that are put into a place count also where nothing is
// there now: something may be when the step runs.
func (s Step) Destroys() bool {
	return s.Risk == Destructive || s.Kind == RestoreVolume && s.DataRestore != nil && s.DataRestore.Replace
}

// Replaces tells whether something is another one once the step has begun, so that the
// only way is on: a recovery sets state aside, swaps a directory, makes the new cluster
// or lets a host join. What a recovery prepares, holds and saves before can be undone.
func (s Step) Replaces() bool {
	return s.Destroys() || s.OfRecovery() && kinds[s.Kind].replaces
}

// Replaced tells whether a run of the plan has begun to replace or destroy anything,
// going by the steps that its journal says were intended. Until then an approval, the
// plan's age and what has changed since count as for a plan of which nothing ran.
func (p *Plan) Replaced(intended []int) bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Replaces() && slices.Contains(intended, s.ID) })
}

// KeepsSwarm tells whether a run has begun to replace a swarm by a restore that was asked for, and has
// stopped managers at most: while the others are a quorum that swarm can be kept.
func (p *Plan) KeepsSwarm(intended []int) bool {
	return p.Recovery != nil && p.Recovery.Asked && p.Replaced(intended) && !slices.ContainsFunc(p.Steps, func(s Step) bool {
		return s.OfRecovery() && (s.Kind == Restore || s.Kind == Init) && slices.Contains(intended, s.ID)
	})
}

// Creates reports whether the plan makes a new swarm of empty hosts. It has no SwarmID then.
func (p *Plan) Creates() bool {
	return len(p.Steps) > 0 && p.Steps[0].Kind == Init && !p.Steps[0].OfRecovery()
}

// Opened tells whether a recovery or restore of data is the plan's own, and not one that
// was cut before and that the plan goes on with: its ID begins with when it was planned.
func (p *Plan) Opened(id string) bool {
	return strings.HasPrefix(id, p.PlannedAt.UTC().Format(state.IDTime))
}
