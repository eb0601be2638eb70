package state

import (
	"cmp"
	"strings"
	"time"
)

// Host is one declared node's machine.
type Host struct {
	Name    string `json:"name"`    // the node's name in the configuration
	Address string `json:"address"` // the declared address
	Target  string `json:"target"`  // how it is reached: "root@10.0.0.11", "local", or "none"

	// Looked is Present when the host answered, Absent when the connection
	// failed (Problem says how), Unknown when it was not tried.
	Looked  Presence `json:"looked"`
	Problem *Problem `json:"problem,omitempty"`

	// Answers tells of a host that could not be looked at that its sshd answers: it is alive.
	Answers bool `json:"answers,omitempty"`

	MachineID string `json:"machine_id,omitempty"`
	HostKey   string `json:"host_key,omitempty"` // SHA256:… of the key that the host showed, empty when local
	// HostKeys are those of the host's sshd, as it tells them itself: another client may be
	// shown another of them than HostKey.
	HostKeys []string `json:"host_keys,omitempty"`
	Hostname string   `json:"hostname,omitempty"`
	BootID   string   `json:"boot_id,omitempty"`
	System   string   `json:"system,omitempty"` // "linux/amd64", in Go's names
	Restic   Restic   `json:"restic,omitzero"`  // the host's own
	// IsRebootRequired reports that the host's package manager asks for a reboot.
	IsRebootRequired bool `json:"is_reboot_required,omitempty"`
	// IsRebootNeedUnknown reports that the host's package manager leaves no file when it asks for a reboot, and that
	// needs-restarting was not asked or gave no answer.
	IsRebootNeedUnknown bool `json:"is_reboot_need_unknown,omitempty"`
	// HasUnfinishedInstall reports that the last run of maintenance.install on the host has failed or is still running.
	// Docker's version does not show that, because a failed command may leave either version running.
	HasUnfinishedInstall bool `json:"has_unfinished_install,omitempty"`

	// Addresses are those of its interfaces. A host without the program ip reports none.
	Addresses []InterfaceAddress `json:"addresses,omitempty"`
	// TakenPorts are those on which something listens, as 80/tcp or 127.0.0.1:80/tcp. A host without the program ss reports none.
	TakenPorts []string `json:"taken_ports,omitempty"`
	// LacksSystemPaths are the paths of an operating system that stacks often mount, and that this host does not have.
	LacksSystemPaths []string `json:"lacks_system_paths,omitempty"`
	// IDRanges are those of its engine's userns-remap.
	IDRanges IDRanges `json:"id_ranges,omitzero"`
	// IsSandbox reports that it is the sandbox of a drill, whose settings nobody can change.
	IsSandbox bool `json:"-"`

	// ClockSkew is the host's clock minus the operator's, halved round trip
	// allowed for.
	ClockSkew time.Duration `json:"clock_skew"`

	Service  Service  `json:"service"`
	Engine   Engine   `json:"engine"`
	SwarmDir SwarmDir `json:"swarm_dir"`

	// Containers are those of tasks, looked at only where a recovery may be planned:
	// ContainersLooked is Present where the engine told them, and unknown
	// otherwise.
	Containers       []Container `json:"containers,omitempty"`
	ContainersLooked Presence    `json:"containers_looked,omitempty"`

	// VolumeHolders are what recoveries left to hold anonymous volumes, sorted by
	// Name; VolumeHoldersLooked is Present where the engine was asked for them and
	// told.
	VolumeHolders       []VolumeHolder `json:"volume_holders,omitempty"`
	VolumeHoldersLooked Presence       `json:"volume_holders_looked,omitempty"`

	// Volumes are those of the host's engine that backups take, sorted by Name.
	Volumes []Volume `json:"volumes,omitempty"`

	// Storage is what the host keeps for applications; nil where it was not checked.
	Storage *Storage `json:"storage,omitempty"`
	// LinkedPaths are the places of data that lie behind symbolic links. Only a plan that may replace data asks for them.
	LinkedPaths []LinkedPath `json:"linked_paths,omitempty"`
	// RunToken is the highest run token that this host has seen for the
	// cluster (safety rule 20), 0 when none.
	RunToken uint64 `json:"run_token,omitempty"`
	// Runs are what earlier runs left on the host, oldest first.
	Runs []HostRun `json:"runs,omitempty"`
	// SetAsides are directories beside the swarm directory that hold a swarm's
	// state, by whomever they were put there, sorted by Path; and behind them those
	// that restores of data left beside the places of the data.
	SetAsides []SetAside `json:"set_asides,omitempty"`
	// Recoveries are those that have changed something on this host, of any
	// cluster, sorted by ID.
	Recoveries []HostRecovery `json:"recoveries,omitempty"`
	// DataRestores are the restores of data that the host remembers, of any cluster,
	// sorted by ID.
	DataRestores []HostRestore `json:"data_restores,omitempty"`
	// UndoChanges are the IDs of the undos whose last changes the host keeps.
	UndoChanges []string `json:"undo_changes,omitempty"`
	// UnchangedUndos are the IDs of the undos whose sources on the host had not changed by the stop.
	UnchangedUndos []string `json:"unchanged_undos,omitempty"`
	// CopiesAhead are the keys of the copies that the host keeps for a move of this cluster.
	CopiesAhead []string `json:"copies_ahead,omitempty"`
	// RecordCopy is the text of the host's copy of the state record.
	RecordCopy string `json:"-"`
	// History lists the last runs that have stored the host's data for this cluster.
	History *HostHistory `json:"history,omitempty"`
	// Protection is what the last apply has recorded there for this cluster.
	Protection *AppliedProtection `json:"protection,omitempty"`
	// Schedules are those that requeen has put on the host, of any cluster, sorted by
	// cluster and backup.
	Schedules []HostSchedule `json:"schedules,omitempty"`
	// Access is what the host has for the ssh logins of schedules.
	Access Access `json:"access,omitzero"`
	// LacksZones are time zones of the schedules that are declared on the host, and that it
	// does not know.
	LacksZones []string `json:"lacks_zones,omitempty"`
	// Seal is nil unless the host is of a copy, and has told it.
	Seal *Seal `json:"seal,omitempty"`
	// Account is kept where the managers' accounts name more than one leader.
	Account *Account `json:"account,omitempty"`
}

