package status_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
)

func TestARestoreIsAProblemUntilABackupFollows(t *testing.T) {
	for newerBy, want := range map[time.Duration]bool{0: true, time.Hour: false} {
		r := judged(t, "data-restore", func(in *status.Input) {
			outdatedAt := in.State.Repositories[0].Backups[0].TakenAt.Add(-newerBy)
			in.State.Swarm.Owed = &state.Owed{Reverted: []state.RevertedPart{{ID: "volume.pgdata", OutdatedAt: outdatedAt}}}
		})
		isReported := slices.ContainsFunc(r.Findings, func(f status.Finding) bool {
			return f.Severity == status.NeedsHand && strings.Contains(f.Text, "after the restore of volume.pgdata")
		})
		if isReported != want {
			t.Errorf("with a backup that is newer by %s: %+v", newerBy, r.Findings)
		}
	}
}
