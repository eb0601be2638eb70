package backup

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// candidate returns what is known of a source that may be a member of a store, nil for one that is none: no other node has
// data of its application, and no label names a store.
func (r *reading) candidate(s plan.DataSource) *state.Membership {
	isOnOwnDisk := !s.Shared && (s.Kind == state.DataVolume || s.Kind == state.DataDirectory)
	isInUse := len(s.Services) > 0 && !s.IsLeftBehind
	if !isOnOwnDisk || !isInUse || r.t.Seen.Swarm == nil {
		return nil
	}
	m := &state.Membership{Service: s.Services[0]}
	for _, name := range s.Services {
		if a := r.t.Seen.Swarm.Application(name); a != nil && a.Store != "" {
			m.Service, m.Label = name, a.Store
		}
	}
	isElsewhere := func(o plan.DataSource) bool {
		return o.Application == s.Application && o.Node != s.Node && o.Image == nil && !o.IsLeftBehind
	}
	if m.Label == "" && !slices.ContainsFunc(r.t.Step.Data.Sources, isElsewhere) {
		return nil
	}
	return m
}

// storePrefixes returns the beginnings of the keys of the stores that some sources may be members of.
func (r *reading) storePrefixes(list []plan.DataSource) (prefixes []string) {
	for _, s := range list {
		if key := r.candidate(s).StoreKey(s.Application); key != "" {
			prefixes = lists.AppendNew(prefixes, key)
		}
	}
	return prefixes
}