// SetAside is a directory, beside the one that the engine uses, with a swarm's
// certificates or raft log in it: the whole cluster can be in it, in clear.
type SetAside struct {
	Path      string    `json:"path"`
	ChangedAt time.Time `json:"changed_at,omitzero"` // the host's clock
	HasRaft   bool      `json:"has_raft,omitempty"`
	Bytes     int64     `json:"bytes"` // allocated; of data the size of the files, 0 where not counted
	// DataOf is the place whose former data it holds, empty of a swarm's state.
	DataOf  string `json:"data_of,omitempty"`
	Restore string `json:"restore,omitempty"` // of data: the restore that left it, on this host
	Cluster string `json:"cluster,omitempty"` // of data: the cluster block's label
	// Unfinished tells of data that the restore is not over on this host.
	Unfinished bool `json:"unfinished,omitempty"`
	// IsLeftBehind reports that the data are a copy which a service has left behind. Nothing was restored in their place.
	IsLeftBehind bool `json:"is_left_behind,omitempty"`
}

// Service is the engine's systemd unit and its socket.
type Service struct {
	Unit        string    `json:"unit"`             // "docker.service"
	Socket      string    `json:"socket,omitempty"` // "docker.socket", empty when there is none
	ActiveState string    `json:"active_state"`     // systemd's word: active, inactive, failed, activating, deactivating; empty when unknown
	ExitedAt    time.Time `json:"exited_at,omitzero"`
	// FileState is systemd's word for whether the unit starts at boot: enabled,
	// disabled, masked, …; empty when unknown.
	FileState string `json:"file_state,omitempty"`
	// LastWords are what the engine said when it last ended by itself, in this boot of the host.
	// They stay while it is down, and while it runs because systemd has started it again.
	LastWords string `json:"last_words,omitempty"`
	// Stack has the functions in which the engine panicked then, the innermost first.
	Stack []string `json:"stack,omitempty"`
	// ChangedSince reports that daemon.json, or a file that the last words name, has changed since.
	ChangedSince bool `json:"changed_since,omitempty"`
	// Databases are the paths of the engine's own databases, but for those that changed after the last words.
	Databases []string `json:"databases,omitempty"`
	// Holds are the files whose presence keeps the unit from starting
	// (ConditionPathExists=!FILE) and which are there, sorted.
	Holds []string `json:"holds,omitempty"`
	// NoClient: the host has no docker program, by which requeen starts containers again that ran
	// outside the swarm.
	NoClient bool `json:"no_client,omitempty"`
	// LiveRestore: the engine's configuration turns live-restore on, whatever the running engine was started with.
	LiveRestore bool `json:"live_restore,omitempty"`
}

