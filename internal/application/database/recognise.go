package database

import (
	"maps"
	"regexp"
	"slices"
)

// Server is how a running server is recognised: by the name of its process, and by the files in its data directory.
// No name or pattern has white space in it.
type Server struct {
	Processes []string // as /proc/PID/comm has them: at most 15 characters
	// Lock is a file that the server holds open in its data directory. Without it, that is its working directory.
	Lock string
	// Log is the pattern of an open file from which the server would start, so that a snapshot does not do.
	Log string
	// NeedsAddress reports that Snapshot.Login needs the server's title and its listening sockets.
	NeedsAddress bool
	// OtherRole matches the title of a process that has the server's name and keeps no data. It takes NeedsAddress.
	OtherRole *regexp.Regexp

	// Entries are the names in the data directory that Matches and IsSpread ask for.
	Entries []string
	// Matches reports whether a data directory is of this kind. With nil any is.
	Matches func(Directory) bool
	// IsSpread reports whether some of the server's files lie elsewhere. With nil none do.
	IsSpread func(Directory) bool
	// DataFiles matches the paths of the server's own files, relative to the data directory. A mount below that
	// directory holds some of its data only if it has such a file. With nil none does.
	DataFiles *regexp.Regexp
}

// Directory has the entries of a data directory that were asked for, by their names.
type Directory map[string]Entry

// Entry is what a name in a directory is. All but IsLink describe the target of a link.
type Entry struct{ IsFile, IsDirectory, IsLink, HasEntries bool }

// Probe is what a host has to report of the processes with one name.
type Probe struct {
	Process      string
	Lock, Log    string
	NeedsAddress bool
	Entries      []string
}

// Probes returns one Probe for each name of a process. Kinds that share a name share their Lock and Log.
func Probes() (list []Probe) {
	for _, k := range table {
		if k.Saver != "" {
			list = append(list, Probe{Process: k.Saver})
		}
		for _, name := range k.Server.Processes {
			at := slices.IndexFunc(list, func(p Probe) bool { return p.Process == name })
			if at < 0 {
				at, list = len(list), append(list, Probe{Process: name, Lock: k.Server.Lock, Log: k.Server.Log})
			}
			p := &list[at]
			p.NeedsAddress = p.NeedsAddress || k.Server.NeedsAddress
			p.Entries = slices.Compact(slices.Sorted(slices.Values(slices.Concat(p.Entries, k.Server.Entries))))
		}
	}
	return list
}

// Recognise returns the kind of a process with that title and data directory.
func Recognise(process, title string, d Directory) (kind Kind, found bool) {
	for _, k := range table {
		if slices.Contains(k.Server.Processes, process) && (k.Server.Matches == nil || k.Server.Matches(d)) {
			return k, k.Server.OtherRole == nil || !k.Server.OtherRole.MatchString(title)
		}
	}
	return Kind{}, false
}

// IsSpread reports whether a server with that data directory keeps some of its files elsewhere. mounted are files
// of other mounts below it.
func (k Kind) IsSpread(d Directory, mounted []string) bool {
	hasDataOnOtherMount := k.Server.DataFiles != nil && slices.ContainsFunc(mounted, k.Server.DataFiles.MatchString)
	return k.Server.IsSpread != nil && k.Server.IsSpread(d) || hasDataOnOtherMount
}

// HasOnlyLinkedLog reports whether the server is spread by nothing but a link that its Tool follows.
func (k Kind) HasOnlyLinkedLog(d Directory, mounted []string) bool {
	others := maps.Clone(d)
	delete(others, k.Tool.FollowedLink)
	return d[k.Tool.FollowedLink].IsLink && !k.IsSpread(others, mounted)
}
