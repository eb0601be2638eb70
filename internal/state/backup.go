package state

import (
	"fmt"
	"strings"
	"time"
)

// Repository is what was found in a declared repository.
type Repository struct {
	Name    string   `json:"name"`
	URL     string   `json:"url"`    // without credentials
	Looked  Presence `json:"looked"` // Absent: it could not be opened or listed
	Problem *Problem `json:"problem,omitempty"`
	Backups []Backup `json:"backups"` // of this cluster's label, newest first
	Lock    *Lock    `json:"lock,omitempty"`
	// IsReadOnly is set in the observation of a copy. The backups are then those of its original, and Lock is nil.
	IsReadOnly bool `json:"read_only,omitempty"`
	// FirstUse is set while nothing was ever stored in a file:// repository.
	FirstUse *FirstUse `json:"first_use,omitempty"`
	// Share identifies the network share that holds a file:// repository, as LocalPath.Server does. It is only observed
	// together with the hosts' data, and if requeen runs on a node.
	Share string `json:"share,omitempty"`
	// NoConditionalWrites tells that the storage can't hold the lock, as far as that was
	// found out.
	NoConditionalWrites bool `json:"no_conditional_writes,omitempty"`
	// Room is that of its file system. It is absent for a bucket, and where an SFTP server does not report it.
	Room *Room `json:"room,omitempty"`
	// WAL lists the stored WAL of all databases, oldest stream first. It is only read if a point_in_time block uses the
	// repository.
	WAL []WALStream `json:"wal,omitempty"`
	// WALProblem is why the stored WAL could not be listed.
	WALProblem *Problem `json:"wal_problem,omitempty"`
	// Restores are its notes on restores.
	Restores []RestoreNote `json:"restores,omitempty"`
	// IdentityOnlyOn names the nodes that have its identity, if no other machine is known to have it.
	IdentityOnlyOn []string `json:"identity_only_on,omitempty"`
	// KeyHolders are its notes on the machines that have decrypted a backup. They are in no file.
	KeyHolders []KeyHolder `json:"-"`
	// Usage is nil where it was not measured. No plan needs it, so it is in no file.
	Usage *Usage `json:"-"`
	// Proofs are the results of the applications' drills. They are in no file either.
	Proofs []Proof `json:"-"`
	// Absences are its notes on backups that it no longer has.
	Absences []Absence `json:"-"`
	// Lost are the backups that have vanished, by those notes and by what this machine saw earlier.
	Lost []Absence `json:"-"`
}

// WhyNotEmpty says why the repository has, or may have, backups of the cluster. It returns "" if it has none.
func (r *Repository) WhyNotEmpty() string {
	switch {
	case r.Looked != Present:
		return fmt.Sprintf("Repository %q can't be read, so it may have backups of this cluster.", r.Name)
	case len(r.Backups) > 0:
		return fmt.Sprintf("Repository %q has backups of this cluster, such as %s.", r.Name, r.Backups[0].ID)
	case len(r.Lost) > 0:
		return fmt.Sprintf("Repository %q had backups of this cluster, which have vanished.", r.Name)
	}
	return ""
}

// Usage is what the storage of a repository holds for one cluster.
type Usage struct {
	Bytes       int64
	RecentBytes int64 // of them, those that were stored in the last RecentDays
}

// CheckDays returns in how many days the backups read a restic repository of a size back. Each result divides the
// largest, so that bound holds while the repository grows.
func CheckDays(bytes int64) int64 {
	days := int64(32)
	for bytes/days > 256<<20 && days < 128 {
		days *= 2
	}
	return days
}

// RecentDays is the time over which the growth of a repository is reported.
const RecentDays = 7

