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
