package statemgr

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// StateRecordLabelsOnly returns the subset of a swarm's labels that this package reads, or nil if the swarm has none of them.
func StateRecordLabelsOnly(all map[string]string) (labels map[string]string) {
	for _, name := range []string{state.StateRecordLabel, state.EpochLabel, state.ParentEpochLabel, state.MoveLabel,
		state.ReplacedEpochsLabel, legacyHomesLabel, legacyPendingLabel} {
		if value, exists := all[name]; exists {
			if labels == nil {
				labels = map[string]string{}
			}
			labels[name] = value
		}
	}
	return labels
}

// PopulateSwarmFromRecord fills in the observed swarm's data locations, pending checks and epoch from the state record
// in its labels and the hosts' copies. If the newest version is unreadable or from a newer release, it uses the best
// version that can be read.
func PopulateSwarmFromRecord(st *state.State) {
	swarm := st.Swarm
	if swarm == nil {
		st.Maintenance = maintenanceInCopies(st)
		return
	}
	current := readCurrentRecord(st, swarm.RecordLabels)
	swarm.Record = current.info
	st.Maintenance = maintenanceOf(current.Record)
	if current.info.Status == state.RecordAbsent {
		return
	}
	swarm.Homes = current.Homes
	swarm.Epoch, swarm.ParentEpoch = current.Epoch, current.ParentEpoch
	swarm.ReplacedEpochs = state.ParseReplacedEpochs(current.ReplacedEpochs)
	swarm.Owed = nil
	if current.Pending.Label() != "" {
		swarm.Owed = &current.Pending
	}
}

// maintenanceInCopies returns the maintenance in the newest of the hosts' copies, or nil. A swarm with one or two
// managers does not answer while one of them restarts.
func maintenanceInCopies(st *state.State) *state.Maintenance {
	var newest decodedRecord
	for _, h := range st.Hosts {
		if s := decodeRecord(h.RecordCopy); cmp.Or(cmp.Compare(s.Epoch, newest.Epoch), cmp.Compare(s.Serial, newest.Serial)) > 0 {
			newest = s
		}
	}
	return maintenanceOf(newest.Record)
}

func maintenanceOf(r Record) *state.Maintenance {
	if r.Maintenance.IsZero() {
		return nil
	}
	return &r.Maintenance
}

// currentRecord is the best readable version of the state record, with its epoch set to the swarm's current one.
type currentRecord struct {
	decodedRecord
	info          state.RecordInfo
	highestSerial uint64 // the highest serial among all versions, including unusable ones
}

// readCurrentRecord selects the best version of the record among the swarm's labels and the hosts' copies, and converts
// it to today's form.
func readCurrentRecord(st *state.State, labels map[string]string) (r currentRecord) {
	label := decodeRecord(labels[state.StateRecordLabel])
	epoch := cmp.Or(labels[state.EpochLabel], label.Epoch)
	isEpochKnown := epoch != "" || label.Version > 0
	versions := append([]decodedRecord{label}, recordCopiesOfThisSwarm(st, isEpochKnown)...)
	versions = lists.Filter(versions, func(s decodedRecord) bool { return s.status != state.RecordAbsent })
	for _, s := range versions {
		r.highestSerial = max(r.highestSerial, s.Serial)
		if !isEpochKnown {
			epoch = max(epoch, s.Epoch) // an epoch's name begins with its time, so the greatest is the newest
		}
	}
	sortByEpochThenNewest(versions, epoch)
	r.decodedRecord = lists.Find(versions, func(s decodedRecord) bool { return s.status == state.RecordPresent })
	r.info = state.RecordInfo{Status: r.status, Serial: r.Serial, CopyFrom: r.copyNodeName, Applied: r.Applied}
	r.migrate(labels)

	r.Epoch, r.ParentEpoch, r.ReplacedEpochs = epoch, labels[state.ParentEpochLabel], labels[state.ReplacedEpochsLabel]
	if len(versions) > 0 {
		if labels[state.EpochLabel] == "" {
			r.ParentEpoch, r.ReplacedEpochs = versions[0].ParentEpoch, versions[0].ReplacedEpochs
		}
		r.markIfUnusable(versions[0])
	}
	if isMoveLabelUnreadable(labels[state.MoveLabel]) {
		r.markUnreadable(describeLabel(state.MoveLabel))
	}
	r.markIfUnusable(label)
	return r
}

// recordCopiesOfThisSwarm returns the hosts' copies of the record, except those that belong to other swarms. If the epoch must be
// taken from a copy, only the swarm's current managers count, because another host may have been part of a trial
// recovery.
func recordCopiesOfThisSwarm(st *state.State, isEpochKnown bool) (list []decodedRecord) {
	for _, h := range st.Hosts {
		s := decodeRecord(h.RecordCopy)
		s.copyNodeName = h.Name
		if isOfOtherSwarm := s.Lineage != "" && s.Lineage != swarmLineageID(st.Swarm); isOfOtherSwarm {
			continue
		}
		if isEpochKnown || isReachableManager(st.Swarm, h) {
			list = append(list, s)
		}
	}
	return list
}

func isReachableManager(swarm *state.Swarm, h state.Host) bool {
	return slices.ContainsFunc(swarm.Nodes, func(n state.SwarmNode) bool {
		return n.ID == h.Engine.NodeID && n.Reachable()
	})
}

// sortByEpochThenNewest sorts versions of the record by descending serial, but puts those of the given epoch first. A manager
// that was off during a recovery may have a higher serial from before that recovery.
func sortByEpochThenNewest(versions []decodedRecord, epoch string) {
	rank := func(s decodedRecord) int {
		if s.Version > 0 && s.Epoch == epoch {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(versions, func(a, b decodedRecord) int {
		return cmp.Or(cmp.Compare(rank(b), rank(a)), cmp.Compare(b.Serial, a.Serial))
	})
}

// markIfUnusable marks the selected record as unusable if the version s is unreadable or from a newer release.
func (r *currentRecord) markIfUnusable(s decodedRecord) {
	place := describeLabel(state.StateRecordLabel)
	if s.copyNodeName != "" {
		place = "The copy of the state record on " + s.copyNodeName
	}
	switch s.status {
	case state.RecordUnreadable:
		r.markUnreadable(place)
	case state.RecordNewer:
		r.info.Status = state.RecordNewer
		r.info.Reason = fmt.Sprintf("%s was written by a newer release, in format version %d.", place, s.Version)
	}
}

// markUnreadable marks the record as unreadable. place names the label or the copy, as the subject of a sentence.
func (r *currentRecord) markUnreadable(place string) {
	r.info.Status, r.info.Reason = state.RecordUnreadable, place+" can't be read."
}

func describeLabel(label string) string { return "The swarm's label " + label }

// isMoveLabelUnreadable reports whether the value of state.MoveLabel is present but damaged. That makes the record
// unusable too, because the data locations depend on whether a cut-over is in progress.
func isMoveLabelUnreadable(text string) bool {
	if text == "" {
		return false
	}
	var move state.Move
	return json.Unmarshal([]byte(text), &move) != nil || move.ID == ""
}
