package binding

import (
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// Observation has the facts about one service's volume or directory. Times are by this machine's clock, unless a
// field says otherwise.
type Observation struct {
	At       time.Time
	IsVolume bool
	Service  Service
	// Nodes are the hosts that have a copy, a task or a restore of the data, and those that the binding names.
	Nodes    []Node
	Restores []Restore // the oldest first
	// Origin is nil unless the data have no binding yet.
	Origin *Origin
	// IsApproved reports that a person has approved RQ188 for the data.
	IsApproved bool
	// IsMoving reports that a move is open, and IsMoveReturning that it returns to the old hosts.
	IsMoving, IsMoveReturning bool
	// BackedUpAt is the time of the newest good copy of any host. It is only set if the service may be a new one.
	BackedUpAt time.Time
	// HasReportedLoss reports that the newest backup is suspect, or that a restore expects data that it could not check.
	// It is only set if the service may be a new one.
	HasReportedLoss bool
}

// Service is the service that uses the data.
type Service struct {
	IsRemoved bool
	// CreatedAt is by the swarm's clock, and DeployedAt is the same moment by this machine's.
	CreatedAt, DeployedAt time.Time
	// DefinedAt is the later of its creation and the swarm's last recovery. Both replace its constraints.
	DefinedAt time.Time
	IsGlobal  bool
	// IsResting reports that the swarm is not about to start a task: it has 0 replicas, or is between two runs.
	IsResting bool
	// HasPlacedTask reports that any of its tasks has a node.
	HasPlacedTask bool
	// RunningReplicas is the number of its tasks if all of them run, and otherwise 0.
	RunningReplicas int
	// HasAllReplicas reports that it has as many tasks as it should.
	HasAllReplicas bool
}

// Node is what is known of the data on one host.
type Node struct {
	Host state.HomeHost
	// IsDeclared reports that the host has a node block. IsGone reports that it has none, and is no working node.
	IsDeclared, IsGone bool
	// IsAssigned reports that the host has a task that mounts the data, and IsRunning that the task runs.
	IsAssigned, IsRunning bool
	// HasRunningContainer is also true while a task is being stopped.
	HasRunningContainer bool
	// IsMember reports that the swarm lists the host, and IsAllowed that it fulfils the service's constraints.
	IsMember, IsAllowed bool
	// IsSentBackFrom reports that state.SentBackLabel names the host.
	IsSentBackFrom bool

	// IsAbsent reports that the directory is seen not to exist, and HasNoCopy that it is absent, empty or on a share.
	IsAbsent, HasNoCopy bool
	// HasOwnFiles reports that it is seen to have files on the host's own disks.
	HasOwnFiles bool
	// IsOnOwnDisk reports that a missing directory would be created on the host's own disks.
	IsOnOwnDisk bool
	// Directory is nil if none was observed. IsUnanswered reports that the host was asked for it in vain.
	Directory    *state.LocalDirectory
	IsUnanswered bool
	// BornAt is the directory's birth time, and ChangedAt its last write. They are zero if they are not known.
	BornAt, ChangedAt time.Time

	// HasRun reports that a container, which may have stopped, shows that the service has run there with the data.
	HasRun bool
	// LastStartedAt is when the newest such container was created. It is the present time if that is not known.
	LastStartedAt time.Time
	// IsUsedByOthers reports that the copy is another service's home, or that another container runs on it.
	IsUsedByOthers bool
	// MayBeUsedByOthers reports that another service, or a stopped container of anything else, mounts the same name, or
	// that something uses a directory inside the copy. Both are only set for a copy that is new or has changed.
	MayBeUsedByOthers bool

	// Comparison is empty unless the host has a task or a home, and not the recorded directory.
	Comparison
}

// Comparison relates a host's directory to the backups and to the home.
type Comparison struct {
	// HasFiles tells whether it has most of the files that were backed up before it was created.
	HasFiles state.Presence
	// IsBackedUp reports that the host's newest good copy has its files, and BackedUpAt is the time of that copy.
	IsBackedUp bool
	BackedUpAt time.Time
	// AreBackupsUnlisted reports that the only backups may be in a repository that can't be listed.
	AreBackupsUnlisted bool
	// WasUnsaved reports that the data are to be backed up, and that no backup had a file of them when it was created.
	WasUnsaved bool
	// HasFilesOfHome reports that it is on a share, and has most of the backed-up files of a home on a local disk.
	HasFilesOfHome bool
	// MayBeCurrent reports that somebody may have copied it from the home after the last write there.
	MayBeCurrent bool
	// IsHomeUnused reports that all homes are empty, and that no backup shows that they ever had files.
	IsHomeUnused bool
}

// Restore is a finished restore of the data on one host.
type Restore struct {
	ID   string
	Host state.HomeHost
	// Directory is the one that it has filled. It is zero if the host has not recorded that.
	Directory state.DirectoryIdentity
	// IsOfHome reports that it has brought the home's copy, and not one that a backup names by its node.
	IsOfHome bool
	// Replaces are the names of the nodes whose copy it has brought, or whose successor the host is.
	Replaces []string
	// IsUnfinished reports that the same restore or an earlier one is still to bring the data to another host.
	IsUnfinished bool
	// IsBeforeRecovery reports that the swarm was recovered after it.
	IsBeforeRecovery bool
}

// Origin is where the backups, a pending check or the tasks show some data to be, before they have a binding.
type Origin struct {
	Copies []Copy // have a Directory if it is a share
	// Since is in the form of a restore's ID. The copies take the restores up to it into account.
	Since string
	// RecoveredAsOf is the time of the last backup before a recovery that has yet to check the service, or zero. The
	// service may have written to another copy between that backup and the loss of the swarm.
	RecoveredAsOf time.Time
}

// node returns the facts about a host. Nothing is known of one that the observation lacks.
func (o Observation) node(host state.HomeHost) Node {
	n := lists.Find(o.Nodes, func(n Node) bool { return n.Host == host })
	n.Host = host
	return n
}

// identity returns that of the host's directory, which is zero if it is not known.
func (n Node) identity() state.DirectoryIdentity {
	if n.Directory == nil {
		return state.DirectoryIdentity{}
	}
	return n.Directory.Identity
}

func (n Node) isOnShare() bool { return n.identity().Share != "" }

func isAssigned(n Node) bool { return n.IsAssigned }
func isRunning(n Node) bool  { return n.IsRunning }
