package document

import (
	"maps"
	"slices"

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

	// These kinds complete an undo that was stored while the application ran. Step.Undoes says which.
	CatchChanges Kind = "catch-changes" // the hosts copy what has changed since the undo's data was read
	StoreChanges Kind = "store-changes" // a backup with these changes takes the undo's place

	// These kinds occur only in a rolling reboot or Docker upgrade, whose steps all have Step.Maintenance set.
	Preflight        Kind = "preflight"         // the host and the configured commands are checked, and maintenance.prepare runs
	EnterMaintenance Kind = "enter-maintenance" // the state record gets what the node must have again afterwards
	Install          Kind = "install"           // the configured command installs a Docker version, and Docker restarts
	Reboot           Kind = "reboot"            // the host reboots, and answers with a new boot ID
	CheckMounts      Kind = "check-mounts"      // the node's mounts are back, and its standalone containers start
	LeaveMaintenance Kind = "leave-maintenance" // the state record shows the node as done

	// These kinds keep the WAL of a PostgreSQL database in a point_in_time block. Step.WAL says of which.
	CreateSlot Kind = "create-slot" // the server gets a replication slot, and its WAL is stored for the first time
	StoreWAL   Kind = "store-wal"   // the WAL that the server has written since the last time is stored
	DropSlot   Kind = "drop-slot"   // the server's replication slot is dropped
	PruneWAL   Kind = "prune-wal"   // the WAL that is older than keep is deleted from a repository

	// These kinds occur only in the plans of a copy.
	Seal         Kind = "seal"          // the host's packet filter holds its containers, and a test shows that
	DeleteFormer Kind = "delete-former" // the data that the copy's restores have set aside on the host is deleted

	// CopyAhead brings copies of a move's data to the new node, beside their places.
	CopyAhead Kind = "copy-ahead"

	// Of a cut-over. Each makes and runs the plans of its stages.
	CatchUp   Kind = "catch-up"   // the copy ahead is renewed, and the new side checked
	StopOld   Kind = "stop-old"   // the applications are stopped, and backed up
	StartNew  Kind = "start-new"  // they are restored on the new side, and waited for
	SetAside  Kind = "set-aside"  // the old copies of the moved data are renamed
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
	// ForMaintenance is the purpose of the steps that reboot nodes or upgrade Docker.
	ForMaintenance Purpose = "maintenance"
	// ForWAL is the purpose of the steps that make a PostgreSQL server keep its WAL, and that store it.
	ForWAL Purpose = "wal"
	// ForCopy is the purpose of the steps that seal the hosts of a copy, and delete their former data.
	ForCopy Purpose = "copy"
	// ForUndo is the purpose of the steps that add the last changes before a restore's stop to its undo.
	ForUndo Purpose = "undo"
)

// Effect is the change that a step makes to nodes, services or data. The forecast, the check for a stale plan and the
// run go by it.
type Effect int

// The effects. Each kind has exactly one.
const (
	NoEffect       Effect = iota + 1 // none of the others; the step's fields say what it does to services and containers
	EngineStops                      // for a backup or a maintenance, until a later step starts the engine
	EngineHeld                       // a recovery stops the engine, and keeps it from starting
	EngineStarts                     // an engine that is started or unlocked takes part in the swarm again
	SwarmMade                        // the host leads a new cluster
	NodeJoins                        // the host becomes a node, in the role of Step.Join
	NodeLeaves                       // the host is no node any more
	EntryRemoved                     // the swarm no longer lists the node
	NodeUpdated                      // the node gets labels or an availability
	RoleChanges                      // the node gets the kind's role
	ServiceForced                    // a service's tasks are replaced
	ServicesStop                     // the step's services are scaled to 0
	ServicesStart                    // the step's services get their scale back
	DataArrive                       // a volume, a directory or files are restored on the node
	ImageArrives                     // an image is loaded on the step's nodes
	ContainersStop                   // containers outside the swarm are stopped, and started later
)

// site is where a step of a kind acts.
type site int

const (
	onNode  site = iota // on the node's entry in the swarm, or as its purpose says
	onHost              // on the node's own host, which must answer
	onSwarm             // on the swarm or a service; the node only passes the request on
)