// Name is what systemd calls the engine.
func (s Service) Name() string { return cmp.Or(s.Unit, "docker.service") }

// Typed is that name as people type it: systemctl and journalctl add the ending.
func (s Service) Typed() string { return strings.TrimSuffix(s.Name(), ".service") }

// Runs reports whether the engine's unit is up.
func (s Service) Runs() bool { return s.ActiveState == "active" }

// Stopped reports whether the engine's unit is down, whoever stopped it.
func (s Service) Stopped() bool { return s.ActiveState == "inactive" || s.ActiveState == "failed" }

// Engine is what the engine says of itself (GET /info).
type Engine struct {
	Answered         Presence `json:"answered"` // Absent: the socket refused or the time-out passed
	Problem          *Problem `json:"problem,omitempty"`
	Version          string   `json:"version,omitempty"`
	DataRoot         string   `json:"data_root,omitempty"`
	LocalNodeState   string   `json:"local_node_state,omitempty"` // inactive, pending, active, error, locked
	ControlAvailable bool     `json:"control_available,omitempty"`
	NodeID           string   `json:"node_id,omitempty"`
	NodeAddr         string   `json:"node_addr,omitempty"`
	ClusterID        string   `json:"cluster_id,omitempty"`
	SwarmError       string   `json:"swarm_error,omitempty"`
	LiveRestore      bool     `json:"live_restore,omitempty"`
	Containers       int      `json:"containers,omitempty"` // that run, of the swarm and others
	// ContainerdImages reports that the engine keeps its images in containerd's store.
	ContainerdImages bool `json:"containerd_images,omitempty"`
	// AddressPools are the elements of default-address-pools, as daemon.json has them.
	AddressPools string `json:"address_pools,omitempty"`
	// Description is absent in an observation by an older release.
	Description *NodeDescription `json:"description,omitempty"`
}

// ImageStoreKind returns ImageStoreClassic or ImageStoreContainerd, for an engine that has answered.
func (e Engine) ImageStoreKind() string {
	if e.ContainerdImages {
		return ImageStoreContainerd
	}
	return ImageStoreClassic
}

// InSwarm reports whether the engine takes part in a swarm, or tries to.
func (e Engine) InSwarm() bool { return e.Active() || e.Pending() }

// Active reports whether the engine takes part in a swarm, by its own word.
func (e Engine) Active() bool { return e.LocalNodeState == "active" }

// Pending reports whether the engine is a member that has not found its swarm yet.
func (e Engine) Pending() bool { return e.LocalNodeState == "pending" }

// Locked reports whether the engine waits for the unlock key.
func (e Engine) Locked() bool { return e.LocalNodeState == "locked" }

// Failed reports whether the engine is a member and gave up. It does not try again by itself.
func (e Engine) Failed() bool { return e.LocalNodeState == "error" }

// Swarmless reports whether the engine answers and belongs to no swarm.
func (e Engine) Swarmless() bool { return e.LocalNodeState == "inactive" }

// Fresh tells whether the host's engine runs in no swarm, and nothing of one is on its disk. A recovery leaves
// it running.
func (h *Host) Fresh() bool {
	return h.Looked == Present && h.NodeID() == "" && h.Engine.Answered == Present && h.Engine.Swarmless() &&
		(h.SwarmDir.Presence == Absent || h.SwarmDir.Bare())
}

