package schedule

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

func TestNightReadsBackTheWALThatNoNightHasRead(t *testing.T) {
	day := func(n int) time.Time { return time.Date(2027, 1, n, 3, 0, 0, 0, time.UTC) }
	backup := func(n int, scheduledOn string) state.Backup {
		return state.Backup{Backup: "state", Kind: state.KindRegular, TakenAt: day(n), ScheduledOn: scheduledOn}
	}
	unsigned := backup(1, "m1")
	unsigned.Problem = &state.Problem{Text: "it is not signed"}
	for name, test := range map[string]struct {
		backups []state.Backup
		want    int
	}{
		"an apply since the last night": {[]state.Backup{backup(1, "m1"), backup(2, "m1"), backup(3, "")}, 2},
		"the first night":               {[]state.Backup{backup(2, ""), backup(3, "")}, 2},
		"signatures are new":            {[]state.Backup{unsigned, backup(3, "")}, 3},
		"a backup dated in the future":  {[]state.Backup{backup(2, "m1"), backup(9, "m1")}, 2},
	} {
		seen := &state.State{ObservedAt: day(4), Repositories: []state.Repository{{Backups: test.backups}}}
		if got := uncheckedSince(seen, "state", true); !got.Equal(day(test.want)) {
			t.Errorf("%s: got %s, want day %d", name, got, test.want)
		}
	}
}
