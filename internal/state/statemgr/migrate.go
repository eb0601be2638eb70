package statemgr

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// These swarm labels held the data locations and the pending checks before the state record existed. A recovery from
// an old backup brings them back.
const (
	legacyHomesLabel   = "io.requeen.homes"
	legacyPendingLabel = "io.requeen.owed"
)

var legacyLabels = []string{legacyHomesLabel, legacyPendingLabel}

// migrate converts the selected version of the record to today's form. If there is none, it imports the legacy labels.
func (r *currentRecord) migrate(labels map[string]string) {
	if r.status != state.RecordPresent {
		r.importLegacyLabels(labels)
	}
	MigrateEntries(r.Homes, &r.Pending)
}

// importLegacyLabels fills an empty record from the legacy labels, and marks it as unreadable if one of them is.
func (r *currentRecord) importLegacyLabels(labels map[string]string) {
	homes, homesErr := decodeLegacyHomes(labels[legacyHomesLabel])
	if homesErr == nil {
		r.Homes = homes
	}
	pending, pendingErr := decodeLabel[state.Owed](labels[legacyPendingLabel])
	if pendingErr == nil {
		r.Pending = pending
	}
	switch {
	case pendingErr != nil:
		r.markUnreadable(describeLabel(legacyPendingLabel))
	case homesErr != nil:
		r.markUnreadable(describeLabel(legacyHomesLabel))
	case !r.Equal(Record{}):
		r.info.Status = state.RecordPresent
	}
}

func decodeLegacyHomes(text string) ([]state.DataHome, error) {
	table, err := decodeLabel[homeTable](text)
	if err != nil {
		return nil, err
	}
	return table.toDataHomes()
}

// decodeLabel decodes a label's JSON. An empty label has the zero value.
func decodeLabel[T homeTable | state.Owed](text string) (value T, err error) {
	if text != "" {
		err = json.Unmarshal([]byte(text), &value)
	}
	return value, err
}

// MigrateEntries converts stored data locations and pending checks to today's form, in place. It leaves entries in
// today's form as they are. pending may be nil.
func MigrateEntries(homes []state.DataHome, pending *state.Owed) {
	for i := range homes {
		migrateHome(&homes[i])
	}
	if pending != nil {
		for i := range pending.Debts {
			migrateFaults(&pending.Debts[i])
		}
	}
}

// migrateFaults converts faults that were stored as text only.
func migrateFaults(d *state.Debt) {
	if len(d.Faults) == 0 && d.Fault != "" {
		d.Faults = lists.Map(strings.Split(d.Fault, state.FaultTextSeparator), func(text string) state.Fault {
			return state.ParseLegacyFault(text, d.IsFaultOfData)
		})
	}
}

// migrateHome converts a home whose conflicts were stored as flags only. Such a home may still have roles from before
// its flags were last changed.
func migrateHome(h *state.DataHome) {
	switch {
	case !h.IsUndecided && !h.HasUnseenWrites:
		h.Roles = nil
	case !doRolesMatchFlags(h):
		h.Roles = rolesFromFlags(h)
	}
	if h.DefinedAt.IsZero() && h.HasRole(state.CopyVisited, state.CopyMoved) {
		// The misplaced service was seen after both times.
		h.DefinedAt = slices.MaxFunc([]time.Time{h.ReviewedAt, h.ServiceCreatedAt}, time.Time.Compare)
	}
}

// doRolesMatchFlags reports whether the roles of a home with a conflict describe the same conflict as its flags. The
// first of the other hosts is the one that the service used last.
func doRolesMatchFlags(h *state.DataHome) bool {
	isOfFirstHost := func(r state.HomeRole) bool { return r.Node == h.Others[0].Name }
	return len(h.Others) > 0 && slices.ContainsFunc(h.Roles, isOfFirstHost) &&
		h.HasUnseenWrites == h.HasRole(state.CopyDiverged, state.CopyUnexplained) &&
		h.IsMovedByHand == h.HasRole(state.CopyMoved)
}

// rolesFromFlags returns the roles of a home with a conflict. The flags do not say which of the other hosts has unseen
// writes, so all of them count.
func rolesFromFlags(h *state.DataHome) []state.HomeRole {
	hosts, role := h.Others[:min(1, len(h.Others))], state.CopyVisited
	switch {
	case h.HasUnseenWrites:
		hosts, role = h.Others, state.CopyDiverged
	case h.IsMovedByHand:
		role = state.CopyMoved
	}
	return lists.Map(hosts, func(host state.HomeHost) state.HomeRole { return state.HomeRole{Node: host.Name, Role: role} })
}
