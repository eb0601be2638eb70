package recording

import (
	"cmp"
	"maps"
	"slices"

	"github.com/requeen/requeen/apply"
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

// RecordMaskingProofs replaces the proofs of the databases that a run has restored.
func RecordMaskingProofs(applied *state.Applied, run apply.Result) {
	for _, s := range run.RestoredSteps {
		for _, server := range s.DataRestore.PreparedDatabases() {
			applied.MaskingProofs = withEntry(applied.MaskingProofs, server, s.DataRestore.IDOnHost())
			if !slices.Contains(run.ProvenMasked, server) {
				delete(applied.MaskingProofs, server)
			}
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
func withEntry(entries map[string]string, name, value string) map[string]string {
	changed := map[string]string{}
	maps.Copy(changed, entries)
	changed[name] = value
	return changed
}
