package restore_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply/internal/restore"
	"github.com/requeen/requeen/plan/document"
)

func TestRetryReplaysWhatTheFailedRestoreWould(t *testing.T) {
	const backup = "20250309T220000Z-0a1b2c"
	at := time.Date(2025, 3, 10, 2, 55, 0, 0, time.UTC)
	restoreOf := func(volume string, replays ...document.Replay) document.Step {
		work := &document.DataRestore{ID: "r1", Backup: backup, Kind: "volume", Name: volume, Replays: replays}
		return document.Step{Kind: document.RestoreVolume, DataRestore: work}
	}
	p := &document.Plan{Steps: []document.Step{
		restoreOf("all", document.Replay{Database: "shop_db", StoredUntil: at}),
		restoreOf("target", document.Replay{Database: "wiki_db", Target: at.Add(-time.Hour)}),
		restoreOf("uploads"),
	}}
	for volume, want := range map[string]string{"all": backup + "+wal", "target": "2025-03-10T01:55:00Z", "uploads": backup} {
		failed := restore.FailedApplications{{Restore: "r1", Parts: []string{"volume." + volume}}}
		message := strings.Join(failed.CauseAndRetryMessages(p), "\n")
		if !strings.HasSuffix(message, "requeen apply -restore="+want+" -only=volume."+volume) {
			t.Errorf("the retry of volume %s lacks -restore=%s: %s", volume, want, message)
		}
	}
}
