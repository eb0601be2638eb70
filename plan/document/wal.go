package document

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state/walchain"
)

// WALWork says what a step does about the WAL of one PostgreSQL database.
type WALWork struct {
	Database string `json:"database"` // the name of its service or standalone container
	// Repositories are those in which the WAL is stored, in the order in which they are tried.
	Repositories []string `json:"repositories,omitempty"`
	// PrecedesRestore reports that the WAL is stored before a restore replaces its database. That restore goes on if this fails.
	PrecedesRestore bool `json:"precedes_restore,omitempty"`
	// Expired is the WAL that a prune-wal step deletes.
	Expired []walchain.Expired `json:"expired,omitempty"`
}

// Replay says which stored WAL is replayed on a PostgreSQL database in a restored source, before that source replaces
// the current data.
type Replay struct {
	Database string `json:"database"` // the name of its service or standalone container
	// Target is the time before which all commits are restored. It is absent if all stored WAL is replayed.
	Target time.Time `json:"target,omitzero"`
	// StoredUntil is how far the stored WAL reached when a plan without a Target was made. The replay must get at least
	// as far.
	StoredUntil time.Time `json:"stored_until,omitzero"`
	// Repositories are those that may have the WAL.
	Repositories []string `json:"repositories"`
	// StoreFrom is the node on which the server runs, if it has yet to hand over the WAL up to the Target.
	StoreFrom string `json:"store_from,omitempty"`
}

// WALAction returns a few words on what a step does about a database's WAL, or "" for any other step.
func (s Step) WALAction() string {
	if s.WAL == nil {
		return ""
	}
	return walActions[s.Kind] + " " + s.WAL.Database
}

var walActions = map[Kind]string{
	CreateSlot: "create a replication slot in",
	StoreWAL:   "store the WAL of",
	DropSlot:   "drop the replication slot of",
	PruneWAL:   "delete the expired WAL of",
}

// Replays returns what the step replays, or nil.
func (s Step) Replays() []Replay {
	if s.DataRestore == nil {
		return nil
	}
	return s.DataRestore.Replays
}

// TargetWords returns a replay's target in its own zone, with its seconds and any fraction of them.
func TargetWords(at time.Time) string { return at.Format("2006-01-02 15:04:05.999999 MST") }

// RestoredTimeWords returns the time that a source is restored to. It is as exact as the replays that lead to it, and to
// the minute if there are none.
func RestoredTimeWords(at time.Time, replays []Replay) string {
	switch {
	case len(replays) == 0:
		return words.Time(at)
	case replays[0].Target.IsZero():
		return words.Second(at.UTC())
	}
	return TargetWords(at.UTC())
}

// ReplayTarget returns the time to which the plan restores its databases, or the zero time if it names none.
func (p *Plan) ReplayTarget() time.Time {
	for _, s := range p.Steps {
		if at := slices.IndexFunc(s.Replays(), func(r Replay) bool { return !r.Target.IsZero() }); at >= 0 {
			return s.Replays()[at].Target
		}
	}
	return time.Time{}
}
