package state

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"
)

// RestoreLabel begins the name of a label on the swarm's spec that says what a restore
// of data has still to do; the restore's ID ends it. Nobody but requeen writes there.
// The labels on services say it too, for whoever looks at a service, and docker stack
// deploy removes those.
const RestoreLabel = "io.requeen.restore."

// RestoreRecord is a restore of data that is not at its end, as the swarm's spec has it
// from before the first service is withheld until the last one runs again.
type RestoreRecord struct {
	ID         string `json:"id"`         // of the restore: that of the recovery that it belongs to, where there is one
	Backup     string `json:"backup"`     // the backup's ID
	Repository string `json:"repository"` // the repository block's label
	// Replace tells that what is in the places is set aside. Otherwise data are put
	// only where nothing is.
	Replace bool     `json:"replace,omitempty"`
	Sources []string `json:"sources"` // as BackupData.ID, sorted
	// Targets are the names of the nodes that get the sources, by source. They are absent if unknown.
	Targets map[string]string `json:"targets,omitempty"`
	// Gone are the sources of which nothing was in place when the restore was planned.
	Gone []string `json:"gone,omitempty"`
	// Excluded are the sources that -exclude has left out while they were missing, and the containers that need them.
	// No plan restores them unless it is asked to, and their services wait until then.
	Excluded []string `json:"excluded,omitempty"`
	// Services are those that are kept from starting, each with the scale that it is to
	// have, as a value of ScaleLabel.
	Services map[string]string `json:"services,omitempty"`
	// Stopped are the IDs of the containers outside the swarm that are started again at its end.
	Stopped []string `json:"stopped,omitempty"`
	// WithheldAt is since when all of them are kept from starting, by the clock of whoever
	// saw to it; zero until then.
	WithheldAt time.Time `json:"withheld_at,omitzero"`
	// Ending tells that nothing more is brought, and that the services are let run again.
	Ending bool `json:"ending,omitempty"`
	// Newer are the IDs of the backups from which single applications come in place of Backup, by application.
	Newer map[string]string `json:"newer,omitempty"`
	// Borrowed are the IDs of the backups from which single sources come in place of Backup, by source.
	Borrowed map[string]string `json:"borrowed,omitempty"`
	// NewerSpecs reports that specs come from those backups too, or from those of borrowed databases.
	NewerSpecs bool `json:"newer_specs,omitempty"`
	// Rollback is set where specs are restored too, before the services run again.
	Rollback *RollbackRecord `json:"rollback,omitempty"`
	// ReplayTo has the time up to which the stored WAL of each database is replayed. The zero time stands for all of it.
	ReplayTo map[string]time.Time `json:"replay_to,omitempty"`
}

// restoreFormat is the version of the records that this requeen writes and reads; one
// without a version is of the first.
const restoreFormat = 1

// rollbackFormat is that of a record with Rollback. An older requeen would restore the data alone.
const rollbackFormat = 2

// replayFormat is that of a record with ReplayTo. An older requeen would restore the base backup alone.
const replayFormat = 3

type versionedRestore struct {
	FormatVersion int `json:"format_version,omitempty"`
	RestoreRecord
}

// Waits is the value of ScaleWaitsLabel on the services that wait for the restore, "" of
// one that brings nothing.
func (r RestoreRecord) Waits() string {
	if len(r.Sources) == 0 {
		return ""
	}
	return PendingRestore{ID: r.ID, Backup: r.Backup, Repository: r.Repository, Replace: r.Replace, Sources: r.Sources}.Value()
}

// HasOnlyExcludedSources reports whether the restore has brought everything but what -exclude has left out.
func (r RestoreRecord) HasOnlyExcludedSources() bool {
	isWanted := func(source string) bool { return !slices.Contains(r.Excluded, source) }
	return len(r.Excluded) > 0 && !slices.ContainsFunc(r.Sources, isWanted)
}

// Label is the record as a label on the swarm's spec.
func (r RestoreRecord) Label() (name, value string) {
	r.Sources = slices.Sorted(slices.Values(r.Sources))
	format := restoreFormat
	if r.Rollback != nil {
		format = rollbackFormat
	}
	if len(r.ReplayTo) > 0 {
		format = replayFormat
	}
	text, err := json.Marshal(versionedRestore{format, r})
	if err != nil { // strings, times and booleans alone
		panic("state: a restore's record: " + err.Error())
	}
	return RestoreLabel + r.ID, string(text)
}

// RestoreRecords reads the records out of the labels of a swarm's spec, sorted by ID. One
// that can't be read, or that a newer requeen wrote, has its ID and nothing else: it is
// there all the same.
func RestoreRecords(labels map[string]string) []RestoreRecord {
	var list []RestoreRecord
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		id, is := strings.CutPrefix(name, RestoreLabel)
		if !is {
			continue
		}
		var r versionedRestore
		err := json.Unmarshal([]byte(labels[name]), &r)
		isKnown := r.FormatVersion <= restoreFormat || r.FormatVersion == rollbackFormat && r.Rollback != nil ||
			r.FormatVersion == replayFormat && len(r.ReplayTo) > 0
		if err != nil || !isKnown || r.ID != id || r.Backup == "" || len(r.Sources) == 0 {
			r.RestoreRecord = RestoreRecord{ID: id}
		}
		list = append(list, r.RestoreRecord)
	}
	return list
}

// RunAgain are the services of a restore that run although their data are not back:
// somebody has scaled them, or deployed them anew, which removes what kept them from it.
func (s *Swarm) RunAgain(r RestoreRecord) (names []string) {
	if r.WithheldAt.IsZero() || r.Ending {
		return nil
	}
	for _, v := range s.Services {
		_, withheld := r.Services[v.Name]
		if withheld && (v.Mode == ModeReplicated && v.Replicas > 0 || v.Mode == ModeGlobal && v.Scale == "" && !v.Constrained) {
			names = append(names, v.Name)
		}
	}
	return names
}
