package draft

import (
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// Input is all that a plan is made from.
type Input struct {
	Config *schema.Config
	State  *state.State
	Now    time.Time // read once by the caller; stored as PlannedAt
	// Zone is that of the days and clock times in Restore; nil = UTC.
	Zone        *time.Location
	ToolVersion string
	Backup      bool // every backup is asked for, whatever the age of the newest
	// Create makes the declared swarm of empty hosts (-create). It changes no plan for the swarm that it has made.
	Create bool
	// Made are the backup blocks whose backup was asked for and is there already, since an interrupted
	// run with the same request was finished.
	Made []string
	// Quick limits the backups that are asked for to these applications, such as application.shop. Such a backup
	// counts for nothing in its block.
	Quick []string
	// AfterRestore is set if the backup is made only because a restore has ended.
	AfterRestore *state.AfterRestore
	// Restore asks for a restore of this backup (an ID, "latest", or a time such as "yesterday"), also where
	// the swarm is well; Onto names the manager, "" leaves it to the configuration.
	Restore, Onto string
	// Only and Exclude say which parts of a backup are restored: PartSwarm, and its data
	// by kind and name; without Only all that is not excluded.
	Only, Exclude []string
	// SkipBackup rolls applications back without a backup of what is replaced (-skip-backup).
	SkipBackup bool
	// Files are the clean, relative paths that are put back into the one volume or directory of Only (-files).
	Files []string
	// Targets make the plan a partial one: names of declared nodes, and "backup."
	// with the name of a declared backup (-target).
	Targets []string
	// NoLock plans what runs without any repository's lock (-lock=false): nothing
	// is written to a repository then, and nothing that another run may be storing
	// is removed from a host.
	NoLock bool
	// AsOf is set where the repositories were observed as they once were (-as-of). No step writes to one.
	AsOf string
	// Prune plans the removal of backups that no rule keeps, and nothing else
	// (backup prune).
	Prune bool
	// First plans the backups that follow a run (Plan.FollowingBackups): they stop no manager, and no
	// backup is removed.
	First bool
	// HasRecovered reports that the same command has just finished an interrupted recovery.
	HasRecovered bool
	// Schedules plans these schedules, which follow a recovery (Plan.LaterSchedules), and nothing else.
	Schedules []document.LaterSchedule
	// Move is what the plan does for a move.
	Move MoveRequest
	// HelperSystems are the systems ("linux/amd64") for which a helper is at
	// hand; nil says that there is one for any.
	HelperSystems []string
	// HelperLacks say why there is none for other systems, by system.
	HelperLacks map[string]HelperLack
	// Here is what is at hand where the plan is made.
	Here Here
}

// HelperLack is why there is no requeen program for the hosts of a system.
type HelperLack struct {
	Reason string // a clause
	Remedy string // a sentence that names the file, and where it belongs
}

// Here is what is known of the machine on which requeen runs and of the secrets that
// are at hand on it. Nothing of it is secret. The zero Here knows nothing, and says
// no more than the configuration does.
type Here struct {
	// Known tells that this was looked at, as it is but for a plan that is made from a
	// file: only then does the plan say what could keep the backups from being opened.
	Known bool
	// CannotSign says of repositories with a verify_key, by name, why the private key
	// does not serve.
	CannotSign map[string]string
	// IdentityOn are the declared nodes on whose machine a repository's identity lies,
	// by the repository's name.
	IdentityOn map[string]string
	// OpensNone are the public keys of a repository's identity, by the repository's name, where
	// none of them is a recipient.
	OpensNone map[string][]string
	// CannotDecrypt says why the identity file of a repository can't be used, by the repository's name.
	CannotDecrypt map[string]string
	// Unset are the environment variables that the configuration or a schedule asks for, and that are not set.
	Unset []string
	// CannotStore says why this machine can't write to a repository, by its name. It is only tried for new hosts.
	CannotStore map[string]string
	// LoginLacks are the logins and mounts that new hosts need for repositories after a recovery, and will not have.
	LoginLacks []LoginLack
	// UnlockKey is the fingerprint of cluster.unlock_key, "" where it is not known.
	UnlockKey string
	// Restoring are the IDs of backups that a plan which was saved here, or a run that
	// was cut, restores: none of them is pruned.
	Restoring []string
	// Refusing are the managers, by their names, of which no backup could be made lately:
	// another is copied where one can be.
	Refusing []string
}

// MoveRequest is what a plan is to do for a move. The zero value is nothing.
type MoveRequest struct {
	// Ahead lets the plan make a backup that is copied ahead, if a move is declared.
	Ahead bool
	// CutOver plans the cut-over and nothing else. Arriving are the hosts of the incoming nodes.
	CutOver  bool
	Arriving []state.Host
	// Stage plans one part of the move that Record describes.
	Stage  document.MoveStage
	Record *state.Move
}

// LoginLack is the access to a repository, by a login or a mount, that a new host will not have.
type LoginLack struct {
	Backup, Repository, Node string // the labels of the blocks
	IsDirect                 bool   // the host writes data there itself; else only the schedule needs the login
	Reason                   string // a clause
	Remedy                   string // a sentence or more
}

// TargetBackup stands before the name of a backup among the targets of a plan; a
// target without it is the name of a node.
const TargetBackup = "backup."