// Lock is the lock of a repository, or of the cluster, that is held.
type Lock struct {
	Number    uint64    `json:"number"`
	Owner     string    `json:"owner"` // user@machine pid
	Run       string    `json:"run"`   // the plan's digest
	CreatedAt time.Time `json:"created_at"`
	// AliveAt is when the holder of the cluster's lock last showed that it lives, by the
	// operator's clock. A repository's does not tell it.
	AliveAt time.Time `json:"alive_at,omitzero"`
	// Cluster tells of a repository's lock that its run takes the cluster's, too, for as long
	// as it changes more than repositories. A run that began while no manager answered has no other.
	Cluster bool `json:"cluster,omitempty"`
	// IsQuiet reports that the holder of the cluster's lock writes a heartbeat only every five minutes, or on request.
	// It is false while a request is unanswered.
	IsQuiet bool `json:"is_quiet,omitempty"`
}

// IDTime is the form of the time with which IDs of backups, recoveries and restores of data begin.
const IDTime = "20060102T150405Z"

// NamesBackup reports whether a typed text stands for a backup's ID: it is its beginning, or its six last digits.
func NamesBackup(typed, id string) bool {
	return strings.HasPrefix(id, typed) || strings.HasSuffix(id, "-"+typed)
}

// Kinds of backups. Safety copies are taken before a recovery, and imported backups were made
// by others: both satisfy no max_age, and no keep removes them.
const (
	KindRegular  = "regular"
	KindSafety   = "safety"
	KindImported = "imported"
	// KindQuick is a backup of some applications, made out of turn. It counts for nothing in its block.
	KindQuick = "quick"
)

// How the swarm's state was copied (Backup.Consistency).
const (
	CopyStopped = "stopped" // of an engine that was stopped for it
	CopyLive    = "live"    // of one that ran on, and proved to hold what was acknowledged before
)

// Taken is when the backup was taken: by its ID, where its manifest can't be read.
func (b Backup) Taken() time.Time {
	if !b.TakenAt.IsZero() {
		return b.TakenAt
	}
	at, _, _ := strings.Cut(b.ID, "-")
	t, _ := time.Parse(IDTime, at)
	return t
}

// Duration returns the time from the first reading of data or the swarm until the backup was verified, which a
// later copy does not change. It is 0 for an imported backup.
func (b *Backup) Duration() time.Duration {
	if b.Kind == KindImported {
		return 0
	}
	began := b.TakenAt
	for _, d := range b.Data {
		if !d.TakenAt.IsZero() && d.TakenAt.Before(began) {
			began = d.TakenAt
		}
	}
	return max(0, b.VerifiedAt.Sub(began))
}

