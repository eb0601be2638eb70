package view_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// timed gives the cluster a schedule whose last run failed.
func timed(cfg *schema.Config, st *state.State) {
	cfg.Backups[0].Schedule = &schema.Schedule{At: "03:10", On: "m1"}
	st.Host("m1").Schedules = []state.HostSchedule{{Cluster: "prod", Backup: "state", Timer: "active",
		Last: &state.ScheduledRun{EndedAt: st.ObservedAt.Add(-time.Hour), Took: 12500 * time.Millisecond}}}
}

// TestMetrics compares with golden files: monitoring rests on every name and label.
func TestMetrics(t *testing.T) {
	for name, from := range map[string]string{"fresh": "fresh", "scheduled": "fresh", "all-stopped": "all-stopped", "all-unknown": "all-unknown", "data-away": "data-away"} {
		change := map[string]func(*schema.Config, *state.State){"scheduled": timed}[name]
		have := view.Metrics(report(t, from, change))
		file := filepath.Join("testdata", "metrics", name+".prom")
		if *update {
			if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(file, []byte(have), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if have != string(want) {
			t.Errorf("%s: the metrics are\n%s", file, have)
		}
		eachOnce(t, have)
	}
}

// TestMetricsPage: the manual says of each metric what its help says.
func TestMetricsPage(t *testing.T) {
	page, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", "reference", "status.md"))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(view.Metrics(report(t, "fresh", timed)) + view.Metrics(report(t, "data-away", stacks(1)))) {
		help, is := strings.CutPrefix(line, "# HELP ")
		name, means, _ := strings.Cut(help, " ")
		if row := "| `" + name + "` | " + strings.TrimSuffix(means, ".\n") + " |"; is && !strings.Contains(string(page), row) {
			t.Errorf("docs/reference/status.md lacks the row\n%s", row)
		}
	}
}

// TestMetricsOfOneBackup: what two files tell together is what one tells, each series once.
func TestMetricsOfOneBackup(t *testing.T) {
	r := report(t, "fresh", timed)
	own := view.MetricsOf(r, func(backup string) bool { return backup == "state" })
	rest := view.MetricsOf(r, func(backup string) bool { return backup != "state" })
	for _, line := range strings.Split(view.Metrics(r), "\n") {
		if line != "" && !strings.HasPrefix(line, "#") && strings.Contains(own, line+"\n") == strings.Contains(rest, line+"\n") {
			t.Errorf("in both files, or in none: %s", line)
		}
	}
	if !strings.Contains(own, "requeen_schedule_last_run_success{") || !strings.Contains(rest, "requeen_attention{") {
		t.Errorf("the series of the backup are\n%s", own)
	}
}

// TestMetricsOfCopies: one of two repositories is not mounted, and backups go into the other.
func TestMetricsOfCopies(t *testing.T) {
	have := view.Metrics(report(t, "copies-one-down", nil))
	for _, want := range []string{`repository="local"} 1`, `repository="nas"} 0`} {
		if !strings.Contains(have, `requeen_repository_up{cluster="prod",backup="state",`+want+"\n") {
			t.Errorf("it does not tell %s:\n%s", want, have)
		}
	}
	eachOnce(t, have)
}

// eachOnce checks what Prometheus asks for: each family told once, before its samples,
// and no sample twice.
func eachOnce(t *testing.T, text string) {
	t.Helper()
	family, told, seen := "", map[string]bool{}, map[string]bool{}
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		words := strings.Fields(line)
		switch {
		case strings.HasPrefix(line, "# HELP "):
			if family = words[2]; told[family] {
				t.Errorf("%s is told twice", family)
			}
			told[family] = true
		case strings.HasPrefix(line, "# TYPE "):
			if words[2] != family || words[3] != "gauge" {
				t.Errorf("the type does not follow its help: %s", line)
			}
		default:
			series, _, _ := strings.Cut(line, "} ")
			if name, _, _ := strings.Cut(line, "{"); name != family || seen[series] {
				t.Errorf("out of place, or twice: %s", line)
			}
			seen[series] = true
		}
	}
	if !strings.HasSuffix(text, "\n") {
		t.Error("the last line does not end")
	}
}

// TestMetricsOfADrill: how long a restore would take is known from the last one that came back whole.
func TestMetricsOfADrill(t *testing.T) {
	have := view.Metrics(report(t, "fresh", func(_ *schema.Config, st *state.State) {
		st.Repositories[0].Backups[0].Drilled(state.Drill{At: time.Unix(1700000000, 0), Node: "w1", Took: 2500 * time.Millisecond})
	}))
	for name, value := range map[string]string{"requeen_backup_booted_timestamp_seconds": "1700000000", "requeen_backup_boot_duration_seconds": "2.5"} {
		if _, told, _ := strings.Cut(have, "\n"+name+"{"); !strings.HasSuffix(strings.SplitN(told, "\n", 2)[0], " "+value) {
			t.Errorf("%s is not %s:\n%s", name, value, have)
		}
	}
}
