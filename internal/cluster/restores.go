package cluster

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/state"
)

// PendingRestore is a restore of data that is not at its end. The swarm's own spec tells of
// it. If that record is missing, as after another tool has erased the swarm's labels, only the
// labels of its services do, and then it has no services and no time.
type PendingRestore struct {
	state.RestoreRecord
	Waiting []string // the services that it keeps from starting
	Again   []string // those that run again without their data
	// Declined tells that somebody has taken ScaleWaitsLabel off its services by hand: they
	// are to run on what is there. Whoever deploys them anew takes their scale's label too.
	Declined bool
	// Strange is the value of a label that says of no restore what is left of it.
	Strange string
}

// WasMissing reports whether a source is a volume, directory or dump of which nothing was in place when the restore was
// planned.
func (r *PendingRestore) WasMissing(source string) bool {
	isOtherPart := state.AnyPatternMatchesID([]string{state.DataImage + ".*", state.ContainerIDPrefix + ".*"}, source)
	return !isOtherPart && (slices.Contains(r.Gone, source) || slices.Contains(r.Excluded, source))
}

// PendingRestores are the restores of data that are not at their end, sorted by ID.
func PendingRestores(st *state.State) []*PendingRestore {
	if st.Swarm == nil {
		return nil
	}
	byID := map[string]*PendingRestore{}
	for _, r := range st.Swarm.Restores {
		byID[r.ID] = &PendingRestore{RestoreRecord: r, Again: st.Swarm.RunAgain(r)}
	}
	for _, s := range st.Swarm.Services {
		if s.Waits == "" {
			continue
		}
		id, r, strange := s.Waits, state.RestoreRecord{}, s.Waits
		if told, ok := state.ParsePendingRestore(s.Waits); ok {
			id, strange = told.ID, ""
			r = state.RestoreRecord{ID: told.ID, Backup: told.Backup, Repository: told.Repository, Replace: told.Replace, Sources: told.Sources}
		}
		if byID[id] == nil {
			byID[id] = &PendingRestore{RestoreRecord: r, Strange: strange}
		}
		if p := byID[id]; !slices.Contains(p.Again, s.Name) {
			p.Waiting = append(p.Waiting, s.Name)
		}
	}
	var list []*PendingRestore
	for _, p := range byID {
		var freed []string
		for name := range p.Services {
			switch s := st.Swarm.Service(name); {
			case s == nil || s.Waits != "" || p.Ending || slices.Contains(p.Again, name):
			case s.Scale != "" && !p.WithheldAt.IsZero():
				freed = append(freed, name)
			default:
				p.Waiting = append(p.Waiting, name)
			}
		}
		if p.Declined = len(freed) > 0 && len(p.Waiting)+len(p.Again) == 0; !p.Declined {
			p.Waiting = append(p.Waiting, freed...)
		}
		slices.Sort(p.Waiting)
		list = append(list, p)
	}
	slices.SortFunc(list, func(a, b *PendingRestore) int { return strings.Compare(a.ID+a.Strange, b.ID+b.Strange) })
	return list
}

// IsRestoreComplete reports whether the hosts' records show that all data of a restore are in place.
func IsRestoreComplete(nodes []*Node, r *PendingRestore) bool {
	return !slices.ContainsFunc(r.Sources, func(source string) bool {
		h := HostRestoreOf(nodes, r.ID, source)
		return h == nil || h.Phase != state.RestoreDone
	})
}

// HostRestoreOf returns the record that a host has of the restore of a source, or nil if no observed host has one.
func HostRestoreOf(nodes []*Node, id, source string) *state.HostRestore {
	for _, n := range nodes {
		if h := n.Host.Restore(id, source); h != nil {
			return h
		}
	}
	return nil
}

// HasNoEarlierData reports whether everything in the targets of a restore has arrived since it began: they were empty
// then, or the restore itself has filled them.
func HasNoEarlierData(nodes []*Node, r *PendingRestore) bool {
	return !slices.ContainsFunc(r.Sources, func(source string) bool {
		h := HostRestoreOf(nodes, r.ID, source)
		return !slices.Contains(r.Gone, source) && (h == nil || !h.WasEmpty && h.Phase != state.RestoreDone)
	})
}

// IsRestorePending reports whether an interrupted restore is still to bring a source back.
func IsRestorePending(st *state.State, source string) bool {
	fills := func(id string) bool {
		kind, _, _ := strings.Cut(id, ".")
		_, into := state.SplitSourceAndRestoreTarget(id)
		return id == source || kind+"."+into == source
	}
	return slices.ContainsFunc(PendingRestores(st), func(r *PendingRestore) bool {
		return slices.ContainsFunc(r.Sources, fills) && !r.Ending
	})
}

// AwaitedExcludedIDs returns the IDs of the missing data that -exclude has left out of a restore, and of the containers
// that wait for it.
func AwaitedExcludedIDs(st *state.State) (ids []string) {
	if st.Swarm == nil {
		return nil
	}
	for _, r := range st.Swarm.Restores {
		if !r.Ending {
			ids = append(ids, r.Excluded...)
		}
	}
	return ids
}

// IsExcludedAndAwaited reports whether AwaitedExcludedIDs has the ID of a source or container.
func IsExcludedAndAwaited(st *state.State, id string) bool {
	return slices.Contains(AwaitedExcludedIDs(st), id)
}
