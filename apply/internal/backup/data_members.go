package backup

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// possibleMembership returns the membership of a source that may belong to a replicated store, such as a database
// cluster. It returns nil for a source that is shared or unused. Service is empty if only standalone containers use it.
func (r *reading) possibleMembership(s document.DataSource) *state.Membership {
	isOnOwnDisk := !s.Shared && (s.Kind == state.DataVolume || s.Kind == state.DataDirectory)
	isInUse := len(s.Services)+len(s.Containers) > 0 && !s.IsLeftBehind
	if !isOnOwnDisk || !isInUse || r.t.LatestObservation.Swarm == nil {
		return nil
	}
	m := &state.Membership{Service: cmp.Or(s.Services...)}
	for _, name := range s.Services {
		if a := r.t.LatestObservation.Swarm.Application(name); a != nil && a.Store != "" {
			m.Service, m.Label = name, a.Store
		}
	}
	return m
}

// mayHavePeersOnOtherNodes reports whether a service's source has a label that names a store, or another node has data
// of its application.
func (r *reading) mayHavePeersOnOtherNodes(s document.DataSource) bool {
	m := r.possibleMembership(s)
	if m == nil || m.Service == "" {
		return false
	}
	return m.Label != "" || slices.ContainsFunc(r.t.Step.Data.Sources, func(o document.DataSource) bool {
		return o.Application == s.Application && o.Node != s.Node && o.Image == nil && !o.IsLeftBehind
	})
}

// replicatedStoreKeyPrefixes returns the key prefixes of the stores on several nodes that the listed sources may belong to.
func (r *reading) replicatedStoreKeyPrefixes(list []document.DataSource) (prefixes []string) {
	for _, s := range lists.Filter(list, r.mayHavePeersOnOtherNodes) {
		if key := r.possibleMembership(s).StoreKey(s.Application); key != "" {
			prefixes = lists.AppendIfAbsent(prefixes, key)
		}
	}
	return prefixes
}
