package repository

import (
	"bytes"
	"encoding/json"
	"slices"

	jsonv2 "github.com/go-json-experiment/json"
	jsonv1 "github.com/go-json-experiment/json/v1"

	"github.com/requeen/requeen/internal/state"
)

// unmarshalManifest returns what encoding/json decodes from a manifest, also with an error.
func unmarshalManifest(data []byte) (state.Backup, error) {
	if b, err := unmarshalStrictly(data); err == nil {
		return b, nil
	}
	var b state.Backup
	err := json.Unmarshal(data, &b)
	return b, err
}

var strictJSON = jsonv2.JoinOptions(jsonv2.RejectUnknownMembers(true), jsonv1.FormatDurationAsNano(true))

// unmarshalStrictly decodes a manifest with encoding/json/v2, which is faster and shares equal strings. It refuses what
// the two versions would read differently: unknown and repeated keys, keys in another case, and invalid UTF-8.
func unmarshalStrictly(data []byte) (state.Backup, error) {
	b := state.Backup{Data: roomForSources(data)}
	err := jsonv2.Unmarshal(data, &b, strictJSON)
	if len(b.Data) == 0 && cap(b.Data) > 0 { // the manifest has no such key
		b.Data = nil
	}
	b.Data = slices.Clip(b.Data)
	return b, err
}

// roomForSources returns an empty list with about the capacity for a manifest's sources. Their entries are so large that
// growing the list would take a quarter of the time for decoding it.
func roomForSources(manifest []byte) []state.BackupData {
	const minEntryBytes = 100 // limits what a damaged manifest can allocate
	// Nested objects have the key "files" too, but are indented further.
	sources := bytes.Count(manifest, []byte("\n      \"files\":"))
	return slices.Grow([]state.BackupData(nil), min(sources, len(manifest)/minEntryBytes))
}
