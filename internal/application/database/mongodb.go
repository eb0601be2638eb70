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
	Name: MongoDB, Title: "MongoDB", Script: mongoDBScript, HasMembers: true,
	Server: Server{
		Processes: []string{"mongod"},
		Lock:      "WiredTiger.lock",
		Entries:   []string{"WiredTiger", "journal"},
		Matches:   func(d Directory) bool { return d["WiredTiger"].IsFile },
		IsSpread:  func(d Directory) bool { return d["journal"].IsLink },
		DataFiles: regexp.MustCompile(`\.wt$|(^|/)WiredTiger[^/]*$`),
	},
	DumpMarks: DumpMarkers{Begin: "\x6d\xe2\x99\x81", End: "\xff\xff\xff\xff"},
}