// letsBack is when a recovery's step on another node than the leader only lets that host back.
type letsBack int

const (
	never letsBack = iota
	always
	onceSwarmIsMade
)

// Standing is how a recovery's step leaves its host if it fails.
type Standing int

// The standings. The zero value says nothing.
const (
	AsBefore      Standing = iota + 1 // the step stops no engine
	OldStateStays                     // the engine may be stopped, and the old state is still on the host
)

// kindRow is what holds for every step of a kind, whatever the step is for.
type kindRow struct {
	// word says in one word or two what the step does. The node's name follows it.
	word string
	// purposes are those that a step of the kind can have.
	purposes []Purpose
	effect   Effect
	site     site
	// role is the one that the step gives its node.
	role     string
	letsBack letsBack
	ifFails  Standing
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
	// onData: for a backup, the step is on applications' data and not on a manager.
	onData bool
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
	forAnyStart = []Purpose{ForBackup, ForRecovery, ForShape, ForMaintenance}

	forMaintenance = []Purpose{ForMaintenance}
	forWAL         = []Purpose{ForWAL}
)

// kinds has one row for each kind of step.
var kinds = map[Kind]kindRow{
	Stop:    {word: "stop", effect: EngineStops, purposes: forBackup, writes: true, quorum: true, unreviewed: true},
	Archive: {word: "copy", effect: NoEffect, purposes: forBackup, writes: true, unseen: true, unreviewed: true},
	Start:   {word: "start", effect: EngineStarts, letsBack: onceSwarmIsMade, purposes: forAnyStart, quorum: true, unreviewed: true},
	Unlock:  {word: "unlock", effect: EngineStarts, purposes: forAnyStart, quorum: true, unreviewed: true},
	Verify:  {word: "verify", effect: NoEffect, purposes: forBackup, writes: true, unseen: true, unreviewed: true},
	CleanUp: {word: "clean up", effect: NoEffect, purposes: forBackup, writes: true, unseen: true, unreviewed: true},

	Retain:     {word: "retain volumes on", effect: NoEffect, purposes: forRecovery, quorum: true, unseen: true},
	Hold:       {word: "hold", effect: EngineHeld, ifFails: OldStateStays, purposes: forRecovery, quorum: true},
	Save:       {word: "save", effect: NoEffect, ifFails: OldStateStays, purposes: forRecovery, writes: true, quorum: true, unseen: true},
	Prepare:    {word: "prepare", effect: NoEffect, ifFails: AsBefore, purposes: forRecovery, quorum: true, unseen: true},
	Fence:      {word: "fence", effect: EngineHeld, ifFails: OldStateStays, letsBack: onceSwarmIsMade, purposes: forRecovery, quorum: true, replaces: true},
	Restore:    {word: "restore", effect: NoEffect, ifFails: OldStateStays, purposes: forRecovery, quorum: true, unseen: true, replaces: true},
	Init:       {word: "init", effect: SwarmMade, purposes: forAnyNode, quorum: true, replaces: true},
	Join:       {word: "join", effect: NodeJoins, site: onHost, letsBack: always, purposes: forAnyNode, quorum: true, throughSwarm: true, replaces: true}, // a worker is no part of the quorum
	RemoveNode: {word: "remove", effect: EntryRemoved, letsBack: always, purposes: forAnyNode, throughSwarm: true},
	UpdateNode: {word: "update", effect: NodeUpdated, letsBack: always, purposes: []Purpose{ForRecovery, ForShape, ForMaintenance}, throughSwarm: true, unseen: true},
	Await:      {word: "await", effect: NoEffect, purposes: forRecovery, throughSwarm: true},

	RotateJoinTokens: {word: "rotate join tokens by", effect: NoEffect, purposes: forRecovery, throughSwarm: true, unseen: true},
	RotateUnlockKey:  {word: "rotate unlock key by", effect: NoEffect, purposes: forRecovery, throughSwarm: true, unseen: true},
	Check:            {word: "check by", effect: NoEffect, purposes: []Purpose{ForRecovery, ForMaintenance}, throughSwarm: true, unseen: true, judges: true},

	Promote:     {word: "promote", effect: RoleChanges, role: state.RoleManager, purposes: forShape, quorum: true},
	Demote:      {word: "demote", effect: RoleChanges, role: state.RoleWorker, purposes: forShape, quorum: true},
	Leave:       {word: "take out", effect: NodeLeaves, site: onHost, purposes: forShape, throughSwarm: true},
	UpdateSwarm: {word: "update the swarm's settings by", effect: NoEffect, site: onSwarm, purposes: forShape, throughSwarm: true, unseen: true},
	TieService:  {word: "tie", effect: NoEffect, site: onSwarm, purposes: []Purpose{ForShape, ForMaintenance}, throughSwarm: true, unseen: true},
	Rebalance:   {word: "spread", effect: ServiceForced, site: onSwarm, purposes: forShape, throughSwarm: true, unseen: true},

	Quiesce:           {onData: true, word: "quiesce", effect: ServicesStop, commands: "run its commands before", purposes: forAnyData, writes: true, throughSwarm: true, unseen: true, unreviewed: true},
	ArchiveData:       {onData: true, word: "read", effect: NoEffect, purposes: forBackup, writes: true, unseen: true, unreviewed: true},
	Resume:            {onData: true, word: "resume", effect: ServicesStart, commands: "run its commands after", purposes: forAnyData, writes: true, throughSwarm: true, unseen: true, unreviewed: true},
	RestoreVolume:     {word: "restore data on", effect: DataArrive, site: onHost, purposes: []Purpose{ForData}, unseen: true},
	RestoreFiles:      {word: "put files back on", effect: DataArrive, site: onHost, purposes: []Purpose{ForData}, unseen: true},
	LoadImage:         {word: "load an image on", effect: ImageArrives, purposes: []Purpose{ForData}, unseen: true},
	Adapt:             {word: "adapt services by", effect: NoEffect, purposes: []Purpose{ForData}, throughSwarm: true, unseen: true},
	MakeMounts:        {word: "make mounts on", effect: NoEffect, site: onHost, purposes: []Purpose{ForData}, unseen: true},
	StopContainers:    {word: "stop containers on", effect: ContainersStop, purposes: []Purpose{ForData}, unseen: true},
	RestoreContainers: {word: "restore containers on", effect: NoEffect, purposes: []Purpose{ForData}, unseen: true},
	AwaitServices:     {word: "await services by", effect: NoEffect, purposes: []Purpose{ForRecovery, ForData, ForObjects, ForShape, ForMaintenance}, throughSwarm: true, unseen: true, judges: true},

	CatchChanges: {word: "catch the undo's last changes on", effect: NoEffect, site: onHost, purposes: []Purpose{ForUndo}, writes: true, unseen: true},
	StoreChanges: {word: "store the undo's last changes on", effect: NoEffect, site: onHost, purposes: []Purpose{ForUndo}, writes: true, unseen: true},

	CreateObjects: {word: "create by", effect: NoEffect, purposes: []Purpose{ForObjects}, throughSwarm: true, unseen: true},
	UpdateService: {word: "update a service by", effect: NoEffect, purposes: []Purpose{ForObjects}, throughSwarm: true, unseen: true},

	Preflight:        {word: "run the preflight check of", effect: NoEffect, site: onHost, purposes: forMaintenance, unseen: true},
	EnterMaintenance: {word: "begin the maintenance of", effect: NoEffect, site: onHost, purposes: forMaintenance, quorum: true, unseen: true},
	Install:          {word: "install Docker on", effect: EngineStops, site: onHost, purposes: forMaintenance, quorum: true},
	Reboot:           {word: "reboot", effect: EngineStops, site: onHost, purposes: forMaintenance, quorum: true},
	CheckMounts:      {word: "check the mounts of", effect: NoEffect, site: onHost, purposes: forMaintenance, unseen: true},
	LeaveMaintenance: {word: "end the maintenance of", effect: NoEffect, purposes: forMaintenance, quorum: true, unseen: true},

	CreateSlot: {word: "create a replication slot on", effect: NoEffect, site: onHost, purposes: forWAL, unseen: true, unreviewed: true},
	StoreWAL:   {word: "store the WAL on", effect: NoEffect, site: onHost, purposes: forWAL, unseen: true, unreviewed: true},
	DropSlot:   {word: "drop a replication slot on", effect: NoEffect, site: onHost, purposes: forWAL, unseen: true},
	PruneWAL:   {word: "prune the WAL in", effect: NoEffect, purposes: forKeeping, writes: true, unseen: true, unreviewed: true},

	Seal:         {word: "seal", effect: NoEffect, site: onHost, purposes: []Purpose{ForCopy}, unseen: true},
	DeleteFormer: {word: "delete former data on", effect: NoEffect, site: onHost, purposes: []Purpose{ForCopy}, unseen: true},

	CopyAhead: {word: "copy ahead to", effect: NoEffect, purposes: []Purpose{ForData}, unseen: true},
	CatchUp:   {word: "catch up on", effect: NoEffect, purposes: forMove, unseen: true},
	StopOld:   {word: "stop the applications on", effect: NoEffect, purposes: forMove, unseen: true},
	StartNew:  {word: "start the applications on", effect: NoEffect, purposes: forMove, unseen: true},
	SetAside:  {word: "set the old copies aside on", effect: NoEffect, purposes: forMove, unseen: true},
	RetireOld: {word: "retire", effect: NoEffect, purposes: forMove, unseen: true},
	GoBack:    {word: "go back to", effect: NoEffect, purposes: forMove, unseen: true},

	PruneBackups: {word: "prune", effect: NoEffect, purposes: forKeeping, writes: true, unseen: true, unreviewed: true},
	CopyBackup:   {word: "copy to", effect: NoEffect, purposes: forKeeping, writes: true, unseen: true, unreviewed: true},
	PutSchedule:  {word: "schedule", effect: NoEffect, purposes: forSchedule, writes: true, unseen: true},
	TakeSchedule: {word: "unschedule", effect: NoEffect, purposes: forSchedule, writes: true, unseen: true},
	Authorize:    {word: "authorize", effect: NoEffect, purposes: forSchedule, writes: true, unseen: true},
	Revoke:       {word: "revoke", effect: NoEffect, purposes: forSchedule, writes: true, unseen: true},
}

