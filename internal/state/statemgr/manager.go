package statemgr

import (
	"context"
	"maps"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/state"
)

// Backend writes the state record to an observed swarm's labels and to its managers' disks.
type Backend interface {
	// UpdateLabels calls change with the swarm's current labels, and sets the labels that it returns, in one update
	// with a version check. It removes those whose value is "". It may call change several times.
	UpdateLabels(ctx context.Context, seen *state.State, change func(current map[string]string) map[string]string) error
	// WriteRecordCopy replaces the copy of the state record on a host's disk with text.
	WriteRecordCopy(ctx context.Context, cluster string, host state.Host, text string) error
}

// RecordWriter writes the state record. It does not need the cluster's lock, because each update has a version check.
type RecordWriter struct {
	Backend Backend
	// MayOverwriteUnusableRecord permits overwriting a record that is unreadable or from a newer release.
	MayOverwriteUnusableRecord bool
	// OnNodeCopyWriteError is called for each node whose copy of the record could not be written. The next update tries again.
	OnNodeCopyWriteError func(node string, err error)
}

// UnusableRecordError is returned when Manager refuses to overwrite a record that is unreadable or from a newer release.
type UnusableRecordError struct{ Info state.RecordInfo }

func (e *UnusableRecordError) Error() string { return e.Info.Reason }

// Update applies change to the swarm's current record, which may be newer than the one in the observation. It also
// restores erased labels, and updates the managers' copies. change may be called several times.
func (m RecordWriter) Update(ctx context.Context, observed *state.State, change func(*Record)) error {
	var text string
	var refusal error
	err := m.Backend.UpdateLabels(ctx, observed, func(labels map[string]string) (changed map[string]string) {
		text, changed, refusal = m.computeUpdatedRecordAndLabels(observed, labels, change)
		return changed
	})
	if err != nil {
		return err
	}
	if refusal != nil {
		return refusal
	}
	hosts := managersWithOutdatedCopy(observed, text)
	write := func(h state.Host) error { return m.Backend.WriteRecordCopy(ctx, observed.Cluster, h, text) }
	for i, err := range parallel.Map(hosts, max(len(hosts), 1), write) {
		if err != nil {
			m.OnNodeCopyWriteError(hosts[i].Name, err)
		}
	}
	return nil
}

// IsUpToDate reports whether the observed labels and copies already reflect change, so that Update would succeed without
// writing anything.
func (m RecordWriter) IsUpToDate(observed *state.State, change func(*Record)) bool {
	text, changed, err := m.computeUpdatedRecordAndLabels(observed, observed.Swarm.RecordLabels, change)
	if err != nil || len(changed) > 0 {
		return false
	}
	return len(managersWithOutdatedCopy(observed, text)) == 0
}

// computeUpdatedRecordAndLabels applies change to the record in labels. It returns the new record's JSON and the labels
// whose values must be updated, or empty results if there is nothing to store.
func (m RecordWriter) computeUpdatedRecordAndLabels(
	observed *state.State, labels map[string]string, change func(*Record),
) (string, map[string]string, error) {
	next := readCurrentRecord(observed, labels)
	if next.info.IsUnusable() && !m.MayOverwriteUnusableRecord {
		return "", nil, &UnusableRecordError{next.info}
	}
	change(&next.Record)
	isFirstWrite := next.info.Status == state.RecordAbsent && next.Epoch == ""
	if isFirstWrite && next.Equal(Record{}) {
		return "", nil, nil
	}
	next.Version = formatVersion
	next.Lineage = swarmLineageID(observed.Swarm)
	if next.encodeKeepingUnknownFields() != labels[state.StateRecordLabel] || next.Serial < next.highestSerial {
		next.Serial = next.highestSerial + 1
	}
	text := next.encodeKeepingUnknownFields()
	changed := map[string]string{
		state.StateRecordLabel:    text,
		state.EpochLabel:          next.Epoch,
		state.ParentEpochLabel:    next.ParentEpoch,
		state.ReplacedEpochsLabel: next.ReplacedEpochs,
	}
	if isMoveLabelUnreadable(labels[state.MoveLabel]) {
		changed[state.MoveLabel] = ""
	}
	maps.DeleteFunc(changed, func(name, value string) bool { return labels[name] == value })
	for _, name := range legacyLabels {
		// Even an empty one must go. A schedule that has not been renewed yet would prefer it to the record.
		if _, exists := labels[name]; exists {
			changed[name] = ""
		}
	}
	return text, changed, nil
}

// managersWithOutdatedCopy returns the reachable managers whose copy of the record differs from text. It returns nil if
// text is "".
func managersWithOutdatedCopy(observed *state.State, text string) []state.Host {
	if text == "" {
		return nil
	}
	return lists.Filter(observed.Hosts, func(h state.Host) bool {
		canHoldCopy := h.Looked == state.Present && isReachableManager(observed.Swarm, h)
		return canHoldCopy && h.RecordCopy != text
	})
}
