// Package scripts embeds the POSIX shell scripts that requeen runs on hosts, and assembles each script from its files.
// A single file is only a fragment, which uses the functions and variables of the files before it.
package scripts

import (
	"embed"
	"strings"
)

//go:embed *.sh
var files embed.FS

// Preludes, which define the shell functions that other scripts use.
var (
	// Guard defines the functions that lock the host and check its machine ID, run token, tools and free space.
	Guard = Join("first_line", "unit_directory", "sync", "needrestart", "guard")
	// Sync defines the functions that flush files to disk and record failed flushes.
	Sync = Join("sync")
	// List defines the functions that list the backup runs, recoveries and set-aside data on a host.
	List = Join("first_line", "list")
	// Surgery defines the functions that the scripts of a swarm recovery share.
	Surgery = Guard + Join("mounts") + surgery

	// along defines the functions that restart the units and containers which stop together with an engine. It embeds
	// the script of its own systemd unit, so that it works as part of any script.
	along   = Join("along") + "start_along() { printf '%s' " + Quote(Join("start_along")) + "; }\n"
	surgery = along + Join("last_words", "surgery")
)

// Scripts that observe a host, and change nothing.
var (
	// Probe prints the facts about a host and its engine as key=value lines.
	Probe = Join("first_line", "mounts", "list", "schedules", "logins", "access", "host_keys", "last_words", "failure",
		"restic_version", "probe")
	// Paths prints the mount table, and the kind, owner and symbolic links of each given path.
	Paths = Join("paths")
	// Beside prints the device and inode of each given directory and of its parents.
	Beside = Guard + Join("beside")
	// Inside compares the files that containers see at their mounts with the host's.
	Inside = Guard + Join("inside")
	// Mounters prints the mount tables of the host and of every other mount namespace.
	Mounters = Guard + Join("mounters")
	// Databases prints the processes that may be database servers, and the database files in a directory.
	Databases = Guard + Join("databases")
	// ReadLive writes a tar archive of the certificates, snapshots and raft log of an engine that may be running.
	ReadLive = Guard + Join("read_live")
	// LocalCopies prints the size and the newest modification time of each given directory.
	LocalCopies = Join("local_copies")
	// Directories prints the inode and birth time of directories, and the mount tables of containers.
	Directories = Join("directories")
	// ListFiles prints the size, modification time and path of the regular files below a directory.
	ListFiles = Join("list_files")
	// FindRestic prints the path and version of the host's own restic, and the host's platform.
	FindRestic = Join("restic_version") + `say_restic; echo; echo "uname=$(uname -sm)"`
)

// Scripts that back up a swarm's state.
var (
	// Begin checks the host and starts the transient systemd unit of a backup run.
	Begin = Guard + Join("begin")
	// BackupUnit is the script of a backup run's systemd unit. It stops the engine, copies the swarm directory, and
	// starts and unlocks the engine. For a live backup it only copies.
	BackupUnit = along + Join("backup_unit")
	// NoteDisk records the disk that holds the swarm directory, if neither fstab nor a mount unit names that disk.
	NoteDisk = Guard + Join("mounts", "note_disk")
	// Remove removes the files that a backup run has left on the host.
	Remove = Guard + Join("remove")
	// Start starts a stopped engine, or restarts a running one.
	Start = Surgery + Join("start")
)

// Complete scripts for a swarm recovery.
var (
	// Guarded checks the host and holds its lock until standard input ends, while the caller uses the engine's API.
	Guarded = Guard + surgery + Join("guarded")
	// RemoveAside removes a swarm directory that a recovery has set aside or staged.
	RemoveAside = Guard + Join("mounts", "needed", "remove_aside")
)

// The operations of a swarm recovery. Each is a fragment that must follow RecoveryPrelude.
var (
	// Hold stops an engine and keeps it from starting, even after a reboot.
	Hold = Join("hold")
	// Fence stops an engine, keeps it from starting, and moves its raft state aside.
	Fence = Join("fence")
	// Stage unpacks a prepared swarm directory next to the one in use.
	Stage = Join("stage")
	// Swap replaces the swarm directory in use with the staged one.
	Swap = Join("swap")
	// Lift starts an engine that a recovery has kept from starting.
	Lift = Join("lift")
	// GiveUp abandons a recovery that has replaced nothing on the host, and starts the engine again.
	GiveUp = Join("give_up")
	// CertificatesAside moves a stopped engine's swarm certificates aside, so that the host joins as a new node.
	CertificatesAside = Join("certificates_aside")
	// NodeKey replaces a stopped engine's node key with the key on standard input.
	NodeKey = Join("node_key")
	// ReadHeld writes a tar archive of the swarm directory of an engine that a recovery keeps stopped.
	ReadHeld = Join("read_held")
)

