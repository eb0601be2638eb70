package formats

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
)

func TestRepeatedCountsShowALoss(t *testing.T) {
	stopped := decode[state.Backup](t, readFile(t, testdata, "earlier-counts", "manifest.json"))
	emptied := *stopped.Source("volume.shop_data")
	emptied.TakenAt = stopped.TakenAt.Add(time.Hour)
	emptied.Contents = []state.Contents{state.NewContents(state.PostgreSQL, "shop", nil)}
	marked := verdict.MarkSuspectCopies([]state.BackupData{emptied}, stopped.Backup, []state.Backup{stopped},
		func(string) bool { return false })
	expectEqual(t, "the loss", marked[0].Suspect, "has 0 of 5008 rows left in PostgreSQL of shop")
}