// Backup is a manifest at rest, and whether what it names is there.
type Backup struct {
	ID            string `json:"id"` // YYYYMMDDThhmmssZ-<6 hex>
	FormatVersion int    `json:"format_version"`
	ToolVersion   string `json:"tool_version"`
	Kind          string `json:"kind"`
	Cluster       string `json:"cluster"`
	Backup        string `json:"backup"` // the backup block's label
	SwarmID       string `json:"swarm_id"`
	Epoch         string `json:"epoch,omitempty"`
	ParentEpoch   string `json:"parent_epoch,omitempty"`
	Node          string `json:"node"`    // the node's name in the configuration
	NodeID        string `json:"node_id"` // the swarm's
	Address       string `json:"address"` // that the node advertised
	EngineVersion string `json:"engine_version"`
	Consistency   string `json:"consistency"` // CopyStopped or CopyLive
	// DataRoots are where the managers' engines kept their data when it was stored, by
	// the nodes' names in the configuration; of those that answered then.
	DataRoots map[string]string `json:"data_roots,omitempty"`
	// ScheduledOn is the node on which a schedule's run made it, by its name in the
	// configuration; empty where a person, or a machine of theirs, did.
	ScheduledOn string `json:"scheduled_on,omitempty"`

	TakenAt    time.Time `json:"taken_at"`    // when the engine had stopped, UTC
	UploadedAt time.Time `json:"uploaded_at"` // when the manifest was written, UTC

	Raft       RaftReport `json:"raft"`
	Autolocked bool       `json:"autolocked"`
	KeySHA256  string     `json:"unlock_key_fingerprint,omitempty"` // see raftdir.Fingerprint
	Verified   string     `json:"verified"`                         // level reached: "raft"
	VerifiedAt time.Time  `json:"verified_at"`
	// OpenedAt is when it was last read back from the repository and opened with
	// an identity (safety rule 24), UTC; zero when it never was.
	OpenedAt    time.Time `json:"opened_at,omitzero"`
	Suspect     []string  `json:"suspect,omitempty"` // reasons (safety rule 16); empty when it is not
	Recipients  []string  `json:"recipients,omitempty"`
	PlainStored bool      `json:"plaintext,omitempty"`

	Stored []StoredObject `json:"stored"`
	// Only is set where it holds the data of some applications only: their names or patterns, as application.shop.
	Only []string `json:"only,omitempty"`
	// AfterRestore is set if the backup is made only because a restore has ended.
	AfterRestore *AfterRestore `json:"after_restore,omitempty"`
	// Undoes is the ID of the restore or rollback whose replaced data it holds. Only its own ID selects such a backup.
	Undoes string `json:"undoes,omitempty"`
	// Data is what it holds beside the swarm, in the order of the backup block.
	Data []BackupData `json:"data,omitempty"`
	// PositionByName is a hint for Source, which IndexSources sets. Data may be changed without it. No file has it.
	PositionByName map[string]int `json:"-"`
	// Containers are those outside the swarm.
	Containers []BackupContainer `json:"containers,omitempty"`
	// Excluded are the bind mounts that it leaves out on purpose.
	Excluded []ExcludedPath `json:"excluded,omitempty"`
	// Applications are the stacks and single services, each with the name of one of its images. A backup without found data has none.
	Applications map[string]string `json:"applications,omitempty"`
	// Changes are the recent losses that may be on purpose.
	Changes []DataChange `json:"changes,omitempty"`
	// Gaps are the recent times without a backup of its block. Each may be a jump of the clock.
	Gaps []Gap `json:"gaps,omitempty"`
	// Misdated are the IDs of the backups that were found dated in the future.
	Misdated []string `json:"misdated,omitempty"`
	// Homeless are the databases that it lacks, because their files were in no volume and no bind mount.
	Homeless []Database `json:"homeless,omitempty"`
	// StoppedServers are the services that are database servers, and ran on none of its sources.
	StoppedServers []string `json:"stopped_servers,omitempty"`
	// TaskImages are the images that services ran behind their tags.
	TaskImages []TaskImage `json:"task_images,omitempty"`
	// UnstoredImages are the images in use that the attribute images leaves to their registries.
	UnstoredImages []UnstoredImage `json:"unstored_images,omitempty"`
	// Listening has the TCP ports on which services and containers listened, by service.NAME and container.NAME.
	Listening Listening `json:"listening,omitempty"`
	// Nodes are the declared nodes as the swarm knew them, sorted by Name.
	Nodes []BackupNode `json:"nodes,omitempty"`
	// Omitted is what applications used and no backup held; absent where nothing of that was known.
	Omitted *BackupOmissions `json:"omitted,omitempty"`
	// Checked is when which level of a check was last proved; absent while none
	// was.
	Checked *Checks `json:"checked,omitempty"`
	// Signature is over all of the manifest but opened_at, checked and itself;
	// absent where the repository declares no verify_key.
	Signature *Signature `json:"signature,omitempty"`
	// Problem is set by listing when an object of the manifest is missing or
	// has another size, or the manifest can't be read; such a backup counts
	// for nothing.
	Problem *Problem `json:"problem,omitempty"`
	// KeptUntil is until when a retention policy of its storage lets nobody remove it, as
	// far as listing tells that; it is in no manifest.
	KeptUntil time.Time `json:"kept_until,omitzero"`
	// RemovalRefusedAt is when a retention policy last kept it from being removed, where its
	// storage does not tell until when that is; it is in no manifest.
	RemovalRefusedAt time.Time `json:"removal_refused_at,omitzero"`
	// Pinned is set while no rule may remove it; it stands beside the manifest.
	Pinned *Pin `json:"pinned,omitempty"`
	// Opening is set while a restore is planned, of the backups that were tried;
	// it is in no manifest.
	Opening *Opening `json:"opening,omitempty"`
}

