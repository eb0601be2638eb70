package statemgr

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// These swarm labels are used by releases that predate the state record. An installed schedule may still run such a
// release, so each write mirrors the record to these labels, and each read imports what was changed in them.
const (
	legacyHomesLabel   = "io.requeen.homes"
	legacyPendingLabel = "io.requeen.owed"
)

// withOnlyLegacyHomeFields returns h with only the fields that releases from before the state record know.
func withOnlyLegacyHomeFields(h state.DataHome) state.DataHome {
	return state.DataHome{Service: h.Service, ID: h.ID, Hosts: h.Hosts, Spares: h.Spares, Others: h.Others,
		Since: h.Since, IsUndecided: h.IsUndecided, IsAccepted: h.IsAccepted}
}

// legacyPendingCheckJSON returns the JSON of a pending check, with only the fields that releases from before the state record
// know.
func legacyPendingCheckJSON(d state.Debt) json.RawMessage {
	fields := decodeOrZero[jsonObject](toJSON(d))
	return toJSON(fields.withOnlyFields("name", "node", "action", "run", "replicas", "all_placed", "may_wait",
		"since", "must_stay", "volumes", "fault", "fault_runs", "is_fault_of_data", "may_be_unhealthy"))
}

// legacyLabels returns the values of the legacy labels that mirror the record. A value is "" if there is nothing to
// store.
func (r Record) legacyLabels() map[string]string {
	labels := map[string]string{legacyPendingLabel: r.Pending.Label(), legacyHomesLabel: ""}
	if len(r.Homes) > 0 {
		labels[legacyHomesLabel] = string(toJSON(newHomeTable(lists.Map(r.Homes, withOnlyLegacyHomeFields))))
	}
	return labels
}

// importLegacyLabels updates the record from the legacy labels that exist. It returns the name of a label that can't be
// parsed, or "".
func (r *Record) importLegacyLabels(labels map[string]string) (unreadable string) {
	if text, exists := labels[legacyHomesLabel]; exists && r.importLegacyHomes(text) != nil {
		unreadable = legacyHomesLabel
	}
	if text, exists := labels[legacyPendingLabel]; exists && r.importLegacyPending(text) != nil {
		unreadable = legacyPendingLabel
	}
	return unreadable
}

// importLegacyHomes replaces r.Homes with the content of the legacy label. An entry whose location is unchanged keeps
// the fields that the label does not store.
func (r *Record) importLegacyHomes(text string) error {
	var table homeTable
	if err := json.Unmarshal([]byte(text), &table); err != nil && text != "" {
		return err
	}
	homes, err := table.toDataHomes()
	if err != nil {
		return err
	}
	for i, h := range homes {
		isSameData := func(o state.DataHome) bool {
			isSameSource := o.Service == h.Service && o.ID == h.ID
			return isSameSource && o.Since == h.Since && slices.Equal(o.Hosts, h.Hosts)
		}
		if at := slices.IndexFunc(r.Homes, isSameData); at >= 0 { // the fields that the label lacks are still valid
			kept := r.Homes[at]
			kept.Spares, kept.Others = h.Spares, h.Others
			kept.IsUndecided, kept.IsAccepted = h.IsUndecided, h.IsAccepted
			homes[i] = kept
		}
	}
	r.Homes = homes
	return nil
}

// importLegacyPending replaces r.Pending with the content of the legacy label. An unchanged check keeps the fields that
// older releases drop.
func (r *Record) importLegacyPending(text string) error {
	var owed state.Owed
	if err := json.Unmarshal([]byte(text), &owed); err != nil && text != "" {
		return err
	}
	for i, d := range owed.Debts {
		isUnchanged := func(o state.Debt) bool {
			return o.Name == d.Name && bytes.Equal(legacyPendingCheckJSON(o), legacyPendingCheckJSON(d))
		}
		if at := slices.IndexFunc(r.Pending.Debts, isUnchanged); at >= 0 {
			owed.Debts[i] = r.Pending.Debts[at]
		}
	}
	r.Pending.Debts, r.Pending.GivenUp = owed.Debts, owed.GivenUp
	if len(owed.Reverted) > 0 { // some releases drop this field; a later backup clears its entries anyway
		r.Pending.Reverted = owed.Reverted
	}
	return nil
}

// addLegacyPendingChecks adds the pending checks that an older release has stored after the swarm's labels were erased. It
// ignores the data locations that such a release has stored, because without the earlier labels they are only guesses.
func (r *Record) addLegacyPendingChecks(labels map[string]string) {
	for _, d := range decodeOrZero[state.Owed]([]byte(labels[legacyPendingLabel])).Debts {
		if !slices.ContainsFunc(r.Pending.Debts, func(o state.Debt) bool { return o.ID() == d.ID() }) {
			r.Pending.Debts = append(r.Pending.Debts, d)
		}
	}
}
