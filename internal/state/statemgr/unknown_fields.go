package statemgr

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
)

// jsonObject is a JSON object whose values are not decoded.
type jsonObject map[string]json.RawMessage

// keepUnknownFields returns the JSON value next, plus the fields of stored that this release does not know. known is
// stored after being decoded and encoded again, so a field is unknown if known lacks it. Objects and arrays are merged
// recursively.
func keepUnknownFields(stored, known, next json.RawMessage) json.RawMessage {
	switch {
	case len(stored) == 0 || bytes.Equal(stored, known):
		return next
	case bytes.Equal(known, next):
		return toJSON(stored) // marshalling compacts the text to one line
	}
	if fields := decodeOrZero[jsonObject](next); fields != nil {
		knownFields := decodeOrZero[jsonObject](known)
		for name, value := range decodeOrZero[jsonObject](stored) {
			if fields[name] != nil {
				fields[name] = keepUnknownFields(value, knownFields[name], fields[name])
			} else if knownFields[name] == nil {
				fields[name] = value
			}
		}
		return toJSON(fields)
	}
	type array = []json.RawMessage
	storedEntries := decodeOrZero[array](stored)
	knownEntries := decodeOrZero[array](known)
	entries := decodeOrZero[array](next)
	if len(entries) == 0 || len(storedEntries) != len(knownEntries) {
		return next
	}
	keys := lists.Map(knownEntries, arrayEntryIdentityKey)
	for i, entry := range entries {
		if at := slices.Index(keys, arrayEntryIdentityKey(entry)); at >= 0 {
			entries[i] = keepUnknownFields(storedEntries[at], knownEntries[at], entry)
			keys[at] = "" // each stored entry is matched only once
		}
	}
	return toJSON(entries)
}

// arrayEntryIdentityKey returns a key that identifies an entry of a JSON array even if its other fields change. An entry
// without identifying fields is its own key.
func arrayEntryIdentityKey(entry json.RawMessage) string {
	fields := decodeOrZero[jsonObject](entry)
	key := fields.withOnlyFields("service", "id", "name", "node", "node_id", "volume", "kind", "source")
	if len(key) == 0 {
		return string(entry)
	}
	return string(toJSON(key))
}

// withOnlyFields returns a new object with only the named fields of o.
func (o jsonObject) withOnlyFields(names ...string) jsonObject {
	selected := jsonObject{}
	for _, name := range names {
		if value, exists := o[name]; exists {
			selected[name] = value
		}
	}
	return selected
}

// decodeOrZero decodes a JSON value into a T, ignoring errors. It returns the zero value if the text is invalid or of
// another type.
func decodeOrZero[T any](text json.RawMessage) (value T) {
	_ = json.Unmarshal(text, &value)
	return value
}
