package repository

import (
	"bytes"
	"slices"

	jsonv2 "github.com/go-json-experiment/json"
	json "github.com/go-json-experiment/json/v1"

	"github.com/requeen/requeen/internal/state"
)

// unmarshalManifest decodes a manifest as encoding/json does, but with the code of its version 2, which is faster and shares
// equal strings.
func unmarshalManifest(data []byte) (state.Backup, error) {
	// The errors and partial results of encoding/json cost a second pass over the text, which only an invalid one needs.
	if b, err := unmarshalManifestWith(data, json.ReportErrorsWithLegacySemantics(false)); err == nil {
		return b, nil
	}
	return unmarshalManifestWith(data, json.ReportErrorsWithLegacySemantics(true))
}

func unmarshalManifestWith(data []byte, errorStyle json.Options) (state.Backup, error) {
	b := state.Backup{Data: roomForSources(data)}
	err := jsonv2.Unmarshal(data, &b, json.DefaultOptionsV1(), errorStyle)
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
