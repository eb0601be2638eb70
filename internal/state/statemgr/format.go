package statemgr

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// formatVersion is the version of the record's JSON format. It increases only if an older release would misread the
// record.
const formatVersion = 1

// Record is the content of the state record, without its version header.
type Record struct {
	Homes   []state.DataHome `json:"-"`                // where each service's current data are; stored as a homeTable
	Pending state.Owed       `json:"pending"`          // the checks, approvals and backups that earlier runs left pending
	Applied state.Applied    `json:"applied,omitzero"` // the configuration and saved plan that were last applied
	// Maintenance is the rolling reboot or Docker upgrade that has begun and is not finished.
	Maintenance state.Maintenance `json:"maintenance,omitzero"`
}

// Equal reports whether two records have the same stored form.
func (r Record) Equal(other Record) bool {
	return decodedRecord{Record: r}.encodeKeepingUnknownFields() == decodedRecord{Record: other}.encodeKeepingUnknownFields()
}

// recordHeader holds the fields that every format version of the record must keep, so that any release can read them.
type recordHeader struct {
	Version     int    `json:"version"`                // the format version
	Serial      uint64 `json:"serial"`                 // the revision number, which increases with each change
	Lineage     string `json:"lineage"`                // identifies the swarm that the record belongs to
	Epoch       string `json:"epoch,omitempty"`        // identifies the swarm's last recovery; empty before the first
	ParentEpoch string `json:"parent_epoch,omitempty"` // the epoch before Epoch
	// ReplacedEpochs is the value of state.ReplacedEpochsLabel.
	ReplacedEpochs string `json:"replaced_epochs,omitempty"`
}

// swarmLineageID returns a text that identifies a swarm across recoveries: its ID and its creation time. The ID alone
// is not enough, because a new swarm that is created with the old certificates has the same ID.
func swarmLineageID(swarm *state.Swarm) string {
	return fmt.Sprintf("%s/%d", swarm.ID, swarm.CreatedAt.Unix())
}

// recordJSON is the JSON representation of the state record.
type recordJSON struct {
	recordHeader
	Record
	HomeTable homeTable `json:"homes"`
}

// decodedRecord is one decoded version of the state record, from the swarm's label or from a host's copy.
type decodedRecord struct {
	recordHeader
	Record
	status       state.RecordStatus
	storedJSON   string // the JSON that was decoded; "" unless the status is present
	copyNodeName string // the name of the node that has this copy; "" for the swarm's label
}

// decodeRecord parses the stored text of a record. The result's status shows whether the text is empty, unreadable or
// from a newer release. The header is kept whenever it can be read.
func decodeRecord(text string) decodedRecord {
	if text == "" {
		return decodedRecord{status: state.RecordAbsent}
	}
	s := decodedRecord{status: state.RecordUnreadable}
	if json.Unmarshal([]byte(text), &s.recordHeader) != nil || s.Version < 1 {
		return decodedRecord{status: state.RecordUnreadable}
	}
	if s.Version > formatVersion {
		s.status = state.RecordNewer
		return s
	}
	var doc recordJSON
	if json.Unmarshal([]byte(text), &doc) != nil {
		return s
	}
	homes, err := doc.HomeTable.toDataHomes()
	if err != nil || s.Serial == 0 {
		return s
	}
	s.Record = doc.Record
	s.Homes = homes
	s.status = state.RecordPresent
	s.storedJSON = text
	return s
}

// encodeKeepingUnknownFields returns the record's JSON, including any unknown fields of the text that it was decoded from.
func (s decodedRecord) encodeKeepingUnknownFields() string {
	known := decodeRecord(s.storedJSON).encodeKnownFields()
	return string(keepUnknownFields([]byte(s.storedJSON), known, s.encodeKnownFields()))
}

// encodeKnownFields returns the record's JSON with only the fields that this release knows.
func (s decodedRecord) encodeKnownFields() json.RawMessage {
	return toJSON(recordJSON{s.recordHeader, s.Record, newHomeTable(s.Homes)})
}

func toJSON[T any](value T) json.RawMessage {
	text, _ := json.Marshal(value) // strings, numbers and times always encode
	return text
}

// homeTable is the compact stored form of a list of state.DataHome. It lists each host only once, because every update
// of the swarm's spec writes all labels to the raft log.
type homeTable struct {
	Hosts []state.HomeHost `json:"hosts,omitempty"`
	Data  []indexedHome    `json:"data,omitempty"`
}

// indexedHome is a state.DataHome whose lists of hosts are stored as indexes into homeTable.Hosts.
type indexedHome struct {
	state.DataHome
	HostIndexes  []int `json:"hosts,omitempty"`
	SpareIndexes []int `json:"spares,omitempty"`
	OtherIndexes []int `json:"others,omitempty"`
}

func newHomeTable(homes []state.DataHome) (table homeTable) {
	index := func(host state.HomeHost) int {
		table.Hosts = lists.AppendIfAbsent(table.Hosts, host)
		return slices.Index(table.Hosts, host)
	}
	for _, h := range homes {
		entry := indexedHome{h, lists.Map(h.Hosts, index), lists.Map(h.Spares, index), lists.Map(h.Others, index)}
		table.Data = append(table.Data, entry)
	}
	return table
}

// toDataHomes expands the table into a list of state.DataHome. It returns an error if an index is out of range.
func (t homeTable) toDataHomes() (homes []state.DataHome, err error) {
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
