package state

import (
	"slices"
	"sort"
	"time"

	"github.com/requeen/requeen/internal/base/words"
)

// MaxRememberedRuns is the number of backups and WAL streams that a host remembers. With hourly backups that is three
// weeks, so a weekly one still finds that its last run is missing, and records the fork.
const MaxRememberedRuns = 512

// HostHistory is what a host remembers of the runs that have stored its data. It lies on the host's disk, so it goes back
// with a snapshot. A run writes it before the repository, so no killed run leaves the repository ahead.
type HostHistory struct {
	// Lineage is chosen at random for the host's first run.
	Lineage string `json:"lineage"`
	// Runs are the last runs, oldest first. A WAL stream is listed once, with its last run.
	Runs []RememberedRun `json:"runs"`
}

// RememberedRun is a host's record of one run.
type RememberedRun struct {
	ID     string    `json:"id"`     // of the backup or the WAL stream
	Serial uint64    `json:"serial"` // counts the host's runs
	At     time.Time `json:"at"`     // by the clock of the machine that made the run
}

// StoringRun is a repository's record of the run that has stored a host's data.
type StoringRun struct {
	Node    string    `json:"node"`    // the host's name in the configuration
	Lineage string    `json:"lineage"` // that of the host's history
	Serial  uint64    `json:"serial"`  // the run's number in that history
	At      time.Time `json:"at"`      // by the clock of the machine that made the run
}

// Lacks reports whether a run of the host's lineage has stored a backup or a WAL stream, and the host does not remember it.
// h and run may be nil. Once the history has MaxRememberedRuns entries, a run that is older than all of them counts as
// remembered.
func (h *HostHistory) Lacks(id string, run *StoringRun) bool {
	if h == nil || run == nil || run.Lineage != h.Lineage {
		return false
	}
	if len(h.Runs) >= MaxRememberedRuns && run.Serial < h.Runs[0].Serial {
		return false
	}
	at := sort.Search(len(h.Runs), func(i int) bool { return h.Runs[i].Serial >= run.Serial })
	return !slices.ContainsFunc(h.Runs[at:], func(r RememberedRun) bool { return r.ID == id })
}

// LastRunBefore returns the time of the last remembered run before a time, or the zero time.
func (h *HostHistory) LastRunBefore(limit time.Time) (last time.Time) {
	for _, r := range h.Runs {
		if r.At.Before(limit) && r.At.After(last) {
			last = r.At
		}
	}
	return last
}

// FirstRunAfter returns the time of the first remembered run after a time, or else that of the last run.
func (h *HostHistory) FirstRunAfter(limit time.Time) time.Time {
	if at := slices.IndexFunc(h.Runs, func(r RememberedRun) bool { return r.At.After(limit) }); at >= 0 {
		return h.Runs[at].At
	}
	return h.Runs[len(h.Runs)-1].At
}

// LastRun returns the repository's record of the host's last run.
func (h *HostHistory) LastRun(node string) *StoringRun {
	run := h.Runs[len(h.Runs)-1]
	return &StoringRun{Node: node, Lineage: h.Lineage, Serial: run.Serial, At: run.At}
}

// Fork says that a host's data does not continue what is stored of it: the host went back to a snapshot, or has a twin.
type Fork struct {
	// Missed is the newest run that the host does not remember.
	Missed StoringRun `json:"missed"`
	// Backup is the ID of the backup with that run's data, or of the one on which its WAL is replayed.
	Backup string `json:"backup"`
	// Stream is the ID of the WAL stream, if that run has stored WAL.
	Stream string `json:"stream,omitempty"`
	// IsByTwin reports that the host continues the history, and that the missed run is of a machine which does not.
	IsByTwin bool `json:"is_by_twin,omitempty"`
	// RememberedAt is the time of the last run before it that the host remembers.
	RememberedAt time.Time `json:"remembered_at,omitzero"`
}

// DescribeTimes returns a clause with the times of both states. It refers to the host as "it".
func (f Fork) DescribeTimes() string {
	stored := "its data was last stored at " + words.Second(f.Missed.At.UTC())
	if f.RememberedAt.IsZero() {
		return stored + ", and it does not remember that run"
	}
	return stored + ", but the last run that it remembers before that is from " + words.Second(f.RememberedAt.UTC())
}
