package state

// RecordLabel is the label on the swarm's spec that holds the state record. Package statemgr reads and writes it.
const RecordLabel = "io.requeen.state"

// RecordStatus is the result of reading the state record.
type RecordStatus string

// The values of RecordStatus.
const (
	RecordAbsent     RecordStatus = ""
	RecordPresent    RecordStatus = "present"
	RecordUnreadable RecordStatus = "unreadable"
	RecordNewer      RecordStatus = "newer"
)

// RecordInfo describes the state record from which a swarm's homes and pending checks were read.
type RecordInfo struct {
	// Status is present, unreadable or newer. It is omitted if the swarm has no record.
	Status RecordStatus `json:"status,omitempty"`
	// Reason says what can't be read, unless the status is present.
	Reason string `json:"reason,omitempty"`
	// Serial increases with each change of the record.
	Serial uint64 `json:"serial,omitempty"`
	// CopyFrom is the node whose copy is used, because the swarm's label is missing, older or unreadable.
	CopyFrom string `json:"copy_from,omitempty"`
}

// IsUnusable reports whether the record may only be overwritten with an approval.
func (r RecordInfo) IsUnusable() bool { return r.Status == RecordUnreadable || r.Status == RecordNewer }