// Kinds are all kinds of steps, sorted by name.
func Kinds() []Kind { return slices.Sorted(maps.Keys(kinds)) }

// Word says in one word or two what a step of the kind does. The node's name follows it.
func (k Kind) Word() string { return kinds[k].word }

// Unseen reports whether every node stands after a step of the kind as before it.
func (k Kind) Unseen() bool { return kinds[k].unseen }

// Effect returns the change that a step of the kind makes.
func (k Kind) Effect() Effect { return kinds[k].effect }

// IsOnHost reports whether a step of the kind acts on its node's own host.
func (k Kind) IsOnHost() bool { return kinds[k].site == onHost }

// IsOnSwarm reports whether a step of the kind only goes through its node.
func (k Kind) IsOnSwarm() bool { return kinds[k].site == onSwarm }

// IfFails returns how a recovery's step of the kind leaves its host if it fails.
func (k Kind) IfFails() Standing { return kinds[k].ifFails }

// Role returns the role that the step gives its node, or "".
func (s Step) Role() string {
	if s.Kind.Effect() == NodeJoins && s.Join != nil {
		return s.Join.Role
	}
	return kinds[s.Kind].role
}

// StartsEngine reports whether a step of the kind lets an engine take part in the swarm again.
func (k Kind) StartsEngine() bool { return k.Effect() == EngineStarts }

// HoldsEngine reports whether a recovery stops an engine by a step of the kind, and keeps it
// from starting.
func (k Kind) HoldsEngine() bool { return k.Effect() == EngineHeld }

// OnData reports whether a step of the kind is on applications' data where it is for a backup.
func (k Kind) OnData() bool { return kinds[k].onData }

// Judges reports whether a step of the kind only finds out whether the steps before it have worked.
func (k Kind) Judges() bool { return kinds[k].judges }

// Purposes are those that a step of the kind can have.
func (k Kind) Purposes() []Purpose { return slices.Clone(kinds[k].purposes) }
