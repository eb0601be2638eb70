package statemgr

import (
	"context"
	"maps"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/state"
)

// Backend stores the record of an observed swarm.
type Backend interface {
	// UpdateLabels sets the labels that change returns for the current ones, in one update with a version check.
	// It may call change several times.
	UpdateLabels(ctx context.Context, seen *state.State, change func(current map[string]string) map[string]string) error
	// WriteRecordCopy replaces the copy on a host's disk.
	WriteRecordCopy(ctx context.Context, cluster string, host state.Host, text string) error
}

// Manager writes the record. It needs no lock.
type Manager struct {
	Backend Backend
	// Force permits overwriting a record that is unreadable or newer.
	Force bool
	// OnCopyError is called for each copy that was not written. The next update tries again.
	OnCopyError func(node string, err error)
}

// UnusableError is the refusal to overwrite a record that is unreadable or newer.
type UnusableError struct{ Info state.RecordInfo }

func (e *UnusableError) Error() string { return e.Info.Reason }

// Update applies a change to the current record, which may be newer than the observed one. It also writes erased
// labels back, and brings the copies up to date. change may be called several times.
func (m Manager) Update(ctx context.Context, seen *state.State, change func(*Record)) error {
	var text string
	var refusal error
	err := m.Backend.UpdateLabels(ctx, seen, func(labels map[string]string) (changed map[string]string) {
		text, changed, refusal = m.prepare(seen, labels, change)
		return changed
	})
	if err != nil {
		return err
	}
	if refusal != nil {
		return refusal
	}
	hosts := outdatedHosts(seen, text)
	write := func(h state.Host) error { return m.Backend.WriteRecordCopy(ctx, seen.Cluster, h, text) }
	for i, err := range parallel.Map(hosts, max(len(hosts), 1), write) {
		if err != nil {
			m.OnCopyError(hosts[i].Name, err)
		}
	}
	return nil
}

// IsCurrent reports whether, according to an observation, Update would succeed without writing anything.
func (m Manager) IsCurrent(seen *state.State, change func(*Record)) bool {
	text, changed, err := m.prepare(seen, seen.Swarm.RecordLabels, change)
	return err == nil && len(changed) == 0 && len(outdatedHosts(seen, text)) == 0
}

// prepare returns the text of the record after a change, and the labels that have to be set.
func (m Manager) prepare(seen *state.State, labels map[string]string, change func(*Record)) (string, map[string]string, error) {
	next := read(seen, labels)
	if next.info.IsUnusable() && !m.Force {
		return "", nil, &UnusableError{next.info}
	}
	change(&next.Record)
	if hasNothingToStore := next.info.Status == state.RecordAbsent && next.Epoch == "" && next.Equal(Record{}); hasNothingToStore {
		return "", nil, nil
	}
	next.Version, next.Lineage = formatVersion, lineageOf(seen.Swarm)
	if next.encode() != labels[state.RecordLabel] || next.Serial < next.highestSerial {
		next.Serial = next.highestSerial + 1
	}
	text, changed := next.encode(), next.legacyLabels()
	changed[state.RecordLabel], changed[state.EpochLabel], changed[state.ParentEpochLabel] = text, next.Epoch, next.ParentEpoch
	if isUnreadableMove(labels[state.MoveLabel]) {
		changed[state.MoveLabel] = ""
	}
	maps.DeleteFunc(changed, func(name, value string) bool { return labels[name] == value })
	return text, changed, nil
}

// outdatedHosts returns the reachable managers whose copy differs from a text.
func outdatedHosts(seen *state.State, text string) []state.Host {
	return lists.Filter(seen.Hosts, func(h state.Host) bool {
		return text != "" && h.RecordCopy != text && h.Looked == state.Present && isManager(seen.Swarm, h)
	})
}
