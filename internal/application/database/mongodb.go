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
	Name: MongoDB, DisplayName: "MongoDB", ShellFunctions: mongoDBScript, SupportsReplication: true,
	RecognitionRules: ServerRecognitionRules{
		ProcessNames:                 []string{"mongod"},
		OpenFileInDataDirectory:      "WiredTiger.lock",
		EntriesToInspect:             []string{"WiredTiger", "journal"},
		MatchesDataDirectory:         func(d FileTypesByName) bool { return d["WiredTiger"].IsFile },
		HasFilesOutsideDataDirectory: func(d FileTypesByName) bool { return d["journal"].IsLink },
		DataFilePattern:              regexp.MustCompile(`\.wt$|(^|/)WiredTiger[^/]*$`),
	},
	DumpMarkers: CompleteDumpMarkers{Begin: "\x6d\xe2\x99\x81", End: "\xff\xff\xff\xff"},
}
