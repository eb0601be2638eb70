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
	// GuardPrelude defines the functions that lock the host and check its machine ID, run token, tools and free space.
	GuardPrelude = JoinEmbeddedScripts("first_line", "unit_directory", "sync", "needrestart", "guard")
	// SyncPrelude defines the functions that flush files to disk and record failed flushes.
	SyncPrelude = JoinEmbeddedScripts("sync")
	// ListRunsAndLeftoversPrelude defines the functions that list the backup runs, recoveries and set-aside data on a host.
	ListRunsAndLeftoversPrelude = JoinEmbeddedScripts("first_line", "list")
	// RecoveryPrelude defines the functions that the scripts of a swarm recovery share.
	RecoveryPrelude = GuardPrelude + JoinEmbeddedScripts("mounts") + recoveryFunctions

	// dependentRestartFunctions defines the functions that restart the units and containers which stop together with an
	// engine. It embeds the script of its own systemd unit, so that it works as part of any script.
	dependentRestartFunctions = JoinEmbeddedScripts("along") + "start_along() { printf '%s' " +
		Quote(JoinEmbeddedScripts("start_along")) + "; }\n"
	recoveryFunctions = dependentRestartFunctions + JoinEmbeddedScripts("last_words", "surgery")
)

// Scripts that observe a host, and change nothing.
var (
	// ProbeHost prints the facts about a host and its engine as key=value lines.
	ProbeHost = JoinEmbeddedScripts("first_line", "mounts", "list", "records", "schedules",
		"logins", "access", "host_keys", "last_words", "failure",
		"restic_version", "probe")
	// ProbeRecords takes the arguments of ProbeHost, and prints only the part of its output that a backup changes.
	ProbeRecords = JoinEmbeddedScripts("first_line", "list", "records") + `dir=$1 cluster=$4; list_records`
	// InspectPaths prints the mount table, and the kind, owner and symbolic links of each given path.
	InspectPaths = JoinEmbeddedScripts("paths")
	// PrintAncestorInodes prints the device and inode of each given directory and of its parents.
	PrintAncestorInodes = GuardPrelude + JoinEmbeddedScripts("beside")
	// CompareContainerMountsWithHost compares the files that containers see at their mounts with the host's.
	CompareContainerMountsWithHost = GuardPrelude + JoinEmbeddedScripts("inside")
	// PrintMountTables prints the mount tables of the host and of every other mount namespace.
	PrintMountTables = GuardPrelude + JoinEmbeddedScripts("mounters")
	// AddWAL unpacks WAL files into a staged data directory.
	AddWAL = GuardPrelude + JoinEmbeddedScripts("add_wal")
	// FindDatabases prints the processes that may be database servers, and the database files in a directory.
	FindDatabases = GuardPrelude + JoinEmbeddedScripts("databases")
	// ArchiveLiveRaftLog writes a tar archive of the certificates, snapshots and raft log of an engine that may be
	// running.
	ArchiveLiveRaftLog = GuardPrelude + JoinEmbeddedScripts("read_live")
	// MeasureDirectories prints the size and the newest modification time of each given directory.
	MeasureDirectories = JoinEmbeddedScripts("local_copies")
	// IdentifyDirectories prints the inode and birth time of directories, and the mount tables of containers.
	IdentifyDirectories = JoinEmbeddedScripts("directories")
	// ListFiles prints the size, modification time and path of the regular files below a directory.
	ListFiles = JoinEmbeddedScripts("list_files")
	// FindRestic prints the path and version of the host's own restic, and the host's platform.
	FindRestic = JoinEmbeddedScripts("restic_version") + `say_restic; echo; echo "uname=$(uname -sm)"`
)

