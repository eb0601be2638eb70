package cmdline

import (
	"slices"
	"strings"
)

// Restore is a request to restore a backup, as the flags of plan and apply express it.
type Restore struct {
	// Backup is the value of -restore: an ID, a time, Latest, a result of WithWAL, AnyBackup or AnyTime.
	Backup string
	// Onto is the manager to restore on, AnyNode, or "" for the default.
	Onto                 string
	Only, Exclude, Files []string
	// Applies selects apply instead of plan.
	Applies bool
}

// Latest selects the newest backup.
const Latest = "latest"

const walSuffix = "+wal"

// WithWAL returns the value of -restore that adds all stored WAL to a backup's ID or to Latest.
func WithWAL(backup string) string { return strings.TrimSuffix(backup, walSuffix) + walSuffix }

// CutWAL returns the backup in a value of -restore, and whether the value asks for all stored WAL.
func CutWAL(argument string) (backup string, hasWAL bool) {
	if backup, hasWAL = strings.CutSuffix(argument, walSuffix); backup == "" {
		return argument, false
	}
	return backup, hasWAL
}

// These placeholders stand for a value that the user must choose.
const (
	AnyBackup = "ID"
	AnyTime   = "TIME"
	AnyNode   = "NODE"
)

// HasPlaceholder reports whether the user must fill in a value before the command can be planned.
func (r Restore) HasPlaceholder() bool {
	return r.Backup == AnyBackup || r.Backup == AnyTime || r.Onto == AnyNode
}

// From returns a copy of the request with another value of -restore.
func (r Restore) From(backup string) Restore {
	r.Backup = backup
	return r
}

// PlanRestore returns the request to plan a restore of some parts of a backup, or of all of it if there are none.
func PlanRestore(backup string, only ...string) Restore { return Restore{Backup: backup, Only: only} }

// ApplyRestore is PlanRestore for apply.
func ApplyRestore(backup string, only ...string) Restore {
	return Restore{Backup: backup, Only: only, Applies: true}
}

// Excluding returns a copy of the request that also leaves out the given parts.
func (r Restore) Excluding(parts ...string) Restore {
	r.Exclude = slices.Concat(r.Exclude, parts)
	return r
}

// WithFiles returns a copy of the request that restores only the given paths of its source.
func (r Restore) WithFiles(paths ...string) Restore {
	r.Files = paths
	return r
}

// OntoNode returns a copy of the request that restores on the given manager, or on the default one for "".
func (r Restore) OntoNode(name string) Restore {
	r.Onto = name
	return r
}

// StoredBackupPrefix starts the argument that names the backup among the unquoted arguments that a plan stores.
const StoredBackupPrefix = "-restore="

// WithStoredParts returns a copy of the request with the parts that unquoted -only and -exclude arguments name. Plans
// and the state record store a rollback's parts in that form.
func (r Restore) WithStoredParts(arguments []string) Restore {
	for _, argument := range arguments {
		switch name, value, _ := strings.Cut(argument, "="); name {
		case "-only":
			r.Only = slices.Concat(r.Only, strings.Split(value, ","))
		case "-exclude":
			r = r.Excluding(strings.Split(value, ",")...)
		}
	}
	return r
}

// Command returns the command line of the request, quoted for a shell.
func (r Restore) Command(i Invocation) string {
	line := []string{"requeen"}
	addFlag := func(name string, values ...string) {
		if len(values) > 0 && values[0] != "" {
			line = append(line, Flag(name, values...))
		}
	}
	addFlag("chdir", i.Chdir)
	if r.Applies {
		line = append(line, "apply")
	} else {
		line = append(line, "plan")
	}
	addFlag("as-of", i.AsOf)
	line = append(line, Flag("restore", r.Backup))
	addFlag("onto", r.Onto)
	addFlag("only", r.Only...)
	addFlag("exclude", r.Exclude...)
	for _, path := range r.Files {
		addFlag("files", path)
	}
	return strings.Join(line, " ")
}

// String returns the command line as plans, journals and JSON hold it: without the flags of an Invocation.
func (r Restore) String() string { return r.Command(Invocation{}) }