// HasLiveRestore reports whether the engine has live-restore now or at its next start, which then fails in a swarm.
func (h *Host) HasLiveRestore() bool { return h.Engine.LiveRestore || h.Service.LiveRestore }

// NodeID is the host's node ID, as its engine or else its certificate has it; "" where neither tells.
func (h *Host) NodeID() string { return cmp.Or(h.Engine.NodeID, h.SwarmDir.NodeID) }

// IsNode reports whether the host is the node with an ID, by its engine or by its files. The two
// differ while the host joins anew.
func (h *Host) IsNode(id string) bool {
	return id != "" && (h.Engine.NodeID == id || h.SwarmDir.NodeID == id)
}

// SwarmID is the ID of the host's swarm, as its engine or else its certificate has it.
func (h *Host) SwarmID() string { return cmp.Or(h.Engine.ClusterID, h.SwarmDir.ClusterID) }

// SwarmDir is the swarm directory as it lies on the host's disk, read as root.
type SwarmDir struct {
	Presence Presence `json:"presence"`
	Problem  *Problem `json:"problem,omitempty"`
	Path     string   `json:"path,omitempty"`

	// From the node certificate: its organisation, unit and common name.
	ClusterID         string    `json:"cluster_id,omitempty"`
	Role              string    `json:"role,omitempty"` // manager or worker
	NodeID            string    `json:"node_id,omitempty"`
	CertificateStart  time.Time `json:"certificate_start,omitzero"` // from when it is valid
	CertificateExpiry time.Time `json:"certificate_expiry,omitzero"`
	CertificateSHA256 string    `json:"certificate_sha256,omitempty"` // hex, of swarm-node.crt's bytes

	// RootCASHA256 is the digest of the root CA that the host trusts, as
	// RootCADigest gives it; empty where it was not read.
	RootCASHA256 string `json:"root_ca_sha256,omitempty"`

	HasKey       bool `json:"has_key"`
	HasRootCA    bool `json:"has_root_ca"`
	HasRaft      bool `json:"has_raft"`
	HasStateFile bool `json:"has_state_file"` // docker-state.json
	Locked       bool `json:"locked"`         // the node key is encrypted
	// TornStateFile tells that docker-state.json is there and can't be read, as after a power
	// cut: no engine starts on it.
	TornStateFile bool `json:"torn_state_file,omitempty"`

	// As docker-state.json says; empty where it is absent or can't be read.
	AdvertiseAddr string `json:"advertise_addr,omitempty"` // with or without a port
	ListenAddr    string `json:"listen_addr,omitempty"`    // with its port
	DataPathAddr  string `json:"data_path_addr,omitempty"`

	// Managers are those that the node knew last, as state.json says: while its engine
	// runs, those of the swarm that it is in touch with.
	Managers []Peer `json:"managers,omitempty"`

	// RaftChangedAt is when the raft log was last written, by the host's clock in
	// whole seconds; zero when there is none.
	RaftChangedAt time.Time `json:"raft_changed_at,omitzero"`
	// SnapshotBytes is the size of the newest raft snapshot; 0 when there is none.
	SnapshotBytes int64 `json:"snapshot_bytes,omitempty"`
	// MountPoint tells that a file system is mounted on the directory itself.
	MountPoint bool `json:"mount_point,omitempty"`
	// Link is the symbolic link through which the engine uses the directory;
	// Path is where it leads. Empty when there is none.
	Link string `json:"link,omitempty"`

	// Raft is how far the raft log reaches, read without changing anything; nil
	// where it was not read, which RaftProblem explains. It is read only where no
	// manager answers for the swarm.
	Raft        *RaftReport `json:"raft,omitempty"`
	RaftProblem *Problem    `json:"raft_problem,omitempty"`
	// Store is what that log says is to run; nil where it is sealed and did not
	// open, or was not read.
	Store *Store `json:"store,omitempty"`

	Bytes      int64 `json:"bytes"`                 // allocated, not apparent
	TotalBytes int64 `json:"total_bytes,omitempty"` // of that file system; 0 when unknown
	FreeBytes  int64 `json:"free_bytes"`            // of the file system where a copy is made
	FreeInode  int64 `json:"free_inodes"`           // a number beyond need where the file system does not count them
	// RootFreeBytes is what is free on the file system with the engine's data root, where a swarm
	// directory and volumes are restored.
	RootFreeBytes int64 `json:"root_free_bytes,omitempty"`
	// RootTotalBytes is the size of that file system; 0 if nobody looked there.
	RootTotalBytes int64 `json:"root_total_bytes,omitempty"`
	// RootFreeInodes are the free inodes of that file system.
	RootFreeInodes int64 `json:"root_free_inodes,omitempty"`
	// RootTotalInodes are all its inodes; 0 where it does not count them.
	RootTotalInodes int64 `json:"root_total_inodes,omitempty"`
}