// Scripts that back up a swarm's state.
var (
	// BeginBackupRun checks the host and starts the transient systemd unit of a backup run.
	BeginBackupRun = GuardPrelude + JoinEmbeddedScripts("begin")
	// BackupUnitScript is the script of a backup run's systemd unit. It stops the engine, copies the swarm directory, and
	// starts and unlocks the engine. For a live backup it only copies.
	BackupUnitScript = dependentRestartFunctions + JoinEmbeddedScripts("backup_unit")
	// RecordUnconfiguredSwarmDisk records the disk that holds the swarm directory, if neither fstab nor a mount unit names that
	// disk.
	RecordUnconfiguredSwarmDisk = GuardPrelude + JoinEmbeddedScripts("mounts", "note_disk")
	// RemoveBackupRunFiles removes the files that a backup run has left on the host.
	RemoveBackupRunFiles = GuardPrelude + JoinEmbeddedScripts("remove")
	// StartOrRestartEngine starts a stopped engine, or restarts a running one.
	StartOrRestartEngine = RecoveryPrelude + JoinEmbeddedScripts("start")
)

// Complete scripts for a swarm recovery.
var (
	// HoldHostLock checks the host and holds its lock until standard input ends, while the caller uses the engine's
	// API.
	HoldHostLock = GuardPrelude + recoveryFunctions + JoinEmbeddedScripts("guarded")
	// RemoveSetAsideSwarmDir removes a swarm directory that a recovery has set aside or staged.
	RemoveSetAsideSwarmDir = GuardPrelude + JoinEmbeddedScripts("mounts", "needed", "remove_aside")
)

// The operations of a swarm recovery. Each is a fragment that must follow RecoveryPrelude.
var (
	// KeepEngineStopped stops an engine and keeps it from starting, even after a reboot.
	KeepEngineStopped = JoinEmbeddedScripts("hold")
	// FenceEngine stops an engine, keeps it from starting, and moves its raft state aside.
	FenceEngine = JoinEmbeddedScripts("fence")
	// StageSwarmDir unpacks a prepared swarm directory next to the one in use.
	StageSwarmDir = JoinEmbeddedScripts("stage")
	// SwapSwarmDir replaces the swarm directory in use with the staged one.
	SwapSwarmDir = JoinEmbeddedScripts("swap")
	// UnblockAndStartEngine starts an engine that a recovery has kept from starting.
	UnblockAndStartEngine = JoinEmbeddedScripts("lift")
	// AbandonRecovery abandons a recovery that has replaced nothing on the host, and starts the engine again.
	AbandonRecovery = JoinEmbeddedScripts("give_up")
	// SetCertificatesAside moves a stopped engine's swarm certificates aside, so that the host joins as a new node.
	SetCertificatesAside = JoinEmbeddedScripts("certificates_aside")
	// ReplaceNodeKey replaces a stopped engine's node key with the key on standard input.
	ReplaceNodeKey = JoinEmbeddedScripts("node_key")
	// ArchiveStoppedSwarmDir writes a tar archive of the swarm directory of an engine that a recovery keeps stopped.
	ArchiveStoppedSwarmDir = JoinEmbeddedScripts("read_held")
)