// Scripts that back up and restore the applications' data.
var (
	// Data writes a tar archive of a directory or a single file.
	Data = Guard + Join("mounts", "tar_options", "data_tar", "data")
	// DataRestic runs restic backup on the files that the helper process has prepared.
	DataRestic = Guard + Join("restic", "data_restic")
	// DataStream adds the helper process's output to a restic repository, as one file.
	DataStream = Guard + Join("restic", "data_stream")
	// ResticPassword prints the restic password that the host stores under a name. If the host has none, it stores the
	// one on standard input.
	ResticPassword = Guard + Join("restic_password")
	// ResticPasswords prints the restic passwords that the host stores under names with a prefix.
	ResticPasswords = Guard + Join("restic_passwords")
	// Stopped stores, prints or deletes the definitions of stopped containers.
	Stopped = Guard + Join("stopped")
	// DataCommand runs a command from the configuration as root, while it holds the host's lock.
	DataCommand = Guard + Join("data_command")
	// DataPaused copies files while their containers are paused, and writes the copy as a tar archive.
	DataPaused = Guard + Join("tar_options", "data_paused")
	// DataPause pauses containers until standard input ends or a time limit is reached.
	DataPause = Guard + Join("data_pause")
	// DataHelper runs the helper process that watches directories for changes while restic reads them.
	DataHelper = Guard + Join("data_helper")
	// MakeMounts creates the symbolic links and the directory that a bind mount needs.
	MakeMounts = Guard + Join("mounts", "make_mounts")
	// SyncDisks flushes the file systems of requeen and of the engine, and tracks image loads that are not flushed yet.
	SyncDisks = Guard + Join("sync_disks")
	// Fill runs one stage of "host-helper fill", which restores data into empty directories and keeps a move's copies.
	Fill = Guard + Join("fill")
	// PutBack unpacks individual files for a restore, or runs the helper process that moves them into place.
	PutBack = Guard + Join("unpack", "put_back")
	// DataMounted fails if the disk that belongs at an empty directory is not mounted.
	DataMounted = Guard + Join("mounts", "data_mounted")
	// DumpAside records the progress of a database restore from a dump, and stores a dump of the former data.
	DumpAside = Guard + Join("dump_aside")
	// RestoreData runs one stage of the restore of a directory or a file, such as unpacking or swapping.
	RestoreData = Guard + Join("mounts", "needed", "unpack", "restic", "restore_inside", "restore_stage",
		"restore_excluded", "restore_data")
	// RemoveDataAside removes former data that a restore has set aside.
	RemoveDataAside = Guard + Join("mounts", "needed", "remove_data_aside")
)

// Scripts that start drills and sandboxes, and the scripts of their systemd units.
var (
	// Drill starts a systemd unit in which an isolated engine boots a prepared swarm directory.
	Drill = Guard + Join("drill_host", "drill")
	// DrillUnit is the script of the systemd unit that runs a drill's engine, in memory and without a network.
	DrillUnit = Join("drill_apart", "drill_unit")
	// DrillData starts a systemd unit that unpacks an application's data in isolation and checks it with a command.
	DrillData = Guard + Join("drill_data")
	// DrillDataUnit is the script of the systemd unit that unpacks and checks an application's data in a drill.
	DrillDataUnit = Join("drill_apart", "unpack", "drill_data_unit")

	// Sandbox chooses a sandbox's resource limits, and starts its systemd unit.
	Sandbox = Guard + Join("drill_host", "sandbox")
	// SandboxUnit is the script of a sandbox's systemd unit. It builds the sandbox's root file system.
	SandboxUnit = Join("drill_apart", "sandbox_unit")
	// SandboxInit is the first process of a sandbox. It starts the engine, and reports memory and disk shortages.
	SandboxInit = Join("drill_apart", "sandbox_init")
)

// Scripts that write the records which later plans read.
var (
	// RecordProtection replaces the host's record of the backup settings that were last applied.
	RecordProtection = Guard + Join("record_protection")
	// RecordCopy replaces the host's copy of a cluster's state record.
	RecordCopy = Guard + Join("record_copy")
)

// Scripts that manage schedules and their SSH access.
var (
	// SchedulePut installs a schedule's files and systemd units.
	SchedulePut = Guard + Join("textfile", "schedule_put")
	// ScheduleTake removes a schedule's timer, service and files.
	ScheduleTake = Guard + Join("textfile", "schedule_take")
	// ScheduleMark records the verdict of a schedule's preflight check.
	ScheduleMark = Guard + Join("schedule_mark")
	// ScheduleTwin runs a requeen command in a temporary copy of a schedule's systemd service.
	ScheduleTwin = Guard + Join("schedule_twin")

	// OwnKey creates or removes a schedule's SSH key, and its ssh_config entries for nodes and SFTP servers.
	OwnKey = Guard + Join("own_key")
	// Grant adds, replaces or removes a schedule's line in authorized_keys.
	Grant = Guard + Join("logins", "grant")
)

// Join concatenates the embedded script files with the given names, which omit ".sh". It panics if a file is missing.
func Join(names ...string) string {
	var script strings.Builder
	for _, name := range names {
		text, err := files.ReadFile(name + ".sh")
		if err != nil {
			panic(err)
		}
		script.Write(text)
	}
	return script.String()
}

// Describe returns a short name for a command in the run log: the name of the script's last embedded file, followed by
// any text after that file. A script without an embedded file is returned with its arguments. The arguments of an
// embedded file are omitted, because they may contain a command from the configuration.
func Describe(script string, args []string) string {
	name, end := "", 0
	entries, _ := files.ReadDir(".")
	for _, f := range entries {
		text, _ := files.ReadFile(f.Name())
		if at := strings.Index(script[end:], string(text)); at >= 0 {
			name, end = f.Name(), end+at+len(text)
		}
	}
	own := strings.Join(strings.Fields(script[end:]), " ")
	if name != "" {
		return strings.TrimSpace(name + " " + own)
	}
	return strings.Join(append([]string{own}, args...), " ")
}

// Quote quotes s so that a POSIX shell reads it as one word.
func Quote(s string) string {
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
