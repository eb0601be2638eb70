package document

// LaterSchedule is a backup schedule that is installed after a recovery or the replacement of a host. requeen apply
// plans it once the swarm is running again, and changes nothing if it is already installed.
type LaterSchedule struct {
	Backup string `json:"backup"` // Backup is the label of the backup block.
	Node   string `json:"node"`   // Node is the node on whose host the timer is installed.
	// LacksData reports that the plan does not restore all data of the block. The schedule is then not installed until
	// that data has been backed up.
	LacksData bool `json:"lacks_data,omitempty"`
	// MustKeepVersions is passed on to the Credentials of the step that installs the schedule.
	MustKeepVersions bool   `json:"must_keep_versions,omitempty"`
	Text             string `json:"text"` // Text describes for people what is installed.
}
