package binding

import (
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// Observation holds the observed facts about one service's volume or directory. Times are by this machine's clock,
// unless a field's comment names another.
type Observation struct {
	At       time.Time
	IsVolume bool
	Service  ServiceFacts
	// Nodes are the hosts that have a copy, a task or a restore of the data, and those that the binding names.
	Nodes    []Node
	Restores []Restore // the oldest first
	// Origin is the place of data that has no binding yet. It is nil otherwise.
	Origin *InitialLocation
	// IsUsedCopyApproved reports that an operator has approved RQ188, and so accepted the copy that the service uses.
	IsUsedCopyApproved bool
	// IsMoving reports that a move to other nodes is in progress, and IsMoveRollingBack that it is being rolled back.
	IsMoving, IsMoveRollingBack bool
	// LastGoodBackupAt is the time of the newest good backup of the data, from any host. It is set only if the service may
	// have been created again.
	LastGoodBackupAt time.Time
	// HasReportedLoss reports that the newest backup is suspect, or that a restore expects data that it could not
	// check. It is set only if the service may have been created again.
	HasReportedLoss bool
}

// ServiceFacts holds the observed facts about the service that uses the data.
type ServiceFacts struct {
	IsRemoved bool
	// CreatedAtBySwarmClock is the service's creation time by the swarm's clock, and CreatedAtByLocalClock is the same
	// moment by this machine's.
	CreatedAtBySwarmClock, CreatedAtByLocalClock time.Time
	// CreatedOrRecoveredAt is the later of the service's creation and the swarm's last recovery. Both replace its constraints.
	CreatedOrRecoveredAt time.Time
	IsGlobal             bool
	// ExpectsNoTask reports that the swarm is not about to start a task: the service has 0 replicas, or is between two
	// runs.
	ExpectsNoTask bool
	// HasPlacedTask reports that a task of the service is assigned to a node.
	HasPlacedTask bool
	// TaskCountIfAllRunning is the number of the service's tasks if all of them run, and otherwise 0.
	TaskCountIfAllRunning int
	// HasAllReplicas reports that the service has as many tasks as replicas.
	HasAllReplicas bool
}

// Node holds the observed facts about a service's volume or directory on one host.
type Node struct {
	Host state.HomeHost
	// IsDeclared reports that the host has a node block. IsUndeclaredAndDown reports that it has none, and is not a
	// working node of the swarm.
	IsDeclared, IsUndeclaredAndDown bool
	// HasAssignedTask reports that the host has a task that mounts the data, and HasRunningTask that the task runs.
	HasAssignedTask, HasRunningTask bool
	// HasRunningContainer reports that a container of the service runs on the data. It is also true while a task is
	// being stopped.
	HasRunningContainer bool
	// IsSwarmMember reports that the swarm lists the host, and MeetsConstraints that it fulfils the service's constraints.
	IsSwarmMember, MeetsConstraints bool
	// MayGetNextTask is MeetsConstraints, unless requeen has tied the service to another node.
	MayGetNextTask bool
	// IsNamedBySentBackLabel reports that the service's state.ReturnedToDataNodeLabel names the host: an operator has
	// moved the service from this host back to its home.
	IsNamedBySentBackLabel bool

	// IsDirectoryAbsent reports that the directory is seen not to exist, and IsSeenWithoutFiles that it is absent, empty or on a
	// share.
	IsDirectoryAbsent, IsAbsentEmptyOrShared bool
	// HasLocalFiles reports that the directory is seen to have files on the host's own disks.
	HasLocalFiles bool
	// WouldCreateOnLocalDisk reports that a missing directory would be created on the host's own disks.
	WouldCreateOnLocalDisk bool
	// Directory is nil if none was observed. IsDirectoryUnanswered reports that the host was asked about the directory
	// and gave no answer.
	Directory             *state.LocalDirectory
	IsDirectoryUnanswered bool
	// DirectoryCreatedAt is the directory's birth time, and LastWriteAt its last write. They are zero if they are not known.
	DirectoryCreatedAt, LastWriteAt time.Time

	// HasServiceUsedCopy reports that a running or stopped container shows that the service has used the data on this host.
	HasServiceUsedCopy bool
	// NewestContainerCreatedAt is when the service's newest container on this copy was created. It is the time of the observation
	// if that is not known.
	NewestContainerCreatedAt time.Time
	// IsUsedByOthers reports that the copy is another service's home, or that another container runs on it.
	IsUsedByOthers bool
	// MayBeUsedByOthers reports that another service, or a stopped container of anything else, mounts the same name, or
	// that something uses a directory inside the copy. Like IsUsedByOthers, it is set only for a copy that is new or
	// has changed.
	MayBeUsedByOthers bool

	// Comparison is set only if the host has a task or is a home, and its directory is not the recorded one, or if a
	// new restore has filled the directory.
	Comparison
	// Database is set only for a home whose files were listed.
	Database DatabaseComparison
}

// DatabaseComparison is the result of looking for the backed-up database in a directory.
type DatabaseComparison struct {
	// Presence is Present if the directory has that database, or if the backup has none.
	Presence   state.Presence
	BackedUpAt time.Time
	// MayBeRestored reports that a restore could have left the directory as it is: some backup has the database that is
	// there now, or a dump for it.
	MayBeRestored bool
}

// Comparison is the result of comparing a host's directory with the backups and with the home's directory.
type Comparison struct {
	// BackedUpFiles reports whether the directory has most of the files that were backed up before it was created.
	BackedUpFiles state.Presence
	// MatchesLastGoodBackup reports that the directory has the files of the host's newest good backup, and BackedUpAt is the time
	// of that backup.
	MatchesLastGoodBackup bool
	BackedUpAt            time.Time
	// AreBackupsUnlisted reports that the only backups may be in a repository that can't be listed.
	AreBackupsUnlisted bool
	// HadNoBackedUpFiles reports that the data should be backed up, but no backup had any of its files when the
	// directory was created.
	HadNoBackedUpFiles bool
	// IsShareWithHomeFiles reports that the directory is on a share, and has most of the backed-up files of a home on a local
	// disk.
	IsShareWithHomeFiles bool
	// MayBeCopiedFromHome reports that somebody may have copied the directory from the home after the last write to the
	// home.
	MayBeCopiedFromHome bool
	// HaveHomesNeverHadFiles reports that all homes are empty, and that no backup shows that they ever had files.
	HaveHomesNeverHadFiles bool
}

// Restore is a finished restore of the data on one host.
type Restore struct {
	ID   string
	Host state.HomeHost
	// Directory identifies the directory that the restore has filled. It is zero if the host has not recorded that.
	Directory state.DirectoryIdentity
	// IsOfHomeCopy reports that the restored source is the home's copy, and not a copy whose name in the backup includes a
	// node.
	IsOfHomeCopy bool
	// ReplacedNodes are the names of the nodes whose copy was restored, or that the host has replaced.
	ReplacedNodes []string
	// IsPendingOnOtherHost reports that this restore or an earlier one has yet to bring the data to another host.
	IsPendingOnOtherHost bool
	// IsBeforeRecovery reports that the swarm was recovered after the restore.
	IsBeforeRecovery bool
}

// InitialLocation is the location of data that has no binding yet, according to the backups, a pending check or the tasks.
type InitialLocation struct {
	Copies []Copy // Directory is set only for a network share
	// LastRestoreID has the form of a restore's ID. Copies already reflects the restores up to that ID.
	LastRestoreID string
	// LastBackupBeforeRecovery is the time of the last backup before a recovery that has yet to check the service, or
	// zero. The service may have written to another copy between that backup and the loss of the swarm.
	LastBackupBeforeRecovery time.Time
}

// node returns the facts about a host. Only Host is set if the observation does not include the host.
func (o Observation) node(host state.HomeHost) Node {
	n := lists.Find(o.Nodes, func(n Node) bool { return n.Host == host })
	n.Host = host
	return n
}

// directoryIdentity returns the identity of the host's directory, or the zero value if it is not known.
func (n Node) directoryIdentity() state.DirectoryIdentity {
	if n.Directory == nil {
		return state.DirectoryIdentity{}
	}
	return n.Directory.Identity
}

func (n Node) isOnShare() bool { return n.directoryIdentity().Share != "" }

func hasAssignedTask(n Node) bool { return n.HasAssignedTask }
func hasRunningTask(n Node) bool  { return n.HasRunningTask }
