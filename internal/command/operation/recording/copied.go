package recording

import (
	"cmp"
	"maps"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// unfinishedCopy takes the place of a digest while an application may have data from two different copy_of blocks.
const unfinishedCopy = "unfinished"

// recordCopiedApplications records that a copy has begun or finished restoring applications with the block of a digest.
func recordCopiedApplications(applied *state.Applied, restore *document.Rollback, digest string, isFinished bool) {
	for _, name := range restore.Applications {
		if isFinished {
			applied.CopiedWith = withEntry(applied.CopiedWith, name, digest)
			applied.CopiedFrom = withEntry(applied.CopiedFrom, name, restore.Backup)
		} else if applied.CopiedWith[name] != digest {
			applied.CopiedWith = withEntry(applied.CopiedWith, name, unfinishedCopy)
		}
	}
}

// RecordLabelsOfCopy saves the digests in the labels of a copy's services, because a deployment removes those labels.
func RecordLabelsOfCopy(applied *state.Applied, observed *state.State) {
	if observed.Swarm == nil {
		return
	}
	for _, a := range observed.Swarm.Applications {
		if a.CopiedWith != "" {
			applied.CopiedWith = withEntry(applied.CopiedWith, cmp.Or(a.Stack, a.Name), a.CopiedWith)
		}
	}
}

// withEntry returns a new map, because the observation and the record's former version may share the old one.
func withEntry(entries map[string]string, application, value string) map[string]string {
	changed := map[string]string{}
	maps.Copy(changed, entries)
	changed[application] = value
	return changed
}
