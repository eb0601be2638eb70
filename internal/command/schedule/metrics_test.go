package schedule

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/schema"
)

// On a host each series has one writer, whatever textfiles its schedules have: of two equal
// series node_exporter shows the first, and yesterday's success would hide today's failure.
func TestEachSeriesHasOneWriter(t *testing.T) {
	backup := func(name string, s schema.Schedule) schema.Backup { return schema.Backup{Name: name, Schedule: &s} }
	cfg := &schema.Config{Backups: []schema.Backup{
		backup("nightly", schema.Schedule{At: "03:10", On: "m1", Textfile: "/m/a.prom"}),
		backup("often", schema.Schedule{Every: time.Hour, On: "m1", Textfile: "/m/b.prom"}),
		backup("also", schema.Schedule{At: "04:00", On: "m1", Textfile: "/m/a.prom"}),
		backup("silent", schema.Schedule{At: "05:00", On: "m1"}),
		backup("elsewhere", schema.Schedule{Every: time.Minute, On: "m2", Textfile: "/m/a.prom"}),
		{Name: "by-hand"},
	}}
	for series, writers := range map[string][]string{
		"nightly": {"nightly", "also"}, "also": {"nightly", "also"}, "often": {"often"},
		"silent": {"often"}, "elsewhere": {"often"}, "by-hand": {"often"}, "": {"often"},
	} {
		for _, run := range []string{"nightly", "often", "also"} {
			want := run == writers[0] || run == writers[len(writers)-1]
			if got := seriesOf(cfg, run)(series); got != want {
				t.Errorf("the run of %s writes the series of %q: %v", run, series, got)
			}
		}
		if !seriesOf(cfg, "elsewhere")(series) || !seriesOf(cfg, "silent")(series) {
			t.Errorf("the only writer of its file leaves out %q", series)
		}
	}
}

func TestMetricsWithoutAReportAreAProblem(t *testing.T) {
	s := newRunner(t, &schema.Config{Cluster: schema.Cluster{Name: "prod"}})
	// A file in place of the journals' directory fails the report.
	if err := os.WriteFile(filepath.Join(s.JournalRoot(), "prod"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	opts := BackupRunOptions{Name: "state", On: "m1", Given: t.TempDir(), Textfile: filepath.Join(t.TempDir(), "a.prom")}
	if _, err := s.writeMetrics(t.Context(), opts, observation.Knowledge{}); err == nil {
		t.Fatal("the metrics were written")
	}
	if problem, err := os.ReadFile(filepath.Join(s.JournalRoot(), textfileMarker)); !strings.Contains(string(problem), "a.prom") {
		t.Errorf("status is told %q (%v)", problem, err)
	}
}
