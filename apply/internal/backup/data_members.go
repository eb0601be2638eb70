package backup

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// possibleMembership returns the membership of a source that may belong to a replicated store, such as a database
// cluster. It returns nil for a source that is shared or unused, and if no label names a store and no other node has
// data of the source's application.
func (r *reading) possibleMembership(s document.DataSource) *state.Membership {
	isOnOwnDisk := !s.Shared && (s.Kind == state.DataVolume || s.Kind == state.DataDirectory)
	isInUse := len(s.Services) > 0 && !s.IsLeftBehind
	if !isOnOwnDisk || !isInUse || r.t.LatestObservation.Swarm == nil {
		return nil
	}
	m := &state.Membership{Service: s.Services[0]}
	for _, name := range s.Services {
		if a := r.t.LatestObservation.Swarm.Application(name); a != nil && a.Store != "" {
			m.Service, m.Label = name, a.Store
		}
	}
	isElsewhere := func(o document.DataSource) bool {
		return o.Application == s.Application && o.Node != s.Node && o.Image == nil && !o.IsLeftBehind
	}
	if m.Label == "" && !slices.ContainsFunc(r.t.Step.Data.Sources, isElsewhere) {
		return nil
	}
	return m
}

// replicatedStoreKeyPrefixes returns the key prefixes of the replicated stores that the listed sources may belong to.
func (r *reading) replicatedStoreKeyPrefixes(list []document.DataSource) (prefixes []string) {
	for _, s := range list {
		if key := r.possibleMembership(s).StoreKey(s.Application); key != "" {
			prefixes = lists.AppendIfAbsent(prefixes, key)
		}
	}
	return prefixes
}
