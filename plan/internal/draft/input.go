package draft

import (
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// Input holds everything that a plan is built from: the configuration, the observed state and the command's options.
type Input struct {
	Config *schema.Config
	State  *state.State
	Now    time.Time // Now is read once by the caller, and stored as the plan's PlannedAt.
	// Zone is the time zone of a date or time in Restore. A nil Zone means UTC.
	Zone        *time.Location
	ToolVersion string
	// Advisor checks the restores that the plan's messages recommend. It changes nothing but their text.
	Advisor cmdline.Advisor
	Backup  bool // Backup requests every declared backup, even if its newest one is recent enough.
	// Create builds the declared swarm from empty hosts (-create). It has no effect once that swarm exists.
	Create bool
	// Made lists the backup blocks whose requested backup already exists, because an interrupted run with the same
	// request has just been finished.
	Made []string
	// Quick limits the requested backups to these applications, such as application.shop. A quick backup does not count
	// as a backup of its block.
	Quick []string
	// AfterRestore is set if the backup is made only because a restore has ended.
	AfterRestore *state.AfterRestore
	// Restore requests a restore from this backup (an ID, "latest", or a time such as "yesterday"), even if the swarm
	// is healthy. Onto names the manager to restore onto. If Onto is "", the configuration decides.
	Restore, Onto string
	// Only and Exclude select the parts of a backup that are restored: the swarm itself, or data by kind and name. If
	// Only is empty, every part that is not excluded is restored.
	Only, Exclude []string
	// AcceptedLosses lists the IDs of the data without which services may start (-approve=RQ188:SOURCE).
	AcceptedLosses []string
	// SkipBackup restores without a backup of what is replaced (-skip-backup).
	SkipBackup bool
	// Files lists the clean, relative paths to restore in the single volume or directory that Only names (-files).
	Files []string
	// Targets limits the plan to some declared nodes and backups (-target). Each entry is a node's name, or "backup."
	// followed by the name of a backup block.
	Targets []string
	// NoLock plans a run that takes no repository lock (-lock=false). Such a run writes nothing to a repository, and
	// removes nothing from a host that another run may be uploading.
	NoLock bool
	// AsOf is set if the repositories were observed as they were at an earlier time (-as-of). No step then writes to a
	// repository.
	AsOf string
	// Prune plans only the removal of the backups that no retention rule keeps (backup prune).
	Prune bool
	// First plans the backups that follow a run (Plan.FollowingBackups). These backups stop no manager, and nothing is
	// pruned.
	First bool
	// HasRecovered reports that the same command has just finished an interrupted recovery.
	HasRecovered bool
	// Schedules, if set, limits the plan to installing these schedules after a recovery (Plan.LaterSchedules).
	Schedules []document.LaterSchedule
	// ReplaceCredentials gives the installed schedules the storage credentials of this machine (-replace-credentials).
	ReplaceCredentials bool
	// Move selects the part of a move to other hosts that the plan covers.
	Move MoveRequest
	// Maintenance permits reboots and Docker upgrades. The zero value permits neither.
	Maintenance MaintenanceRequest
	// HelperSystems lists the platforms, such as "linux/amd64", for which a requeen binary is available to run on
	// hosts. A nil list means that one is available for every platform.
	HelperSystems []string
	// HelperLacks explains, by platform, why no requeen binary is available for the other platforms.
	HelperLacks map[string]HelperLack
	// Here describes the machine that builds the plan, and the keys that are available on that machine.
	Here Here
}

// HelperLack explains why no requeen binary is available for the hosts of a platform.
type HelperLack struct {
	Reason string // Reason is a clause that is appended to a sentence.
	Remedy string // Remedy is a sentence that names the missing file and where to put it.
}

// Here describes the machine on which requeen runs, and which keys and credentials are usable on that machine. It
// contains no secret values. The zero value adds no information to the configuration.
type Here struct {
	// Known reports whether the machine was inspected, which is the case unless the plan is built from a state file.
	// Only then does the plan warn about problems that could prevent decrypting the backups.
	Known bool
	// BootID and MachineID identify the machine, so that no plan reboots it.
	BootID, MachineID string
	// CannotSign maps the name of each repository with a verify_key to the reason why its private key is unusable.
	CannotSign map[string]string
	// KeySafety maps a repository's name to what this machine's credentials can do to its backups. It has only those
	// that a plan has listed in UntestedKeys.
	KeySafety map[string]state.Safety
	// OpensNone maps a repository's name to the public keys of its identity, if none of those keys is a recipient of
	// the repository.
	OpensNone map[string][]string
	// CannotDecrypt maps a repository's name to the reason why its identity file is unusable.
	CannotDecrypt map[string]string
	// Unset lists the environment variables that the configuration or a schedule needs, and that are not set.
	Unset []string
	// CredentialChecksums maps a backup block's name to a checksum of this machine's values for the storage credentials
	// of its schedule.
	CredentialChecksums map[string]string
	// CannotStore maps a repository's name to the reason why this machine can't write to it. Writing is only tested
	// when there are new hosts.
	CannotStore map[string]string
	// LoginLacks lists the repository logins and mounts that new hosts will need after a recovery, but will not have.
	LoginLacks []LoginLack
	// UnlockKey is the fingerprint of cluster.unlock_key, or "" if the key is not known.
	UnlockKey string
	// Restoring lists the IDs of the backups that a locally saved plan or an interrupted run restores. These backups
	// are never pruned.
	Restoring []string
	// Refusing lists the names of the managers on which a backup has recently failed. Another manager is backed up if
	// possible.
	Refusing []string
}

// MoveRequest selects the part of a move to other hosts that a plan covers. The zero value selects nothing.
type MoveRequest struct {
	// Ahead allows a backup whose data is copied to the new hosts ahead of the cut-over, if a move is declared.
	Ahead bool
	// CutOver plans the cut-over and nothing else. Arriving holds the observed hosts of the incoming nodes.
	CutOver  bool
	Arriving []state.Host
	// Stage plans one part of the move that Record describes.
	Stage  document.MoveStage
	Record *state.Move
}

// MaintenanceRequest permits reboots and Docker upgrades in a plan, and selects the nodes to reboot.
type MaintenanceRequest struct {
	// IsAllowed lets the plan upgrade Docker, reboot nodes and continue an unfinished maintenance. A plan that recovers
	// or restores anything does none of that.
	IsAllowed bool
	Reboot    document.RebootMode
	// ReviewedBoots holds the result of Plan.Boots for an earlier plan of the same request. A node that has rebooted
	// since then is not rebooted again.
	ReviewedBoots map[string]string
}

// LoginLack describes a login or a mount that a new host needs to reach a repository, but will not have.
type LoginLack struct {
	Backup, Repository, Node string // These are the names of the configuration blocks.
	// IsDirect is true if the host itself writes data to the repository, and false if only the schedule needs the
	// login.
	IsDirect bool
	Reason   string // Reason is a clause.
	Remedy   string // Remedy is one or more sentences.
}

// BackupTargetPrefix is the prefix of a -target value that names a backup block. A value without this prefix names a node.
const BackupTargetPrefix = "backup."
