package wal_test

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
)

func TestRecoveryFollowsTheNewestTimeline(t *testing.T) {
	const older, newest = 29 * time.Hour, 5 * time.Hour
	for name, test := range map[string]struct {
		restore        string
		restoredTo     time.Duration
		edit           func(*state.State, *state.WALStream)
		base, until    time.Duration
		explainsChoice bool
	}{
		"restored to before the newest backup": {restoredTo: 20 * time.Hour, base: older, explainsChoice: true},
		"the same with -restore=latest":        {restore: "latest", restoredTo: 20 * time.Hour, base: older, explainsChoice: true},
		"restored to after the newest backup":  {restoredTo: 3 * time.Hour, base: newest},
		"the newest backup is not an online copy": {restoredTo: 20 * time.Hour, base: older, explainsChoice: true,
			edit: func(st *state.State, _ *state.WALStream) {
				st.Repositories[0].Backups[0].Data[0].Databases[0].WAL = nil
			}},
		"a trial on another machine": {restoredTo: 20 * time.Hour, base: newest, until: time.Hour,
			edit: func(_ *state.State, s *state.WALStream) { s.Machines = []string{"trial"} }},
		"a time before the restore": {restore: state.TimeArgument(ago(2 * time.Hour)), restoredTo: 20 * time.Hour, base: newest},
	} {
		g := plantest.AllWiped("recovery", "")
		storeHistory(g.State)
		forked := hourlyStream("b", test.restoredTo, 0)
		forked.Timeline, forked.History = 2, []state.WALFork{{Timeline: 1, At: positionAt(test.restoredTo)}}
		forked.ServerStartedAt = ago(50 * time.Minute)
		if test.edit != nil {
			test.edit(g.State, &forked)
		}
		g.State.Repositories[0].WAL, g.Restore = append(g.State.Repositories[0].WAL, forked), test.restore
		p := planWithBlock(t, g)
		replay, backup := onlyReplay(p)
		if backup != plantest.Aged(test.base).ID || replay.Target.IsZero() && !replay.StoredUntil.Equal(ago(test.until)) {
			t.Errorf("%s: the replay is %+v on backup %q; %s", name, replay, backup, plantest.UnmetText(p))
		}
		isExplained := plantest.Warns(p, diag.OlderHoldsData, "the database was restored to a time before")
		hasFalseAlarm := plantest.Warns(p, diag.OlderCopyUsed, "") || plantest.Warns(p, diag.OlderHoldsData, "was made without")
		if isExplained != test.explainsChoice || hasFalseAlarm {
			t.Errorf("%s:\n%s", name, plantest.AllWords(p))
		}
	}
}
