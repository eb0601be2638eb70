package document

import (
	"cmp"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// FormatVersion is the version of the plan document. A reader refuses a higher
// one.
const FormatVersion = 1

// Plan is what will be done, in which order and why. It is data: it has no
// pointer into the observed state and nothing secret, and its bytes are the
// same for the same input.
type Plan struct {
	FormatVersion int               `json:"format_version"`
	ToolVersion   string            `json:"tool_version"`
	Cluster       string            `json:"cluster"` // the cluster block's label
	SwarmID       string            `json:"swarm_id,omitempty"`
	Epoch         string            `json:"epoch,omitempty"`
	ConfigSHA256  string            `json:"config_sha256"`
	PlannedAt     time.Time         `json:"planned_at"`
	Condition     cluster.Condition `json:"condition"`
	// Targets are what a partial plan is about, sorted: names of nodes, and
	// "backup." with the name of one; empty where the plan is about all of it.
	Targets []string `json:"targets,omitempty"`
	// Asked are the flags that asked for single objects of a backup, such as -only=stack.shop. Whoever
	// types the same again goes on with a run that was cut.
	Asked []string `json:"asked,omitempty"`
	// Request is absent in the plans of earlier releases.
	Request *Request `json:"request,omitempty"`
	// RemovedServices are the services of a working swarm that the restored swarm is not known to have.
	RemovedServices []string `json:"removed_services,omitempty"`
	// Variables are the flags -var and -var-file of requeen plan, in their order. apply needs them, too.
	Variables []Variable `json:"variables,omitempty"`
	// Applications are the services and containers that the plan changes, the worst outcome first. A plan that changes
	// nodes also lists those that were in trouble before.
	Applications []Forecast `json:"applications,omitempty"`
	// Troubles are the services and containers that are not as they should be when the plan is made, the gravest first.
	Troubles []Trouble `json:"troubles,omitempty"`
	// UncertainWorkloads are the services and containers that may or may not pass the check after the steps, sorted.
	UncertainWorkloads []string `json:"uncertain_workloads,omitempty"`
	// GivenUp names the data, such as volume.NAME, without which the plan lets services run on purpose.
	GivenUp []string `json:"given_up,omitempty"`
	// Untouched counts the other services, in a plan that changes nodes.
	Untouched int             `json:"untouched,omitempty"`
	Steps     []Step          `json:"steps"`
	Unmet     []cluster.Unmet `json:"unmet"`
	// Away are declared nodes that can't be looked at or take no part in the swarm, sorted,
	// of a plan that has nothing to do: it does not say that all is there.
	Away    []string `json:"away,omitempty"`
	Hazards []Hazard `json:"hazards"`
	// Protection lists how the configuration changes what protects the cluster, less protection first.
	Protection []ProtectionChange `json:"protection,omitempty"`
	// IfLost are the losses of nodes, zones and all hosts that the plan makes worse or better, as they are afterwards.
	IfLost []Loss `json:"if_lost,omitempty"`
	// Unprotected is what applications use and no backup block takes.
	Unprotected []UnprotectedSource `json:"unprotected,omitempty"`
	// NotChecked are the nodes of which it is not known what applications keep there.
	NotChecked []string `json:"not_checked,omitempty"`
	// BackupGaps are the data that the plan's backups should hold, and that no step can read. The apply fails for them.
	BackupGaps []string `json:"backup_gaps,omitempty"`
	// Services say of each service of a restored swarm whether it will be able to run, sorted by name.
	Services []ServiceForecast `json:"services,omitempty"`
	// Images say how restored services get the images that they ran.
	Images []ServiceImage `json:"images,omitempty"`
	// Comparisons are made after the run, also if there are no steps.
	Comparisons []Comparison `json:"comparisons,omitempty"`
	// FirstBackups are the backup blocks whose first backup of the new cluster, or with the new hosts, follows once its services
	// run. requeen apply plans it then, since only then can it find their data.
	FirstBackups []string `json:"first_backups,omitempty"`
	// RestoreBackups follow a rollback or a restore of older data, so that a recovery uses the restored state.
	RestoreBackups []FollowingBackup `json:"restore_backups,omitempty"`
	// BackupRequested reports that -backup has asked for the backups after the steps, so their failure fails the run.
	BackupRequested bool `json:"backup_requested,omitempty"`
	// BackupStops are the services that the backups after the steps scale to 0 while they read their data.
	BackupStops []string `json:"backup_stops,omitempty"`
	// LaterSchedules are the schedules that the same apply installs after the steps and the first backups.
	LaterSchedules []LaterSchedule `json:"later_schedules,omitempty"`
	// AsOf is the value of -as-of with which the steps read the repositories. Backups and schedules follow without it.
	AsOf string `json:"as_of,omitempty"`
	// Stores are the replicated stores of which members get the data of a backup.
	Stores []StoreReturn `json:"stores,omitempty"`
	// Rollback is set where the plan takes applications back to a backup.
	Rollback *Rollback `json:"rollback,omitempty"`
	// Undo is set if a backup of what the plan replaces can undo its restore or rollback.
	Undo *Undo `json:"undo,omitempty"`
	// Finishes is set if the plan only ends a restore whose data an interrupted run has put in place.
	Finishes *InterruptedRestore `json:"finishes,omitempty"`
	// Dependencies has, for each restored application, the others whose restored data it depends on. They fail together.
	Dependencies map[string][]string `json:"dependencies,omitempty"`
	// Move is set where the plan is for a move to other nodes.
	Move *Move `json:"move,omitempty"`
	// Recovery is what the steps with its ID bring back; nil in a plan of backups.
	Recovery *Recovery `json:"recovery,omitempty"`
	// Expires is when a plan without a recovery that replaces data may not be begun any
	// more; zero where it replaces none, and where the recovery says it. See BegunUntil.
	Expires time.Time `json:"expires,omitzero"`
	// UndecidedUntil is when the loss of the quorum may be judged; zero where
	// nothing has to be waited for.
	UndecidedUntil time.Time   `json:"undecided_until,omitzero"`
	Fingerprint    Fingerprint `json:"fingerprint"`
	// Opens is the backup that has to be opened before more can be planned; nil where none has.
	Opens *BackupAt `json:"-"`
	// UntestedKeys names the buckets in which this machine's credentials are to be tested, because a schedule gets them.
	UntestedKeys []string `json:"-"`
	// OwnedQueries have to be answered before paths inside shared directories can be restored.
	OwnedQueries []state.OwnedQuery `json:"-"`
	// Picture is for the eyes only; nil in plans of before there was one.
	Picture *Picture `json:"picture,omitempty"`
	Summary string   `json:"summary"` // one line
}

// Variable is one -var or, if File is set, one -var-file.
type Variable struct {
	File     string `json:"file,omitempty"`      // as it was typed
	Name     string `json:"name,omitempty"`      // of the variable
	Value    string `json:"value,omitempty"`     // as it was typed
	IsSecret bool   `json:"is_secret,omitempty"` // its value is left out
}

// Risk is what a step may cost.
type Risk string

// The risks.
const (
	Safe        Risk = "safe"
	Interrupts  Risk = "interrupts" // less control plane for a while
	Deletes     Risk = "deletes"    // backups, or a copy's former data, are gone for good; the configuration says so, and nobody is asked
	Destructive Risk = "destructive"
)

// Margin is the quorum as the plan's own simulation has it after a step.
type Margin struct {
	Managers int `json:"managers"` // voters
	Up       int `json:"up"`       // reachable after the step
	Quorum   int `json:"quorum"`   // needed
	Spare    int `json:"spare"`    // how many more may fail: Up - Quorum
}

// Step is one effect on one node.
type Step struct {
	ID         int    `json:"id"` // 1, 2, 3 … in the order of running
	Kind       Kind   `json:"kind"`
	Node       string `json:"node"`              // the node's name in the configuration; see Host
	NodeID     string `json:"node_id,omitempty"` // the swarm's ID of it
	Backup     string `json:"backup,omitempty"`  // the backup block's label
	Repository string `json:"repository,omitempty"`
	// Run is the ID of an earlier run on the host that the step finishes or
	// removes; empty where the step belongs to this plan's own run.
	Run string `json:"run,omitempty"`
	// Recovery is the ID of the plan's recovery that the step belongs to.
	Recovery string `json:"recovery,omitempty"`
	// With are the nodes on which the same is done side by side: managers that
	// are a quorum only together.
	With []string `json:"with,omitempty"`
	// SetAside has, by node, the path of a damaged database of the engine that a start step renames first.
	SetAside map[string]string `json:"set_aside,omitempty"`
	// Join tells of a join step how the host joins.
	Join *JoinAs `json:"join,omitempty"`
	// Entry is the swarm's ID of the entry that a step removes or changes, where
	// that is not the node's own.
	Entry string `json:"entry,omitempty"`
	// Host is that entry's hostname, of a step on an entry that no node block
	// declares: Node is empty then.
	Host string `json:"host,omitempty"`
	// KeyTo tells of a rotation, and of auto-lock that is turned on, where the new
	// unlock key goes.
	KeyTo *KeyTo `json:"key_to,omitempty"`
	// Change tells of an update-node step what the node's entry is to have.
	Change *NodeChange `json:"change,omitempty"`
	// Settings tell of an update-swarm step what the swarm is to have.
	Settings *SwarmChange `json:"settings,omitempty"`
	// OldNode has the availability and labels from before Change, for the diff. It is absent for a node that joins.
	OldNode *NodeChange `json:"old_node,omitempty"`
	// OldSettings has the values from before Settings, for the diff.
	OldSettings *SwarmChange `json:"old_settings,omitempty"`
	// Notice repeats the side effects and risks in Reason that no other field has. It is shown without -verbose.
	Notice string `json:"notice,omitempty"`
	// Prune tells of a prune step which backups it removes, and why.
	Prune *Prune `json:"prune,omitempty"`
	// Copy tells of a copy step which backup it copies, and from where.
	Copy *Copying `json:"copy,omitempty"`
	// Schedule tells of a schedule or unschedule step what is put there or taken away.
	Schedule *Schedule `json:"schedule,omitempty"`
	// Data tells of a step on the applications' data what it is about.
	Data *DataWork `json:"data,omitempty"`
	// DataRestore tells of a step that puts the applications' data back, or keeps
	// their services away meanwhile, what it is about.
	DataRestore *DataRestore `json:"data_restore,omitempty"`
	// Origin says of a step that restores a source where that source is from. No run reads it.
	Origin *Origin `json:"origin,omitempty"`
	// Containers are those outside the swarm that a stop-containers or restore-containers step is about.
	Containers []ContainerWork `json:"containers,omitempty"`
	// StoredContainers are those whose definitions a verify step adds to its backup.
	StoredContainers []state.BackupContainer `json:"stored_containers,omitempty"`
	// Excluded are the bind mounts that a verify step notes in its backup, or that a make-mounts step makes.
	Excluded []state.ExcludedPath `json:"excluded,omitempty"`
	// Homeless are the databases that a verify step notes in its backup, because their files lie in no source.
	Homeless []state.Database `json:"homeless,omitempty"`
	// TaskImages are the images behind the tags of services, which a verify step notes in its backup.
	TaskImages []state.TaskImage `json:"task_images,omitempty"`
	// UnstoredImages are the images for which a verify step asks the registries, and notes the answers in its backup.
	UnstoredImages []state.UnstoredImage `json:"unstored_images,omitempty"`
	// Only are the applications whose data the backup of a verify step holds, where those are not all.
	Only []string `json:"only,omitempty"`
	// Quick reports that this backup is made out of turn, and counts for nothing in its block.
	Quick bool `json:"quick,omitempty"`
	// AfterRestore is set if the backup is made only because a restore has ended.
	AfterRestore *state.AfterRestore `json:"after_restore,omitempty"`
	// Undoes is set for the steps of the backup that undoes a restore, to the ID of that restore.
	Undoes string `json:"undoes,omitempty"`
	// Completes is the ID of the backup whose last changes a store-changes step stores, if an earlier run has made it.
	Completes string `json:"completes,omitempty"`
	// SharedVolume is the source whose volume a make-mounts step makes, without its data.
	SharedVolume string `json:"shared_volume,omitempty"`
	// Adapt says of an adapt step what it changes.
	Adapt *Adaptation `json:"adapt,omitempty"`
	// Ahead says of a copy-ahead step what it copies.
	Ahead *AheadWork `json:"ahead,omitempty"`
	// Await says of an await-services step what it waits for.
	Await *ServiceWait `json:"await,omitempty"`
	// Objects tells of a create or update-service step what it brings back.
	Objects *ObjectsBack `json:"objects,omitempty"`
	// Service is the name of the service that a rebalance step updates.
	Service string `json:"service,omitempty"`
	// Tie says of a tie step which service it ties to which node.
	Tie *Tie `json:"tie,omitempty"`
	// Maintenance is set for every step of a rolling reboot or Docker upgrade.
	Maintenance *MaintenanceWork `json:"maintenance,omitempty"`
	// WAL is set for the steps that keep a PostgreSQL database's WAL.
	WAL *WALWork `json:"wal,omitempty"`
	// Allowed are the destinations that a seal step lets the containers reach. "*" removes the seal.
	Allowed []string `json:"allowed,omitempty"`
	// Former is what a delete-former step deletes.
	Former FormerData `json:"former,omitzero"`
	// Command is what a check or install step runs, as it was reviewed with the plan.
	Command string `json:"command,omitempty"`
	// Live tells of an archive step, and of the verify step after it, that the engine runs on
	// while its state is copied.
	Live bool `json:"live,omitempty"`
	// Drill tells of a verify step on whose host the backup is booted before it is stored.
	Drill string `json:"drill,omitempty"`
	// DrillCommands judge the backup's data there, once that is unpacked.
	DrillCommands []DataCommand `json:"drill_commands,omitempty"`

	Reason string `json:"reason"`
	Risk   Risk   `json:"risk"`
	Margin Margin `json:"margin"`
	// TimeoutSeconds bounds the step, its wait included. Of data that are stored, copied or
	// restored, and of a backup that is prepared, it is the time in which nothing moves: how long
	// all of it takes is for its size to say.
	TimeoutSeconds int `json:"timeout_seconds"`
}

// Where is what a step is on, to call it by: the node's name in the configuration,
// else the hostname of the entry, else its ID; of a prune or copy step the repository's name.
func (s Step) Where() string {
	if s.OnRepository() {
		return s.Repository
	}
	return cmp.Or(s.Node, cmp.Or(s.Host, s.Entry))
}

// Timeout is TimeoutSeconds as a duration.
func (s Step) Timeout() time.Duration { return time.Duration(s.TimeoutSeconds) * time.Second }

// Hazard is something to know before approving: an RQ code with what it means
// here.
type Hazard struct {
	Code   string `json:"code"`
	Step   int    `json:"step,omitempty"` // the step's ID, 0 when it is about the whole plan
	Node   string `json:"node,omitempty"`
	Text   string `json:"text"`
	Remedy string `json:"remedy"`
	Task   Task   `json:"task,omitzero"` // set if the hazard leaves work for after the run
}

// NodeChange is what a node's entry in the swarm's list is to have; what is nil or
// empty stays as it is.
type NodeChange struct {
	Availability string `json:"availability,omitempty"` // active, pause, drain
	// Labels are all that it is to have: empty and not nil takes every one away.
	Labels map[string]string `json:"labels,omitzero"`
}

// SwarmChange is what the swarm's spec is to have; nil stays as it is.
type SwarmChange = state.SwarmChange

// BringsBack tells whether a step lets a node that the swarm lists take part in it again.
// It takes nothing from a quorum, so that it waits for no repository's lock.
func (s Step) BringsBack() bool { return s.Purpose() == ForShape && s.Kind.StartsEngine() }

// Expiry is for how long a plan that destroys may be begun (safety rule 21).
const Expiry = time.Hour

// BegunUntil is until when the plan may be begun; zero where that is not bounded, since
// it destroys nothing.
func (p *Plan) BegunUntil() time.Time {
	if p.Recovery != nil && !p.Recovery.Expires.IsZero() {
		return p.Recovery.Expires
	}
	return p.Expires
}
