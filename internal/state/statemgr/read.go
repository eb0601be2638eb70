package statemgr

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// Labels returns those of a swarm's labels that this package reads, or nil.
func Labels(all map[string]string) (labels map[string]string) {
	for _, name := range []string{state.RecordLabel, state.EpochLabel, state.ParentEpochLabel, state.MoveLabel,
		legacyHomesLabel, legacyOwedLabel} {
		if value, exists := all[name]; exists {
			if labels == nil {
				labels = map[string]string{}
			}
			labels[name] = value
		}
	}
	return labels
}

// Refresh sets the homes, the pending checks and the epoch of an observed swarm from its labels and the hosts' copies.
// If the record is unreadable or newer, they come from the best version that can be read.
func Refresh(st *state.State) {
	swarm := st.Swarm
	if swarm == nil {
		return
	}
	current := read(st, swarm.RecordLabels)
	if swarm.Record = current.info; current.info.Status == state.RecordAbsent {
		return
	}
	swarm.Homes, swarm.Epoch, swarm.ParentEpoch, swarm.Owed = current.Homes, current.Epoch, current.ParentEpoch, nil
	if current.Pending.Label() != "" {
		swarm.Owed = &current.Pending
	}
}

// reading is the best readable version of the record, with the swarm's current epoch.
type reading struct {
	snapshot
	info          state.RecordInfo
	highestSerial uint64 // of all versions
}

func read(st *state.State, labels map[string]string) (r reading) {
	label := decode(labels[state.RecordLabel])
	epoch := cmp.Or(labels[state.EpochLabel], label.Epoch)
	isEpochKnown := epoch != "" || label.Version > 0
	versions := append([]snapshot{label}, copies(st, isEpochKnown)...)
	versions = lists.Filter(versions, func(s snapshot) bool { return s.status != state.RecordAbsent })
	for _, s := range versions {
		r.highestSerial = max(r.highestSerial, s.Serial)
		if !isEpochKnown {
			epoch = max(epoch, s.Epoch) // the name of an epoch begins with its time
		}
	}
	sortNewestFirst(versions, epoch)
	r.snapshot = lists.Find(versions, func(s snapshot) bool { return s.status == state.RecordPresent })
	r.info = state.RecordInfo{Status: r.status, Serial: r.Serial, CopyFrom: r.node, Applied: r.Applied}
	r.readLegacy(labels, isEpochKnown)

	r.Epoch, r.ParentEpoch = epoch, labels[state.ParentEpochLabel]
	if len(versions) > 0 {
		if labels[state.EpochLabel] == "" {
			r.ParentEpoch = versions[0].ParentEpoch
		}
		r.check(versions[0])
	}
	if isUnreadableMove(labels[state.MoveLabel]) {
		r.markUnreadable(labelName(state.MoveLabel))
	}
	r.check(label)
	return r
}

// copies returns the hosts' copies, except those of other swarms. If the epoch has to come from a copy, only the
// swarm's current managers count: another host may have been part of a trial recovery.
func copies(st *state.State, isEpochKnown bool) (list []snapshot) {
	for _, h := range st.Hosts {
		s := decode(h.RecordCopy)
		s.node = h.Name
		isOfOtherSwarm := s.Lineage != "" && s.Lineage != lineageOf(st.Swarm)
		if !isOfOtherSwarm && (isEpochKnown || isManager(st.Swarm, h)) {
			list = append(list, s)
		}
	}
	return list
}

func isManager(swarm *state.Swarm, h state.Host) bool {
	return slices.ContainsFunc(swarm.Nodes, func(n state.SwarmNode) bool {
		return n.ID == h.Engine.NodeID && n.Reachable()
	})
}

// sortNewestFirst sorts by serial, but puts the current epoch first: a manager that was off during a recovery may
// have a higher serial from before it.
func sortNewestFirst(versions []snapshot, epoch string) {
	rank := func(s snapshot) int {
		if s.Version > 0 && s.Epoch == epoch {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(versions, func(a, b snapshot) int {
		return cmp.Or(cmp.Compare(rank(b), rank(a)), cmp.Compare(b.Serial, a.Serial))
	})
}

// readLegacy adds what older releases have written. Their labels are outdated whenever the record's label is.
func (r *reading) readLegacy(labels map[string]string, isEpochKnown bool) {
	if r.node != "" {
		if !isEpochKnown {
			r.addLegacyChecks(labels)
		}
		return
	}
	switch unreadable := r.importLegacy(labels); {
	case r.status == state.RecordPresent:
	case unreadable != "":
		r.markUnreadable(labelName(unreadable))
	case !r.Equal(Record{}):
		r.info.Status = state.RecordPresent
	}
}

// check marks the record as unusable if one of its versions is.
func (r *reading) check(s snapshot) {
	place := labelName(state.RecordLabel)
	if s.node != "" {
		place = "The copy of the state record on " + s.node
	}
	switch s.status {
	case state.RecordUnreadable:
		r.markUnreadable(place)
	case state.RecordNewer:
		r.info.Status = state.RecordNewer
		r.info.Reason = fmt.Sprintf("%s was written by a newer release, in format version %d.", place, s.Version)
	}
}

func (r *reading) markUnreadable(place string) {
	r.info.Status, r.info.Reason = state.RecordUnreadable, place+" can't be read."
}

func labelName(label string) string { return "The swarm's label " + label }

// isUnreadableMove reports whether the label of a cut-over is damaged. The homes depend on whether one is in progress.
func isUnreadableMove(text string) bool {
	var move state.Move
	return text != "" && (json.Unmarshal([]byte(text), &move) != nil || move.ID == "")
}