// RootRoom is how much is free for what is restored below the engine's data root, and whether that is
// known. An observation of an older requeen tells only of the place where copies are made.
func (d SwarmDir) RootRoom() (free int64, known bool) {
	if d.RootTotalBytes > 0 {
		return d.RootFreeBytes, d.RootFreeBytes >= 0 // below 0: the host could not count it
	}
	return d.FreeBytes, d.FreeBytes > 0 || d.FreeBytes == 0 && d.TotalBytes > 0
}

// Peer is a manager as another node knows it.
type Peer struct {
	NodeID string `json:"node_id"`
	Addr   string `json:"addr"`
}

// Complete tells whether the directory holds all that a manager needs to start
// with its state.
func (d SwarmDir) Complete() bool {
	return d.Presence == Present && d.NodeID != "" && d.HasKey && d.HasRootCA && d.HasRaft
}

// Remembers tells whether an engine that starts learns from docker-state.json that it is in a
// swarm.
func (d SwarmDir) Remembers() bool { return d.HasStateFile && !d.TornStateFile }

// Bare tells whether the directory was read and holds nothing of a swarm: an engine
// that leaves keeps its directory, and empties it.
func (d SwarmDir) Bare() bool {
	return d.Presence == Present && d.Problem == nil && d.NodeID == "" && d.CertificateSHA256 == "" &&
		!d.HasKey && !d.HasRootCA && !d.HasRaft && !d.HasStateFile
}

// HostRun is a run directory of requeen's on a host.
type HostRun struct {
	ID         string    `json:"id"` // the backup's ID
	Cluster    string    `json:"cluster"`
	Backup     string    `json:"backup"`     // the backup block's label
	Repository string    `json:"repository"` // the repository block's label
	SwarmID    string    `json:"swarm_id"`
	NodeID     string    `json:"node_id"`
	Phase      Phase     `json:"phase"`
	Failure    string    `json:"failure,omitempty"`     // what failed, where a phase did
	UnitActive bool      `json:"unit_active"`           // the detached unit still runs
	TimerArmed bool      `json:"timer_armed"`           // the rescue timer is still there
	StoppedAt  time.Time `json:"stopped_at,omitzero"`   // the host's clock
	StartedAt  time.Time `json:"started_at,omitzero"`   // the host's clock
	UnlockedAt time.Time `json:"unlocked_at,omitzero"`  // the host's clock
	CopyBytes  int64     `json:"copy_bytes,omitempty"`  // allocated
	CopyIntact bool      `json:"copy_intact,omitempty"` // it is whole: of one moment, and on this boot's disk
	// Live tells that the engine runs on while its state is copied.
	Live bool `json:"live,omitempty"`
	// CopyBegan is the moment of which a live copy is, by the host's clock.
	CopyBegan time.Time `json:"copy_began,omitzero"`
}

// TakenAt is the moment of which the run's copy is, by the host's clock.
func (r HostRun) TakenAt() time.Time {
	if r.Live {
		return r.CopyBegan
	}
	return r.StoppedAt
}

// Phase is how far a detached backup run on a host has come.
type Phase string

// The phases, in their order. Unlocked is reached by auto-locked managers only.
const (
	PhasePrepared Phase = "prepared" // directory made, timer armed, nothing stopped
	PhaseStopped  Phase = "stopped"
	PhaseCopied   Phase = "copied"
	PhaseStarted  Phase = "started"
	PhaseUnlocked Phase = "unlocked"
	PhaseFailed   Phase = "failed" // the engine was started again all the same
)
