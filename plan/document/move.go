package document

// MoveStage is a part of a move that has a plan of its own. Nobody reviews these: the cut-over's plan stands for them.
type MoveStage string

// The stages.
const (
	StageBackup  MoveStage = "backup"  // a backup for the copy ahead
	StageAhead   MoveStage = "ahead"   // images and data are copied to the new nodes
	StageJoin    MoveStage = "join"    // the new nodes join, and take no tasks yet
	StageLast    MoveStage = "last"    // the swarm is copied, the applications are stopped, and their data read
	StageRestore MoveStage = "restore" // the new side gets those data; a whole swarm is recovered
	StageStart   MoveStage = "start"   // the containers are made, and the new side is waited for
	StageRetire  MoveStage = "retire"  // the old nodes leave the swarm
	StageReturn  MoveStage = "return"  // the old side is waited for
	StageExpel   MoveStage = "expel"   // the new nodes leave the swarm again
)

// Move says what a plan does for a move. With neither Stage nor Ahead it is the plan of a cut-over.
type Move struct {
	From []string `json:"from"` // the old nodes' names
	To   []string `json:"to"`   // the new nodes' names
	// Ahead says what the same apply copies after the steps.
	Ahead string `json:"ahead,omitempty"`
	// Stage is set in a plan that a move makes and runs by itself.
	Stage MoveStage `json:"stage,omitempty"`
	// Continues is the ID of the interrupted cut-over that the plan goes on with.
	Continues string `json:"continues,omitempty"`
	// Losses are the data and containers that the new side does not get. The approval covers no others.
	Losses []string `json:"losses,omitempty"`
	// SetAside are the copies that the set-aside step renames. The approval covers no others.
	SetAside []OldCopy `json:"set_aside,omitempty"`
}

// OldCopy is a service's volume or directory on the node from which it moves.
type OldCopy struct {
	Source string `json:"source"` // such as volume.pgdata
	Node   string `json:"node"`   // the old node's name
}

// IsCutOver reports whether the plan is that of a cut-over. m may be nil.
func (m *Move) IsCutOver() bool { return m != nil && m.Stage == "" && m.Ahead == "" }

// AheadWork is what a copy-ahead step brings to its node.
type AheadWork struct {
	Copies []DataRestore `json:"copies,omitempty"` // the volumes and directories
	Pulls  []string      `json:"pulls,omitempty"`  // the digests of images that registries have
}
