package recording

import (
	"cmp"
	"maps"

	"github.com/requeen/requeen/internal/state"
)

// unfinishedCopy takes the place of a digest while an application may have data from two different copy_of blocks.
const unfinishedCopy = "unfinished"

// recordCopiedApplications records that a copy has begun or finished restoring applications with the block of a digest.
func recordCopiedApplications(applied *state.Applied, names []string, digest string, isFinished bool) {
	for _, name := range names {
		if isFinished {
			setCopiedWith(applied, name, digest)
		} else if applied.CopiedWith[name] != digest {
			setCopiedWith(applied, name, unfinishedCopy)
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
			setCopiedWith(applied, cmp.Or(a.Stack, a.Name), a.CopiedWith)
		}
	}
}

// setCopiedWith replaces the map, which the observation and the record's former version may share.
func setCopiedWith(applied *state.Applied, application, digest string) {
	digests := map[string]string{}
	maps.Copy(digests, applied.CopiedWith)
	digests[application] = digest
	applied.CopiedWith = digests
}