// Scripts that back up and restore the applications' data.
var (
	// ArchiveData writes a tar archive of a directory or a single file.
	ArchiveData = GuardPrelude + JoinEmbeddedScripts("mounts", "tar_options", "data_tar", "data")
	// ResticBackup runs restic backup on the files that the helper process has prepared.
	ResticBackup = GuardPrelude + JoinEmbeddedScripts("restic", "data_restic")
	// ResticBackupStream adds the helper process's output to a restic repository, as one file.
	ResticBackupStream = GuardPrelude + JoinEmbeddedScripts("restic", "data_stream")
	// EnsureResticPassword prints the restic password that the host stores under a name. If the host has none, it
	// stores the one on standard input.
	EnsureResticPassword = GuardPrelude + JoinEmbeddedScripts("restic_password")
	// ListResticPasswords prints the restic passwords that the host stores under names with a prefix.
	ListResticPasswords = GuardPrelude + JoinEmbeddedScripts("restic_passwords")
	// ManageContainerDefinitions stores, prints or deletes the definitions of stopped containers.
	ManageContainerDefinitions = GuardPrelude + JoinEmbeddedScripts("stopped")
	// RunConfiguredCommand runs a command from the configuration as root, while it holds the host's lock.
	RunConfiguredCommand = GuardPrelude + JoinEmbeddedScripts("data_command")
	// ArchiveWhilePaused copies files while their containers are paused, and writes the copy as a tar archive.
	ArchiveWhilePaused = GuardPrelude + JoinEmbeddedScripts("tar_options", "data_paused")
	// PauseContainers pauses containers until standard input ends or a time limit is reached.
	PauseContainers = GuardPrelude + JoinEmbeddedScripts("data_pause")
	// RunReadHelper runs the helper process that watches directories for changes while restic reads them.
	RunReadHelper = GuardPrelude + JoinEmbeddedScripts("data_helper")
	// CreateLinksAndDirectory creates the symbolic links and the directory that a bind mount needs.
	CreateLinksAndDirectory = GuardPrelude + JoinEmbeddedScripts("mounts", "make_mounts")
	// SyncDisks flushes the file systems of requeen and of the engine, and tracks image loads that are not flushed yet.
	SyncDisks = GuardPrelude + JoinEmbeddedScripts("sync_disks")
	// RunFillHelper runs one stage of "host-helper fill", which restores data into empty directories and keeps a move's
	// copies.
	RunFillHelper = GuardPrelude + JoinEmbeddedScripts("fill")
	// RestoreFiles unpacks individual files for a restore, or runs the helper process that moves them into place.
	RestoreFiles = GuardPrelude + JoinEmbeddedScripts("unpack", "put_back")
	// CheckDiskMounted fails if the disk that belongs at an empty directory is not mounted.
	CheckDiskMounted = GuardPrelude + JoinEmbeddedScripts("mounts", "data_mounted")
	// RecordDumpRestore records the progress of a database restore from a dump, and stores a dump of the former data.
	RecordDumpRestore = GuardPrelude + JoinEmbeddedScripts("dump_aside")
	// RunDataRestoreStage runs one stage of the restore of a directory or a file, such as unpacking or swapping.
	RunDataRestoreStage = dataRestoreFunctions + JoinEmbeddedScripts("restore_data")
	// SwapStagedData swaps in the staged data of several restores.
	SwapStagedData = dataRestoreFunctions + "restore_one() (\n" + JoinEmbeddedScripts("restore_data") + ")\n" +
		JoinEmbeddedScripts("restore_swap")
	dataRestoreFunctions = GuardPrelude +
		JoinEmbeddedScripts("mounts", "needed", "unpack", "restic", "restore_inside", "restore_stage", "restore_excluded")
	// RemoveSetAsideData removes former data that a restore has set aside.
	RemoveSetAsideData = GuardPrelude + JoinEmbeddedScripts("mounts", "needed", "remove_data_aside")
)

// Scripts that start drills and sandboxes, and the scripts of their systemd units.
var (
	// StartDrill starts a systemd unit in which an isolated engine boots a prepared swarm directory.
	StartDrill = GuardPrelude + JoinEmbeddedScripts("drill_host", "drill")
	// DrillUnitScript is the script of the systemd unit that runs a drill's engine, in memory and without a network.
	DrillUnitScript = JoinEmbeddedScripts("drill_apart", "drill_unit")
	// StartDataDrill starts a systemd unit that unpacks an application's data in isolation and checks it with a
	// command.
	StartDataDrill = GuardPrelude + JoinEmbeddedScripts("drill_data")
	// DataDrillUnitScript is the script of the systemd unit that unpacks and checks an application's data in a drill.
	DataDrillUnitScript = JoinEmbeddedScripts("drill_apart", "unpack", "drill_data_unit")

	// StartSandbox chooses a sandbox's resource limits, and starts its systemd unit.
	StartSandbox = GuardPrelude + JoinEmbeddedScripts("drill_host", "sandbox")
	// SandboxUnitScript is the script of a sandbox's systemd unit. It builds the sandbox's root file system.
	SandboxUnitScript = JoinEmbeddedScripts("drill_apart", "sandbox_unit")
	// SandboxInitScript is the first process of a sandbox. It starts the engine, and reports memory and disk shortages.
	SandboxInitScript = JoinEmbeddedScripts("drill_apart", "sandbox_init")
)