// BackupNode is a declared node at the time of a backup.
type BackupNode struct {
	Name     string `json:"name"` // in the configuration
	NodeID   string `json:"node_id"`
	Hostname string `json:"hostname,omitempty"`
	Address  string `json:"address,omitempty"` // in the configuration; absent in older backups
	Setup    Setup  `json:"setup,omitzero"`    // absent where its engine did not answer
}

// HasSameIdentity reports whether placement constraints refer to both nodes by the same ID and hostname.
func (n BackupNode) HasSameIdentity(o BackupNode) bool {
	return n.NodeID == o.NodeID && n.Hostname == o.Hostname
}

// Levels of a check of a backup at rest, each on top of the one before.
const (
	LevelObjects = "objects" // every stored object is there and its digest holds
	LevelRaft    = "raft"    // it was opened with the identity, and its raft log proved readable
	LevelPlan    = "plan"    // its restore can be planned, with the keys at hand
	LevelBoot    = "boot"    // an engine booted it, and its swarm held all that it holds
)

// Checks are when each level of a check was last proved, UTC. They are not signed:
// whoever checks a backup needs no private key.
type Checks struct {
	Objects time.Time `json:"objects,omitzero"` // every object was there and its digest held
	Raft    time.Time `json:"raft,omitzero"`    // it was opened and its raft log proved readable
	Plan    time.Time `json:"plan,omitzero"`    // its restore could be planned
	Boot    time.Time `json:"boot,omitzero"`    // an engine booted it, see Drill
	// Drill is the newest one, nil where there was none. A check that found an object damaged is noted as one.
	Drill *Drill `json:"drill,omitempty"`
	// Damage is the newest finding on the data that restic holds, nil where none was ever damaged.
	Damage *Damage `json:"damage,omitempty"`
}

// Drill is a restore of a backup apart from everything, which was compared with it.
type Drill struct {
	At            time.Time     `json:"at"` // when it began, UTC
	Node          string        `json:"node"`
	EngineVersion string        `json:"engine_version,omitempty"`
	Took          time.Duration `json:"took_ns,omitempty"` // from the repository to a swarm that was compared
	Problem       string        `json:"problem,omitempty"` // what was wrong with the backup
	Damaged       bool          `json:"damaged,omitempty"` // that is a stored object: a copy in another repository may be whole
	Untried       string        `json:"untried,omitempty"` // why there was no drill: nothing is known of the backup then
	// Data is what was done with the volumes and directories, in the order of the manifest's.
	Data []DrillData `json:"data,omitempty"`
}

// Whole reports whether the backup booted and held everything.
func (d *Drill) Whole() bool { return d.Problem == "" && d.Untried == "" }

// Doubt is why a backup with this drill is suspect; it is for one with a Problem.
func (d *Drill) Doubt() string {
	if d.Damaged {
		return fmt.Sprintf(checkSuspicionPrefix+"%s it was damaged: %s", d.Node, d.Problem)
	}
	return fmt.Sprintf(drillSuspicionPrefix+"%s it did not come back whole: %s", d.Node, d.Problem)
}

// Pin keeps a backup whatever the rules say.
type Pin struct {
	At     time.Time `json:"at"`               // when it was pinned, UTC
	Reason string    `json:"reason,omitempty"` // why, in a few words
	Until  time.Time `json:"until,omitzero"`   // when it ends by itself, UTC; absent for never
	Undoes string    `json:"undoes,omitempty"` // in earlier releases, the ID of the rollback that the backup undoes
}

// Signature is a manifest's.
type Signature struct {
	Key     string `json:"key"`     // the public key, as in verify_key
	Ed25519 string `json:"ed25519"` // base64
}

// StoredObject is an object that a manifest names.
type StoredObject struct {
	Name   string `json:"name"` // "swarm.tar.zst.age"
	Size   int64  `json:"size"`
	SHA256 string `json:"object_sha256"` // hex, of the stored bytes
	// Shared reports that it lies in the cluster's images directory, not beside the manifest. Other
	// backups may name it too.
	Shared bool `json:"shared,omitempty"`
	// Snapshot is set where restic holds the data. The object then holds only the password.
	Snapshot Snapshot `json:"snapshot,omitzero"`
}

