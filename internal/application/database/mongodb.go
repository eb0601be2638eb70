package database

import (
	_ "embed" // the script
	"regexp"
)

// MongoDB is the kind name of MongoDB. A backup pauses the server, because its journal makes files that were copied at
// one moment consistent.
const MongoDB = "mongodb"

//go:embed mongodb.sh
var mongoDBScript string

var mongoDB = Kind{
	Name: MongoDB, DisplayName: "MongoDB", Script: mongoDBScript, SupportsReplication: true,
	Server: Server{
		ProcessNames:                 []string{"mongod"},
		LockFile:                     "WiredTiger.lock",
		EntriesToInspect:             []string{"WiredTiger", "journal"},
		MatchesDataDirectory:         func(d DirectoryEntries) bool { return d["WiredTiger"].IsFile },
		HasFilesOutsideDataDirectory: func(d DirectoryEntries) bool { return d["journal"].IsLink },
		DataFilePattern:              regexp.MustCompile(`\.wt$|(^|/)WiredTiger[^/]*$`),
	},
	DumpMarkers: DumpMarkers{Begin: "\x6d\xe2\x99\x81", End: "\xff\xff\xff\xff"},
}
