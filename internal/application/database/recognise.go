package database

import (
	"maps"
	"regexp"
	"slices"
)

// Server holds the rules that recognise a running database server by the name of its process and by the files in its
// data directory. No name or pattern may contain white space.
type Server struct {
	// ProcessNames are the server's process names as /proc/PID/comm shows them, at most 15 characters long.
	ProcessNames []string
	// LockFile is the name of a file that the server holds open in its data directory, which reveals that directory. If the
	// name is "", the data directory is the process's working directory.
	LockFile string
	// AppendOnlyLogPattern is the glob pattern of an append-only log. A server that has such a file open would start
	// from it, so a snapshot is not a sufficient backup.
	AppendOnlyLogPattern string
	// NeedsListenAddresses reports that Snapshot.Login needs the server's process title and listening sockets.
	NeedsListenAddresses bool
	// DatalessProcessTitle matches the title of a process that has the server's name but keeps no data, such as Redis
	// Sentinel. It works only if NeedsListenAddresses is set.
	DatalessProcessTitle *regexp.Regexp

	// EntriesToInspect are the names in the data directory that the functions of this Server examine.
	EntriesToInspect []string
	// MatchesDataDirectory reports whether a data directory belongs to this kind of database. If the function is nil, every
	// directory does.
	MatchesDataDirectory func(DirectoryEntries) bool
	// HasFilesOutsideDataDirectory reports whether some of the server's files lie outside its data directory. If
	// HasFilesOutsideDataDirectory is nil, they never do.
	HasFilesOutsideDataDirectory func(DirectoryEntries) bool
	// DataFilePattern matches the paths of the server's data files, relative to the data directory. A mount below that
	// directory counts as part of the database only if it contains such a file. If the pattern is nil, no mount counts.
	DataFilePattern *regexp.Regexp
}

// DirectoryEntries maps names in a server's data directory to their file types. It contains only the names that a
// ProcessProbe requested.
type DirectoryEntries map[string]Entry

// Entry describes the file type of one name in a data directory. For a symbolic link, all fields but IsLink describe
// the link's target.
type Entry struct{ IsFile, IsDirectory, IsLink, HasEntries bool }

// ProcessProbe lists the facts that a host must collect about each process with a given name, so that Recognise can
// identify the database. The fields other than Process are taken from the kinds' Server rules.
type ProcessProbe struct {
	Process                        string
	LockFile, AppendOnlyLogPattern string
	NeedsListenAddresses           bool
	EntriesToInspect               []string
}

// ProcessProbes returns one ProcessProbe for each process name of any known kind. Kinds that share a process name must
// have the same lock file and log pattern.
func ProcessProbes() (list []ProcessProbe) {
	for _, k := range supportedKinds {
		if k.SaverProcess != "" {
			list = append(list, ProcessProbe{Process: k.SaverProcess})
		}
		for _, name := range k.Server.ProcessNames {
			at := slices.IndexFunc(list, func(p ProcessProbe) bool { return p.Process == name })
			if at < 0 {
				at = len(list)
				list = append(list, ProcessProbe{
					Process: name, LockFile: k.Server.LockFile, AppendOnlyLogPattern: k.Server.AppendOnlyLogPattern,
				})
			}
			p := &list[at]
			p.NeedsListenAddresses = p.NeedsListenAddresses || k.Server.NeedsListenAddresses
			entries := slices.Concat(p.EntriesToInspect, k.Server.EntriesToInspect)
			p.EntriesToInspect = slices.Compact(slices.Sorted(slices.Values(entries)))
		}
	}
	return list
}

// Recognise returns the kind of database that a process runs, given the process's name, title and data directory. found
// is false if the process is no server that keeps data.
func Recognise(process, title string, d DirectoryEntries) (kind Kind, found bool) {
	for _, k := range supportedKinds {
		if !slices.Contains(k.Server.ProcessNames, process) {
			continue
		}
		if k.Server.MatchesDataDirectory == nil || k.Server.MatchesDataDirectory(d) {
			return k, k.Server.DatalessProcessTitle == nil || !k.Server.DatalessProcessTitle.MatchString(title)
		}
	}
	return Kind{}, false
}

// HasFilesOutsideDataDirectory reports whether a server with the data directory d keeps some of its files outside that
// directory or on another mount. mounted lists files on other mounts below the data directory.
func (k Kind) HasFilesOutsideDataDirectory(d DirectoryEntries, mounted []string) bool {
	if k.Server.DataFilePattern != nil && slices.ContainsFunc(mounted, k.Server.DataFilePattern.MatchString) {
		return true
	}
	return k.Server.HasFilesOutsideDataDirectory != nil && k.Server.HasFilesOutsideDataDirectory(d)
}

// HasOnlyLogOutside reports whether the only part of a server outside its data directory is a symbolically linked log
// directory, which the kind's backup tool copies anyway.
func (k Kind) HasOnlyLogOutside(d DirectoryEntries, mounted []string) bool {
	others := maps.Clone(d)
	delete(others, k.Tool.FollowedLogSymlink)
	return d[k.Tool.FollowedLogSymlink].IsLink && !k.HasFilesOutsideDataDirectory(others, mounted)
}
