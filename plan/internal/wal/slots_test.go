package wal_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

func withoutSlotSince(started time.Duration) func(*state.State, *state.LocalDatabase) {
	return func(_ *state.State, db *state.LocalDatabase) {
		db.HasWALSlot, db.WAL.KeptFrom, db.WAL.StartedAt = false, 0, ago(started)
	}
}

func TestNoticeOfANewSlot(t *testing.T) {
	givenUp := func(_ *state.State, db *state.LocalDatabase) { db.WAL.KeptFrom, db.WAL.OtherSlots = 0, []string{"cdc"} }
	for name, test := range map[string]struct {
		edit                     func(*state.State, *state.LocalDatabase)
		namesOther, namesPatroni bool
	}{
		"dropped while running":  {edit: withoutSlotSince(48 * time.Hour), namesPatroni: true},
		"missing after restart":  {edit: withoutSlotSince(time.Minute)},
		"given up by the server": {edit: givenUp, namesOther: true},
	} {
		steps := planWithBlock(t, running(test.edit)).Steps
		notice := lists.Find(steps, func(s document.Step) bool { return s.Kind == document.CreateSlot }).Notice
		if strings.Contains(notice, "slot cdc") != test.namesOther || strings.Contains(notice, "ignore_slots") != test.namesPatroni {
			t.Errorf("%s: the notice is %q", name, notice)
		}
	}
}

func TestStatusReportsSlots(t *testing.T) {
	unlimited := func(_ *state.State, db *state.LocalDatabase) {
		db.WAL = &state.WALServer{Problem: &state.Problem{Code: diag.WALRefused, Text: "max_slot_wal_keep_size is not set"}}
	}
	unlimitedWithoutStorage := func(st *state.State, db *state.LocalDatabase) {
		unlimited(st, db)
		st.Repositories[0] = state.Repository{Name: st.Repositories[0].Name, Problem: &state.Problem{Text: "no route to host"}}
	}
	for name, test := range map[string]struct {
		edit  func(*state.State, *state.LocalDatabase)
		block string
		codes []string
	}{
		"as declared":          {nil, pointInTimeBlock, nil},
		"no block":             {nil, "", []string{diag.SlotUnused}},
		"no block and no slot": {withoutSlotSince(48 * time.Hour), "", nil},
		"no limit":             {unlimited, pointInTimeBlock, []string{diag.WALRefused}},
		"no limit, no storage": {unlimitedWithoutStorage, pointInTimeBlock, []string{diag.WALRefused}},
		"dropped":              {withoutSlotSince(48 * time.Hour), pointInTimeBlock, []string{diag.SlotDropped}},
	} {
		in := inputWith(t, running(test.edit), test.block)
		report, err := status.Judge(status.Input{Config: in.Config, State: in.State, Now: in.Now, Thresholds: status.Defaults()})
		if err != nil {
			t.Fatal(err)
		}
		codes := lists.Filter(lists.Map(report.Findings, func(f status.Finding) string { return f.Code }), func(code string) bool {
			return code == diag.SlotUnused || code == diag.WALRefused || code == diag.SlotDropped
		})
		if !slices.Equal(codes, test.codes) {
			t.Errorf("%s: status reports %v, want %v", name, codes, test.codes)
		}
	}
}
