package document

// LaterSchedule is a schedule that follows a recovery or the replacement of a host. requeen apply plans it
// once the swarm is back, and leaves it alone if it is in place.
type LaterSchedule struct {
	Backup string `json:"backup"` // the backup block's label
	Node   string `json:"node"`   // whose host gets the timer
	// LacksData reports that not all data of the block come back. The schedule then waits for a backup of the data.
	LacksData bool   `json:"lacks_data,omitempty"`
	Text      string `json:"text"` // what is installed, for people
}
