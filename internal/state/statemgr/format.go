package statemgr

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// formatVersion increases only if an older release would misread the record.
const formatVersion = 1

// Record is the content of the state record.
type Record struct {
	Homes   []state.DataHome `json:"-"` // stored as a homeTable
	Pending state.Owed       `json:"pending"`
	Applied state.Applied    `json:"applied,omitzero"`
}

// Equal reports whether two records have the same stored form.
func (r Record) Equal(other Record) bool {
	return snapshot{Record: r}.encode() == snapshot{Record: other}.encode()
}

// header has the fields that every format version keeps.
type header struct {
	Version     int    `json:"version"`
	Serial      uint64 `json:"serial"`
	Lineage     string `json:"lineage"`
	Epoch       string `json:"epoch,omitempty"`
	ParentEpoch string `json:"parent_epoch,omitempty"`
}

// lineageOf identifies a swarm across recoveries. The ID alone does not: a new swarm on old certificates has it, too.
func lineageOf(swarm *state.Swarm) string {
	return fmt.Sprintf("%s/%d", swarm.ID, swarm.CreatedAt.Unix())
}

// document is the JSON form of a record.
type document struct {
	header
	Record
	HomeTable homeTable `json:"homes"`
}

// snapshot is one version of the record.
type snapshot struct {
	header
	Record
	status state.RecordStatus
	text   string // as it was read
	node   string // that has this copy, or "" for the swarm's label
}

func decode(text string) snapshot {
	if text == "" {
		return snapshot{status: state.RecordAbsent}
	}
	s := snapshot{status: state.RecordUnreadable}
	if json.Unmarshal([]byte(text), &s.header) != nil || s.Version < 1 {
		return snapshot{status: state.RecordUnreadable}
	}
	if s.Version > formatVersion {
		s.status = state.RecordNewer
		return s
	}
	var doc document
	err := json.Unmarshal([]byte(text), &doc)
	if err == nil {
		doc.Homes, err = doc.HomeTable.homes()
	}
	if err == nil && s.Serial > 0 {
		s.Record, s.status, s.text = doc.Record, state.RecordPresent, text
	}
	return s
}

// encode returns the stored form, including the unknown fields of the text that the snapshot was read from.
func (s snapshot) encode() string {
	return string(keepUnknownFields([]byte(s.text), decode(s.text).knownFields(), s.knownFields()))
}

func (s snapshot) knownFields() json.RawMessage {
	return marshal(document{s.header, s.Record, newHomeTable(s.Homes)})
}

func marshal[T any](value T) json.RawMessage {
	text, _ := json.Marshal(value) // strings, numbers and times never fail
	return text
}

// homeTable lists each host only once, because every update of the swarm's spec writes all labels to the raft log.
type homeTable struct {
	Hosts []state.HomeHost `json:"hosts,omitempty"`
	Data  []indexedHome    `json:"data,omitempty"`
}

// indexedHome is a DataHome whose hosts are replaced by their indexes.
type indexedHome struct {
	state.DataHome
	HostIndexes  []int `json:"hosts,omitempty"`
	SpareIndexes []int `json:"spares,omitempty"`
	OtherIndexes []int `json:"others,omitempty"`
}

func newHomeTable(homes []state.DataHome) (table homeTable) {
	index := func(host state.HomeHost) int {
		table.Hosts = lists.AppendNew(table.Hosts, host)
		return slices.Index(table.Hosts, host)
	}
	for _, h := range homes {
		entry := indexedHome{h, lists.Map(h.Hosts, index), lists.Map(h.Spares, index), lists.Map(h.Others, index)}
		table.Data = append(table.Data, entry)
	}
	return table
}

func (t homeTable) homes() (homes []state.DataHome, err error) {
	hosts := func(indexes []int) (list []state.HomeHost) {
		for _, i := range indexes {
			if i < 0 || i >= len(t.Hosts) {
				err = errors.New("a home refers to a host that is not listed")
				return nil
			}
			list = append(list, t.Hosts[i])
		}
		return list
	}
	for _, entry := range t.Data {
		h := entry.DataHome
		h.Hosts, h.Spares, h.Others = hosts(entry.HostIndexes), hosts(entry.SpareIndexes), hosts(entry.OtherIndexes)
		homes = append(homes, h)
	}
	return homes, err
}
