package database

import (
	"maps"
	"regexp"
	"slices"
)

// ServerRecognitionRules holds the rules that recognise a running database server by the name of its process and by the
// files in its data directory. No name or pattern may contain white space.
type ServerRecognitionRules struct {
	// ProcessNames are the server's process names as /proc/PID/comm shows them, at most 15 characters long.
	ProcessNames []string
	// OpenFileInDataDirectory is the name of a file that the server holds open in its data directory, which reveals
	// that directory. If the name is "", the data directory is the process's working directory.
	OpenFileInDataDirectory string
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
	MatchesDataDirectory func(FileTypesByName) bool
	// HasFilesOutsideDataDirectory reports whether some of the server's files lie outside its data directory. If
	// HasFilesOutsideDataDirectory is nil, they never do.
	HasFilesOutsideDataDirectory func(FileTypesByName) bool
	// DataFilePattern matches the paths of the server's data files, relative to the data directory. A mount below that
	// directory counts as part of the database only if it contains such a file. If the pattern is nil, no mount counts.
	DataFilePattern *regexp.Regexp
}

// FileTypesByName maps names in a server's data directory to their file types. It contains only the names that a
// ProcessFactsRequest requested.
type FileTypesByName map[string]EntryFileType

// EntryFileType describes the file type of one name in a data directory. For a symbolic link, all fields but IsLink describe
// the link's target.
type EntryFileType struct{ IsFile, IsDirectory, IsLink, HasEntries bool }

// ProcessFactsRequest lists the facts that a host must collect about each process with a given name, so that Recognise can
// identify the database. The fields other than Process are taken from the kinds' Server rules.
type ProcessFactsRequest struct {
	Process                                       string
	OpenFileInDataDirectory, AppendOnlyLogPattern string
	NeedsListenAddresses                          bool
	EntriesToInspect                              []string
}

// ProcessFactsRequests returns one ProcessFactsRequest for each process name of any known kind. Kinds that share a
// process name must have the same lock file and log pattern.
func ProcessFactsRequests() (list []ProcessFactsRequest) {
	for _, k := range supportedKinds {
		if k.SaveOnlyProcessName != "" {
			list = append(list, ProcessFactsRequest{Process: k.SaveOnlyProcessName})
		}
		for _, name := range k.RecognitionRules.ProcessNames {
			at := slices.IndexFunc(list, func(p ProcessFactsRequest) bool { return p.Process == name })
			if at < 0 {
				at = len(list)
				list = append(list, ProcessFactsRequest{
					Process: name, OpenFileInDataDirectory: k.RecognitionRules.OpenFileInDataDirectory,
					AppendOnlyLogPattern: k.RecognitionRules.AppendOnlyLogPattern,
				})
			}
			p := &list[at]
			p.NeedsListenAddresses = p.NeedsListenAddresses || k.RecognitionRules.NeedsListenAddresses
			entries := slices.Concat(p.EntriesToInspect, k.RecognitionRules.EntriesToInspect)
			p.EntriesToInspect = slices.Compact(slices.Sorted(slices.Values(entries)))
		}
	}
	return list
}

// RecogniseServerProcess returns the kind of database that a process runs, given the process's name, title and data
// directory. found is false if the process is no server that keeps data.
func RecogniseServerProcess(process, title string, d FileTypesByName) (kind Kind, found bool) {
	for _, k := range supportedKinds {
		if !slices.Contains(k.RecognitionRules.ProcessNames, process) {
			continue
		}
		if k.RecognitionRules.MatchesDataDirectory == nil || k.RecognitionRules.MatchesDataDirectory(d) {
			return k, k.RecognitionRules.DatalessProcessTitle == nil ||
				!k.RecognitionRules.DatalessProcessTitle.MatchString(title)
		}
	}
	return Kind{}, false
}

// HasFilesOutsideDataDirectory reports whether a server with the data directory d keeps some of its files outside that
// directory or on another mount. mounted lists files on other mounts below the data directory.
func (k Kind) HasFilesOutsideDataDirectory(d FileTypesByName, mounted []string) bool {
	if k.RecognitionRules.DataFilePattern != nil && slices.ContainsFunc(mounted, k.RecognitionRules.DataFilePattern.MatchString) {
		return true
	}
	return k.RecognitionRules.HasFilesOutsideDataDirectory != nil && k.RecognitionRules.HasFilesOutsideDataDirectory(d)
}

// HasOnlySymlinkedLogOutside reports whether the only part of a server outside its data directory is a symbolically linked log
// directory, which the kind's backup tool copies anyway.
func (k Kind) HasOnlySymlinkedLogOutside(d FileTypesByName, mounted []string) bool {
	others := maps.Clone(d)
	delete(others, k.NativeBackupTool.FollowedLogSymlink)
	return d[k.NativeBackupTool.FollowedLogSymlink].IsLink && !k.HasFilesOutsideDataDirectory(others, mounted)
}
