package state

import "time"

// StateRecordLabel is the swarm label that holds the state record, in which requeen keeps the facts that it can't
// observe. Package statemgr reads and writes it.
const StateRecordLabel = "io.requeen.state"

// RecordStatus is the result of reading the state record.
type RecordStatus string

// These constants are the values of RecordStatus.
const (
	RecordAbsent     RecordStatus = ""           // the swarm has no state record
	RecordPresent    RecordStatus = "present"    // the record was read
	RecordUnreadable RecordStatus = "unreadable" // the record is damaged
	RecordNewer      RecordStatus = "newer"      // a newer release wrote the record, in an unknown format
)

// RecordInfo describes the version of the state record from which a swarm's data locations and pending checks were
// read.
type RecordInfo struct {
	// Status is present, unreadable or newer. It is omitted if the swarm has no record.
	Status RecordStatus `json:"status,omitempty"`
	// Reason is a sentence that names what can't be read. It is only set if the status is unreadable or newer.
	Reason string `json:"reason,omitempty"`
	// Serial is the record's revision number, which increases with each change.
	Serial uint64 `json:"serial,omitempty"`
	// CopyFrom is the name of the node whose on-disk copy of the record was used, because the swarm's label is missing,
	// older or unreadable. It is absent if the label was used.
	CopyFrom string `json:"copy_from,omitempty"`
	// Applied identifies the configuration and the saved plan that were last applied to the swarm.
	Applied Applied `json:"applied,omitzero"`
}

// Applied identifies the configuration and the saved plan that were last applied to a swarm.
type Applied struct {
	ConfigSHA256 string `json:"config_sha256,omitempty"` // the digest of the configuration, as in a plan
	// Generation is a counter that increases whenever a different configuration is applied.
	Generation uint64    `json:"generation,omitempty"`
	At         time.Time `json:"at,omitzero"` // when this generation's configuration was first applied
	// Plan is the digest of the last saved plan that was started in this generation.
	Plan string `json:"plan,omitempty"`
	// IsFinished reports that all steps of the last saved plan have succeeded.
	IsFinished bool `json:"is_finished,omitempty"`
	// DroppedSteps are the IDs of the last saved plan's steps that were no longer needed when it started.
	DroppedSteps []int `json:"dropped_steps,omitempty"`
	// CopiedWith identifies the scripts and replacements with which a copy has restored each application, by its name.
	CopiedWith map[string]string `json:"copied_with,omitempty"`
	// CopiedFrom has the ID of the backup from which a copy has last restored each application, by its name.
	CopiedFrom map[string]string `json:"copied_from,omitempty"`
	// MaskingProofs has the database servers of a copy whose masking was proven, with the host's ID of that restore.
	MaskingProofs map[string]string `json:"masking_proofs,omitempty"`
}

// IsUnusable reports whether the record is unreadable or from a newer release. Overwriting such a record needs an
// approval.
func (r RecordInfo) IsUnusable() bool { return r.Status == RecordUnreadable || r.Status == RecordNewer }