// Scripts that reboot a host or install Docker on it.
var (
	// AskNeedsRestarting prints whether needs-restarting asks for a reboot.
	AskNeedsRestarting = JoinEmbeddedScripts("needs_restarting")
	// CheckCommand fails if a shell command can't be started.
	CheckCommand = JoinEmbeddedScripts("check_command")
	// RunPreparation runs a command in a transient systemd unit, and prints how it has ended.
	RunPreparation = GuardPrelude + JoinEmbeddedScripts("install_prepare", "restart_status")
	// Reboot starts a reboot, unless the host has another boot ID by now.
	Reboot = RecoveryPrelude + JoinEmbeddedScripts("restart", "reboot")
	// BeginInstall starts the transient systemd unit of an installation.
	BeginInstall = RecoveryPrelude + JoinEmbeddedScripts("restart", "install")
	// InstallUnit is the script of that unit. It runs the configured command, and restarts the engine.
	InstallUnit = JoinEmbeddedScripts("install_unit")
	// FinishRestart starts the containers and units that a reboot or an installation has stopped.
	FinishRestart = RecoveryPrelude + JoinEmbeddedScripts("restart", "restart_finish")
	// PrintRestartStatus prints the host's boot ID, and how far its last installation has come.
	PrintRestartStatus = GuardPrelude + JoinEmbeddedScripts("restart_status")
)

// Scripts that write the records which later plans read.
var (
	// WriteAppliedBackupSettings replaces the host's record of the backup settings that were last applied.
	WriteAppliedBackupSettings = GuardPrelude + JoinEmbeddedScripts("record_protection")
	// WriteStateRecordCopy replaces the host's copy of a cluster's state record.
	WriteStateRecordCopy = GuardPrelude + JoinEmbeddedScripts("record_copy")
	// RecordRun adds a run to the host's history of a cluster.
	RecordRun = GuardPrelude + JoinEmbeddedScripts("record_run")
)

// Scripts that manage schedules and their SSH access.
var (
	// InstallSchedule installs a schedule's files and systemd units.
	InstallSchedule = GuardPrelude + JoinEmbeddedScripts("textfile", "schedule_put")
	// RemoveSchedule removes a schedule's timer, service and files.
	RemoveSchedule = GuardPrelude + JoinEmbeddedScripts("textfile", "schedule_take")
	// RecordPreflightVerdict records the verdict of a schedule's preflight check.
	RecordPreflightVerdict = GuardPrelude + JoinEmbeddedScripts("schedule_mark")
	// RunAsSchedule runs a requeen command in a temporary copy of a schedule's systemd service.
	RunAsSchedule = GuardPrelude + JoinEmbeddedScripts("schedule_twin")

	// ManageScheduleKey creates or removes a schedule's SSH key, and its ssh_config entries for nodes and SFTP servers.
	ManageScheduleKey = GuardPrelude + JoinEmbeddedScripts("own_key")
	// UpdateAuthorizedKeys adds, replaces or removes a schedule's line in authorized_keys.
	UpdateAuthorizedKeys = GuardPrelude + JoinEmbeddedScripts("logins", "grant")
)

// JoinEmbeddedScripts concatenates the embedded script files with the given names, which omit ".sh". It panics if a
// file is missing.
func JoinEmbeddedScripts(names ...string) string {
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

// NameForRunLog returns a short name for a command in the run log: the name of the script's last embedded file, followed by
// any text after that file. A script without an embedded file is returned with its arguments. The arguments of an
// embedded file are omitted, because they may contain a command from the configuration.
func NameForRunLog(script string, args []string) string {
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

// Scripts for the seal of a copy.
var (
	// SealFilter is the file on a host that loads, checks and removes its packet filter.
	SealFilter = JoinEmbeddedScripts("seal_filter")
	// InstallSeal installs and loads SealFilter, or removes it.
	InstallSeal = GuardPrelude + JoinEmbeddedScripts("seal_install")
	// ReadSeal prints what the installed filter allows, and whether it is loaded.
	ReadSeal = JoinEmbeddedScripts("seal_read")
)
