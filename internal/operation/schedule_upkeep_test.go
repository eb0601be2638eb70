package operation

import (
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func TestUpkeepIsDaily(t *testing.T) {
	hourly := &schema.Schedule{Every: time.Hour}
	for name, c := range map[string]struct {
		schedule     *schema.Schedule
		isByHand     bool
		runs, failed int
		want         []int // the runs with upkeep
	}{
		"hourly":               {schedule: hourly, runs: 49, want: []int{0, 24, 48}},
		"the first runs fail":  {schedule: hourly, runs: 24, failed: 2, want: []int{0, 1, 2}},
		"by hand":              {schedule: hourly, isByHand: true, runs: 2, want: []int{0, 1}},
		"nightly, started too": {schedule: &schema.Schedule{At: "03:10"}, runs: 2, want: []int{0, 1}},
	} {
		cfg := &schema.Config{Repositories: []schema.Repository{{Name: "nas"}}, Backups: []schema.Backup{{Name: "state", Schedule: c.schedule}}}
		journal, opts := t.TempDir(), BackupRunOptions{Name: "state"}
		if !c.isByHand {
			opts.Last = "last"
		}
		var got []int
		for run := range c.runs {
			s := &Session{cfg: cfg, journal: journal}
			finish := s.limitUpkeep(opts, time.Date(2026, 3, 1, run, 59, 59, 0, time.UTC).In(time.FixedZone("", 5*3600)))
			if !s.effects().Repositories["nas"].SkipsUpkeep {
				got = append(got, run)
			}
			if run >= c.failed {
				s.made = []state.Backup{{Backup: "state", Kind: state.KindRegular}}
			}
			finish()
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: the runs %v do the upkeep, want %v", name, got, c.want)
		}
	}
}
