// Package schemas holds the JSON Schemas of what requeen writes for programs: the
// plan document, an observation's file, the lines of plan -json and apply -json, and
// what backup diff -json and status -json print.
//
// They are written by a test of the command, out of the types that are encoded and
// their comments: see internal/cli. The package must not read, check or explain a
// document; it imports nothing of ours.
package schemas

import (
	"bytes"
	"compress/gzip"
	_ "embed"
	"encoding/json"
)

// The names of the schemas.
const (
	Plan        = "plan"
	Observation = "observation"
	PlanStream  = "plan-stream"
	ApplyStream = "apply-stream"
	BackupDiff  = "backup-diff"
	Status      = "status"
	IfLost      = "if-lost"
)

// packed has the texts of the files beside it by their names, as JSON in gzip. That keeps the program smaller.
//
//go:embed packed.json.gz
var packed []byte

// Names are the schemas that there are, as a person would list them.
func Names() []string {
	return []string{Plan, Observation, PlanStream, ApplyStream, BackupDiff, Status, IfLost}
}

// Get gives a schema's text; false where there is none of that name.
func Get(name string) (string, bool) {
	var texts map[string]string
	if r, err := gzip.NewReader(bytes.NewReader(packed)); err != nil || json.NewDecoder(r).Decode(&texts) != nil {
		return "", false
	}
	text, isThere := texts[name]
	return text, isThere
}
