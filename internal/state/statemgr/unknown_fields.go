package statemgr

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
)

type object map[string]json.RawMessage

// keepUnknownFields adds to next the fields that were lost when stored was decoded and encoded again as known.
func keepUnknownFields(stored, known, next json.RawMessage) json.RawMessage {
	switch {
	case len(stored) == 0 || bytes.Equal(stored, known):
		return next
	case bytes.Equal(known, next):
		return marshal(stored) // on one line
	}
	if fields := as[object](next); fields != nil {
		knownFields := as[object](known)
		for name, value := range as[object](stored) {
			if fields[name] != nil {
				fields[name] = keepUnknownFields(value, knownFields[name], fields[name])
			} else if knownFields[name] == nil {
				fields[name] = value
			}
		}
		return marshal(fields)
	}
	type array = []json.RawMessage
	storedEntries, knownEntries, entries := as[array](stored), as[array](known), as[array](next)
	if len(entries) == 0 || len(storedEntries) != len(knownEntries) {
		return next
	}
	keys := lists.Map(knownEntries, entryKey)
	for i, entry := range entries {
		if at := slices.Index(keys, entryKey(entry)); at >= 0 {
			entries[i], keys[at] = keepUnknownFields(storedEntries[at], knownEntries[at], entry), ""
		}
	}
	return marshal(entries)
}

// entryKey identifies an entry of a list while its other fields change.
func entryKey(entry json.RawMessage) string {
	key := as[object](entry).only("service", "id", "name", "node", "node_id", "volume", "kind", "source")
	if len(key) == 0 {
		return string(entry)
	}
	return string(marshal(key))
}

func (o object) only(names ...string) object {
	selected := object{}
	for _, name := range names {
		if value, exists := o[name]; exists {
			selected[name] = value
		}
	}
	return selected
}

// as decodes a JSON value. It returns the zero value for one of another type.
func as[T any](text json.RawMessage) (value T) {
	_ = json.Unmarshal(text, &value)
	return value
}
