package state

import "time"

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
	// Applied is what was last applied to the swarm.
	Applied Applied `json:"applied,omitzero"`
}

// Applied identifies the configuration and the saved plan that were last applied to a swarm.
type Applied struct {
	ConfigSHA256 string `json:"config_sha256,omitempty"` // as in a plan
	// Generation increases whenever another configuration is applied.
	Generation uint64    `json:"generation,omitempty"`
	At         time.Time `json:"at,omitzero"` // when the generation began
	// Plan is the digest of the last saved plan that was begun in this generation.
	Plan string `json:"plan,omitempty"`
	// IsFinished reports that all steps of that plan have succeeded.
	IsFinished bool `json:"is_finished,omitempty"`
	// DroppedSteps are the IDs of that plan's steps that were no longer needed when it began.
	DroppedSteps []int `json:"dropped_steps,omitempty"`
}

// IsUnusable reports whether the record may only be overwritten with an approval.
func (r RecordInfo) IsUnusable() bool { return r.Status == RecordUnreadable || r.Status == RecordNewer }
