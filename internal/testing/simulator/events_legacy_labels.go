package simulator

import (
	"encoding/json"
	"maps"
	"slices"
)

// legacyHomeKeys are the keys that a data home had before the state record existed.
var legacyHomeKeys = []string{"service", "id", "hosts", "spares", "others", "since", "is_undecided", "is_accepted"}

// replaceRecordWithLegacyLabels leaves the swarm as a build without a state record would have: the record's content is
// in two labels, and no host has a copy.
func (r *Run) replaceRecordWithLegacyLabels(arguments) {
	manager := r.manager().name
	text, err := r.backend.SwarmLabel(manager, "io.requeen.state")
	r.must(err)
	if text == "" {
		return
	}
	var record struct {
		Pending json.RawMessage `json:"pending"`
		Homes   struct {
			Hosts json.RawMessage              `json:"hosts"`
			Data  []map[string]json.RawMessage `json:"data"`
		} `json:"homes"`
	}
	r.must(json.Unmarshal([]byte(text), &record))
	for _, home := range record.Homes.Data {
		maps.DeleteFunc(home, func(key string, _ json.RawMessage) bool { return !slices.Contains(legacyHomeKeys, key) })
	}
	homes, err := json.Marshal(record.Homes)
	r.must(err)
	r.must(r.backend.SetSwarmLabel(manager, "io.requeen.homes", string(homes)))
	r.must(r.backend.SetSwarmLabel(manager, "io.requeen.owed", string(record.Pending)))
	r.must(r.backend.SetSwarmLabel(manager, "io.requeen.state", ""))
	for _, h := range r.hosts {
		r.backend.RemoveRecordCopy(h.name)
	}
}
