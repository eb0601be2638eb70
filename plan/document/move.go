package document

// MoveStage is a stage of a move to new hosts. Each stage has its own plan, which nobody reviews: the approved plan of
// the cut-over covers all stages.
type MoveStage string

// These are the stages of a move.
const (
	StageBackup MoveStage = "backup" // A backup is made, from which data is copied ahead of the cut-over.
	StageAhead  MoveStage = "ahead"  // Images and data are copied to the new nodes.
	StageJoin   MoveStage = "join"   // The new nodes join the swarm, but accept no tasks yet.
	// The swarm's state is copied, the applications are stopped, and their data is backed up.
	StageLast MoveStage = "last"
	// That data is restored on the new nodes. If the whole swarm moves, it is recovered there.
	StageRestore MoveStage = "restore"
	// The standalone containers are created, and the run waits for the applications on the new nodes.
	StageStart  MoveStage = "start"
	StageRetire MoveStage = "retire" // The old nodes leave the swarm.
	StageReturn MoveStage = "return" // The move is undone, and the run waits for the applications on the old nodes.
	StageExpel  MoveStage = "expel"  // The move is undone, and the new nodes leave the swarm again.
)

// Move describes what a plan does for a move to new hosts. If neither Stage nor Ahead is set, the plan is a cut-over.
type Move struct {
	From []string `json:"from"` // From are the names of the old nodes.
	To   []string `json:"to"`   // To are the names of the new nodes.
	// Ahead describes what the same apply copies to the new nodes after the plan's steps, ahead of the cut-over.
	Ahead string `json:"ahead,omitempty"`
	// Stage is set in the plans that a move creates and runs internally.
	Stage MoveStage `json:"stage,omitempty"`
	// Continues is the ID of the interrupted cut-over that the plan continues.
	Continues string `json:"continues,omitempty"`
	// Losses are the data and containers that are not moved to the new nodes. The approval covers no other losses.
	Losses []string `json:"losses,omitempty"`
	// SetAside are the old copies that the set-aside step renames. The approval covers no other copies.
	SetAside []OldCopy `json:"set_aside,omitempty"`
}

// OldCopy is a service's volume or directory on the node that the service moves away from.
type OldCopy struct {
	Source string `json:"source"` // Source is the ID of the volume or directory, such as volume.pgdata.
	Node   string `json:"node"`   // Node is the name of the old node.
}

// IsCutOver reports whether the plan is the cut-over of a move. It returns false if m is nil.
func (m *Move) IsCutOver() bool { return m != nil && m.Stage == "" && m.Ahead == "" }

// AheadWork is what a copy-ahead step transfers to a new node before the cut-over.
type AheadWork struct {
	Copies []DataRestore `json:"copies,omitempty"` // Copies are the volumes and directories to copy.
	Pulls  []string      `json:"pulls,omitempty"`  // Pulls are the digests of the images to pull from registries.
}
