package lineage

import (
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

func TestABackupIsNotComparedWithThoseOfATrial(t *testing.T) {
	const trial, own, other = "20260310T120000Z-aaaaaa", "10.0.0.1", "10.9.9.9"
	made := func(id string, hour int, epoch, address string) state.Backup {
		return state.Backup{ID: id, Kind: state.KindRegular, Epoch: epoch, Address: address, TakenAt: time.Date(2026, 3, 10, hour, 0, 0, 0, time.UTC)}
	}
	list := []state.Backup{made("since", 14, "", own), made("trial", 13, trial, other), made("before", 3, "", own)}
	for name, c := range map[string]struct {
		next state.Backup
		want []string
	}{
		"the real swarm":                {made("", 20, "", own), []string{"since", "before"}},
		"the trial":                     {made("", 20, trial, other), []string{"trial", "before"}},
		"old state on a recovered host": {made("", 20, "", other), []string{"since", "trial", "before"}},
	} {
		if got := lists.Map(BackupsContinuedBy(c.next, list), func(b state.Backup) string { return b.ID }); !slices.Equal(got, c.want) {
			t.Errorf("%s continues %v, want %v", name, got, c.want)
		}
	}
}

func TestWALAfterATrialMakesLatestAmbiguous(t *testing.T) {
	at := func(hour int) time.Time { return time.Date(2026, 3, 10, hour, 0, 0, 0, time.UTC) }
	made := func(id string, hour int, epoch, address string, machines ...string) state.Backup {
		nodes := lists.Map(machines, func(m string) state.BackupNode { return state.BackupNode{Setup: state.Setup{Machine: m}} })
		return state.Backup{ID: id, Kind: state.KindRegular, Verified: "raft", Epoch: epoch, Address: address, Nodes: nodes, TakenAt: at(hour)}
	}
	for name, c := range map[string]struct {
		newWorker   string
		walUntil    int
		isAmbiguous bool
	}{
		"a trial":                       {"w2", 15, true},
		"a recovery":                    {"w2", 11, false},
		"a recovery that keeps a node":  {"w1", 15, false},
		"a recovery while that is down": {"", 15, false},
	} {
		r := &state.Repository{
			Backups: []state.Backup{
				made("new", 13, "20260310T120000Z-aaaaaa", "10.9.9.9", "m2", c.newWorker), made("old", 3, "", "10.0.0.1", "m1", "w1")},
			WAL: []state.WALStream{{Machines: []string{"w1"}, Batches: []state.WALBatch{{Until: at(c.walUntil)}}}},
		}
		choice := NewSelector(Input{Repositories: []*state.Repository{r}, Now: at(16)}, nil).SelectLatest(func(*state.Backup) bool { return true })
		if choice.IsAmbiguous() != c.isAmbiguous {
			t.Errorf("after %s the choice is %+v", name, choice)
		}
	}
}
