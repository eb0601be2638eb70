package restore_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

func orders(rows int64) []state.Contents {
	return []state.Contents{state.NewContents("mariadb", "edge", []state.Table{state.NewTable("orders", rows)})}
}

// countingServer has some orders, and answers only after a number of attempts.
type countingServer struct {
	*applytest.Process
	rows     int64
	failures int
}

func (s *countingServer) CountRows(context.Context, ports.DataRequest) ([]state.Contents, error) {
	if s.failures--; s.failures >= 0 {
		return nil, errors.New("it is starting")
	}
	return orders(s.rows), nil
}

func TestARestoreFailsIfItsRowsAreNotBack(t *testing.T) {
	peer := &state.Membership{Kind: "mariadb", Service: "edge", Role: "peer"}
	for name, c := range map[string]struct {
		server            countingServer
		member            *state.Membership
		hasAlarm, wasGone bool
		says              string // "" of a success
	}{
		"the loss is undone":          {server: countingServer{rows: 900}, hasAlarm: true},
		"the loss is still there":     {server: countingServer{rows: 5}, hasAlarm: true, says: "has 5 of 1000 restored rows"},
		"a queue is drained":          {server: countingServer{rows: 0}},
		"a peer has undone it":        {server: countingServer{rows: 5}, member: peer, says: "a peer that was not restored"},
		"that takes a while":          {server: countingServer{rows: 5, failures: 3}, member: peer, says: "a peer that was not restored"},
		"a missing member catches up": {server: countingServer{rows: 5}, member: peer, hasAlarm: true, wasGone: true},
	} {
		w, p := withContainers()
		restored := lists.Find(p.Steps, func(s document.Step) bool { return s.Kind == document.RestoreVolume }).DataRestore
		restored.Gone = c.wasGone
		good := state.BackupData{Kind: restored.Kind, Name: restored.Name, Member: c.member, Contents: orders(1000)}
		later := good
		if later.Contents = orders(5); c.hasAlarm {
			later.LostSince = restored.Backup
		}
		c.server.Process = w.Process()
		all := c.server.Ports()
		observer := all.Observer
		all.Recoverer, all.Observer = &c.server, applytest.ObserverFunc(func(ctx context.Context) (*state.State, error) {
			seen, err := observer.Observe(ctx)
			if err == nil {
				seen.Repositories = append([]state.Repository{{Backups: []state.Backup{
					{ID: "20260301T020000Z-cccccc", Kind: state.KindRegular, Data: []state.BackupData{later}},
					{ID: restored.Backup, Data: []state.BackupData{good}},
				}}}, seen.Repositories...)
			}
			return seen, err
		})
		_, err := apply.Start(t.Context(), all, runtest.Request(p, t.TempDir()))
		if (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: the run ends with %v", name, err)
		}
	}
}
