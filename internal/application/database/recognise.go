package database

import (
	"maps"
	"regexp"
	"slices"
)

// Server holds the rules that recognise a running database server by the name of its process and by the files in its
// data directory. No name or pattern may contain white space.
type Server struct {
	// Processes are the server's process names as /proc/PID/comm shows them, at most 15 characters long.
	Processes []string
	// Lock is the name of a file that the server holds open in its data directory, which reveals that directory. If the
	// name is "", the data directory is the process's working directory.
	Lock string
	// Log is the glob pattern of an append-only log. A server that has such a file open would start from it, so a
	// snapshot is not a sufficient backup.
	Log string
	// NeedsAddress reports that Snapshot.Login needs the server's process title and listening sockets.
	NeedsAddress bool
	// DatalessProcessTitle matches the title of a process that has the server's name but keeps no data, such as Redis
	// Sentinel. It works only if NeedsAddress is set.
	DatalessProcessTitle *regexp.Regexp

	// Entries are the names in the data directory that the functions of this Server examine.
	Entries []string
	// Matches reports whether a data directory belongs to this kind of database. If the function is nil, every
	// directory does.
	Matches func(Directory) bool
	// IsSpread reports whether some of the server's files lie outside its data directory. If IsSpread is nil, they
	// never do.
	IsSpread func(Directory) bool
	// DataFiles matches the paths of the server's data files, relative to the data directory. A mount below that
	// directory counts as part of the database only if it contains such a file. If DataFiles is nil, no mount counts.
	DataFiles *regexp.Regexp
}

// Directory maps names in a server's data directory to their file types. It contains only the names that a Probe
// requested.
type Directory map[string]Entry

// Entry describes the file type of one name in a data directory. For a symbolic link, all fields but IsLink describe
// the link's target.
type Entry struct{ IsFile, IsDirectory, IsLink, HasEntries bool }

// ProcessProbe lists the facts that a host must collect about each process with a given name, so that Recognise can
// identify the database. The fields other than Process are taken from the kinds' Server rules.
type ProcessProbe struct {
	Process      string
	Lock, Log    string
	NeedsAddress bool
	Entries      []string
}

// Probes returns one Probe for each process name of any known kind. Kinds that share a process name must have the same
// lock file and log pattern.
func Probes() (list []ProcessProbe) {
	for _, k := range supportedKinds {
		if k.Saver != "" {
			list = append(list, ProcessProbe{Process: k.Saver})
		}
		for _, name := range k.Server.Processes {
			at := slices.IndexFunc(list, func(p ProcessProbe) bool { return p.Process == name })
			if at < 0 {
				at = len(list)
				list = append(list, ProcessProbe{Process: name, Lock: k.Server.Lock, Log: k.Server.Log})
			}
			p := &list[at]
			p.NeedsAddress = p.NeedsAddress || k.Server.NeedsAddress
			p.Entries = slices.Compact(slices.Sorted(slices.Values(slices.Concat(p.Entries, k.Server.Entries))))
		}
	}
	return list
}

// Recognise returns the kind of database that a process runs, given the process's name, title and data directory. found
// is false if the process is no server that keeps data.
func Recognise(process, title string, d Directory) (kind Kind, found bool) {
	for _, k := range supportedKinds {
		if !slices.Contains(k.Server.Processes, process) {
			continue
		}
		if k.Server.Matches == nil || k.Server.Matches(d) {
			return k, k.Server.DatalessProcessTitle == nil || !k.Server.DatalessProcessTitle.MatchString(title)
		}
	}
	return Kind{}, false
}

// IsSpread reports whether a server with the data directory d keeps some of its files outside that directory or on
// another mount. mounted lists files on other mounts below the data directory.
func (k Kind) IsSpread(d Directory, mounted []string) bool {
	if k.Server.DataFiles != nil && slices.ContainsFunc(mounted, k.Server.DataFiles.MatchString) {
		return true
	}
	return k.Server.IsSpread != nil && k.Server.IsSpread(d)
}

// HasOnlyLinkedLog reports whether the only part of a server outside its data directory is a symbolically linked log
// directory, which the kind's backup tool copies anyway.
func (k Kind) HasOnlyLinkedLog(d Directory, mounted []string) bool {
	others := maps.Clone(d)
	delete(others, k.Tool.FollowedLogSymlink)
	return d[k.Tool.FollowedLogSymlink].IsLink && !k.IsSpread(others, mounted)
}
