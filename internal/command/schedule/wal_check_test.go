package schedule

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

func TestSpanOfTheNightlyReadBack(t *testing.T) {
	day := func(n int) time.Time { return time.Date(2027, 1, n, 3, 0, 0, 0, time.UTC) }
	backup := func(n int, scheduledOn string) state.Backup {
		return state.Backup{Backup: "state", Kind: state.KindRegular, TakenAt: day(n), ScheduledOn: scheduledOn}
	}
	unsigned := backup(1, "m1")
	unsigned.Problem = &state.Problem{Text: "it is not signed"}
	for name, test := range map[string]struct {
		backups []state.Backup
		want    checkSpan
	}{
		"an apply since the last night": {[]state.Backup{backup(1, "m1"), backup(2, "m1"), backup(3, "")}, checkSpan{day(1), day(2)}},
		"the first night":               {[]state.Backup{backup(2, ""), backup(3, "")}, checkSpan{since: day(2)}},
		"signatures are new":            {[]state.Backup{unsigned, backup(3, "")}, checkSpan{since: day(3)}},
		"a backup dated in the future":  {[]state.Backup{backup(2, "m1"), backup(9, "m1")}, checkSpan{day(2), day(2)}},
	} {
		seen := &state.State{ObservedAt: day(4), Repositories: []state.Repository{{Backups: test.backups}}}
		if got := spanToCheck(seen, "state", true); got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}
