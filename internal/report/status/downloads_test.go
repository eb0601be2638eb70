package status

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func TestDownloadsOfAMonth(t *testing.T) {
	const day = 24 * time.Hour
	backup := state.Backup{Backup: "state", Kind: state.KindRegular, Stored: []state.StoredObject{{Size: 1e6, Snapshot: state.Snapshot{Added: 8e6}}},
		Data: []state.BackupData{{Bytes: 700e6}, {Bytes: 5e9, Image: &state.BackupImage{}}}}
	for _, c := range []struct {
		url           string
		every, repeat time.Duration
		want          Downloads
		setting       string
	}{
		{"s3://bucket", time.Hour, 0, Downloads{1440e6, 3e9, 3e9}, "repeat_after"},
		{"s3://bucket", time.Hour, 30 * day, Downloads{1440e6, 3e9, 700e6}, "every"},
		{"sftp://nas/backups", day, 0, Downloads{300e6, 3e9, 3e9}, "repeat_after"},
		{"file:///backups", day, 0, Downloads{}, ""},
	} {
		j := judge{in: Input{Config: &schema.Config{Repositories: []schema.Repository{{Name: "main", URL: c.url}},
			Backups: []schema.Backup{{Name: "state", Repository: "main", Incremental: true, Schedule: &schema.Schedule{Every: c.every},
				DrillBudget: &schema.DrillBudget{Gigabytes: 10, RepeatAfter: c.repeat}}}}}}
		got := j.estimateMonthlyDownloads(state.Repository{Name: "main", URL: c.url, Backups: []state.Backup{backup, backup}, Usage: &state.Usage{Bytes: 3200e6}})
		if got != c.want || !strings.Contains(got.String(), c.setting) {
			t.Errorf("%#v: %#v, %[2]s", c, got)
		}
	}
}
