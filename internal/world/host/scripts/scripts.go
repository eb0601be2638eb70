// Package scripts holds the POSIX shell scripts that run on hosts, and says which files each is
// made of. A file alone is a fragment: it uses the functions and variables of those before it.
package scripts

import (
	"embed"
	"strings"
)

//go:embed *.sh
var files embed.FS

var (
	// What scripts begin with.
	Guard   = Join("first_line", "unit_directory", "sync", "needrestart", "guard")
	Sync    = Join("sync")
	List    = Join("first_line", "list")
	Surgery = Guard + Join("mounts") + surgery

	// Observation.
	Probe       = Join("first_line", "mounts", "list", "schedules", "logins", "access", "host_keys", "last_words", "failure", "restic_version", "probe")
	Paths       = Join("paths")
	Beside      = Guard + Join("beside")
	Inside      = Guard + Join("inside")
	Mounters    = Guard + Join("mounters")
	Databases   = Guard + Join("databases")
	ReadLive    = Guard + Join("read_live")
	LocalCopies = Join("local_copies")
	Directories = Join("directories")
	ListFiles   = Join("list_files")

	// The backup of a swarm.
	Begin      = Guard + Join("begin")
	BackupUnit = along + Join("backup_unit")
	NoteDisk   = Guard + Join("mounts", "note_disk")
	Remove     = Guard + Join("remove")
	Start      = Surgery + Join("start")

	// Recovery.
	Guarded     = Guard + surgery + Join("guarded")
	RemoveAside = Guard + Join("mounts", "needed", "remove_aside")

	// The operations of a recovery. Each follows Surgery.
	Hold              = Join("hold")
	Fence             = Join("fence")
	Stage             = Join("stage")
	Swap              = Join("swap")
	Lift              = Join("lift")
	GiveUp            = Join("give_up")
	CertificatesAside = Join("certificates_aside")
	NodeKey           = Join("node_key")
	ReadHeld          = Join("read_held")

	// Application data.
	Data            = Guard + Join("mounts", "tar_options", "data_tar", "data")
	DataRestic      = Guard + Join("restic", "data_restic")
	DataStream      = Guard + Join("restic", "data_stream")
	ResticPassword  = Guard + Join("restic_password")
	ResticPasswords = Guard + Join("restic_passwords")
	Stopped         = Guard + Join("stopped")
	DataCommand     = Guard + Join("data_command")
	DataPaused      = Guard + Join("tar_options", "data_paused")
	DataPause       = Guard + Join("data_pause")
	DataHelper      = Guard + Join("data_helper")
	MakeMounts      = Guard + Join("mounts", "make_mounts")
	SyncDisks       = Guard + Join("sync_disks")
	Fill            = Guard + Join("fill")
	PutBack         = Guard + Join("unpack", "put_back")
	DataMounted     = Guard + Join("mounts", "data_mounted")
	DumpAside       = Guard + Join("dump_aside")
	RestoreData     = Guard + Join("mounts", "needed", "unpack", "restic", "restore_inside", "restore_stage", "restore_excluded", "restore_data")
	RemoveDataAside = Guard + Join("mounts", "needed", "remove_data_aside")

	FindRestic = Join("restic_version") + `say_restic; echo; echo "uname=$(uname -sm)"`

	// Drills, and the units that they start.
	Drill         = Guard + Join("drill_host", "drill")
	DrillUnit     = Join("drill_apart", "drill_unit")
	DrillData     = Guard + Join("drill_data")
	DrillDataUnit = Join("drill_apart", "unpack", "drill_data_unit")

	// A sandbox: the command that starts its unit, the unit, and its first process.
	Sandbox     = Guard + Join("drill_host", "sandbox")
	SandboxUnit = Join("drill_apart", "sandbox_unit")
	SandboxInit = Join("drill_apart", "sandbox_init")

	// The record that plans compare a configuration with.
	RecordProtection = Guard + Join("record_protection")
	RecordCopy       = Guard + Join("record_copy")

	// Schedules.
	SchedulePut  = Guard + Join("textfile", "schedule_put")
	ScheduleTake = Guard + Join("textfile", "schedule_take")
	ScheduleMark = Guard + Join("schedule_mark")
	ScheduleTwin = Guard + Join("schedule_twin")

	// The ssh logins of schedules.
	OwnKey = Guard + Join("own_key")
	Grant  = Guard + Join("logins", "grant")

	// along.sh writes the script of its unit itself, wherever it stands.
	along   = Join("along") + "start_along() { printf '%s' " + Quote(Join("start_along")) + "; }\n"
	surgery = along + Join("last_words", "surgery")
)

// Join returns the text of the files with these names, given without ".sh". It panics if one is missing.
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

// Describe names a command in the log: by the last file of its script, or else by the script and
// its arguments. The arguments of a file are left out, since they may be a command of the configuration.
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

// Quote makes s one word of a POSIX shell.
func Quote(s string) string {
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