// Snapshot is data as restic holds them: the sources of a node, or one source in a backup of format 3.
type Snapshot struct {
	Repository string `json:"repository"` // the directory of its restic repository, below CLUSTER.restic/
	ID         string `json:"id"`         // restic's
	// Stream reports that it holds one tar archive, and not the source's files.
	Stream bool `json:"stream,omitempty"`
	// Dump reports that this stream is no archive, but the output of a database's command.
	Dump  bool  `json:"dump,omitempty"`
	Added int64 `json:"added"` // bytes by which its backup made the restic repository grow
	// Parent is, in format 3, the snapshot with which the next backup of that format compares the files. Pruning
	// keeps it for the newest backup. No restore needs it.
	Parent string `json:"parent,omitempty"`
	// Folder is the directory at its top that holds one source. SnapshotOf sets it; it is in no manifest.
	Folder string `json:"-"`
}

// InRestic reports whether restic holds the object's data.
func (o StoredObject) InRestic() bool { return o.Snapshot.ID != "" }

// RaftReport is what internal/raftdir read in a copy of a swarm directory.
type RaftReport struct {
	Term           uint64    `json:"term"`
	Index          uint64    `json:"index"`  // of the last entry
	Commit         uint64    `json:"commit"` // as written on the disk
	SnapshotIndex  uint64    `json:"snapshot_index"`
	RaftID         string    `json:"raft_id"` // hex
	Members        []Member  `json:"members"` // sorted by RaftID
	ClusterID      string    `json:"cluster_id"`
	ClusterCreated time.Time `json:"cluster_created"`
	Epoch          string    `json:"epoch,omitempty"`
	ParentEpoch    string    `json:"parent_epoch,omitempty"`
	ReplacedEpochs []string  `json:"replaced_epochs,omitempty"` // those that restores have replaced, apart from ancestors
	NodeID         string    `json:"node_id"`
	Role           string    `json:"role"`
	CertExpiry     time.Time `json:"certificate_expiry"`
	RootCASHA256   string    `json:"root_ca_sha256"` // hex, of the root certificate's DER bytes
	RootRotating   bool      `json:"root_rotating,omitempty"`
	ExternalCA     bool      `json:"external_ca,omitempty"`
	Autolock       bool      `json:"autolock"`
	Objects        Objects   `json:"objects"`

	// ManagerNodes are the IDs of the nodes that the swarm lists as managers,
	// members or not, sorted: who of them comes back keeps its entry.
	ManagerNodes []string `json:"manager_nodes,omitempty"`

	// What only a survey tells, see raftdir.Survey.

	// EverSeen are the raft IDs, hex and sorted, of every member that log and
	// snapshot name, removed ones and this node among them. Without the log's
	// key it holds what stands in clear, and may lack some.
	EverSeen []string `json:"ever_seen,omitempty"`
	// VotedTerm is the term that the node was last in: at least Term, and
	// above it where an election came to nothing.
	VotedTerm uint64 `json:"voted_term,omitempty"`
	// Unlocks tells that its last entries turn auto-lock off. The node key is sealed until they are
	// marked as committed.
	Unlocks bool `json:"unlocks,omitempty"`
	// Torn tells that the log ends in a record that was never wholly written,
	// as after a SIGKILL; an engine forgets it.
	Torn bool `json:"torn,omitempty"`
	// Damage tells that no engine starts on the log. Index, Commit and all else are then
	// of what stands before the damage. It is nil where the log is whole.
	Damage *LogDamage `json:"damage,omitempty"`
}

// LogDamage is what is wrong with a raft log.
type LogDamage struct {
	Problem string `json:"problem"` // the file, and what is wrong with it
	// Committed is the highest entry behind the damage that is known to have been
	// committed, 0 where none is.
	Committed uint64 `json:"committed,omitempty"`
}

// Member is a voter in the raft membership that a log tells.
type Member struct {
	RaftID string `json:"raft_id"` // hex
	NodeID string `json:"node_id"`
	Addr   string `json:"addr"`
}
