package initialize_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/command/initialize"
	"github.com/requeen/requeen/schema"
)

func TestNightsReadBack(t *testing.T) {
	for _, s := range []schema.Schedule{{At: "03:10"}, {At: "Sun 03:10", On: "w1"}, {Every: time.Hour, Environment: []string{"AWS_REGION"}}} {
		in := observed()
		in.IsUnused = true
		in.Schedule, in.HasNotifyURL, in.HasHeartbeat = &s, s.On == "", s.Every == 0
		made := initialize.Config(in)
		text, err := schema.Source(made.Config, schema.SourceOptions{Comments: made.Comments, NotifyVariable: "ALERT", HeartbeatVariable: "BEAT"})
		dir := t.TempDir()
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, "cluster.rq.hcl"), text, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		cfg, ds := schema.Load(dir, schema.Options{})
		if ds.HasErrors() || strings.Contains(ds.Error(), "max_age") {
			t.Fatalf("%v\n%s", ds, text)
		}
		if a, b := initialize.Comparable(made.Config), initialize.Comparable(cfg); a != b {
			t.Errorf("written %s\nread    %s", a, b)
		}
		if b := cfg.Backups[0]; s.On == "" && b.Schedule.On != "m1" || !b.Schedule.Authorize || b.Keep == nil {
			t.Errorf("the backup block is not ready for the night:\n%s", text)
		}
	}
}

func TestScheduleOnUnknownNode(t *testing.T) {
	in := observed()
	in.Schedule = &schema.Schedule{At: "03:10", On: "m3"}
	if ds := initialize.Config(in).Diagnostics; !ds.HasErrors() || !strings.Contains(ds[0].Remedy, "m1, m2 and w1") {
		t.Errorf("the nodes are not named: %+v", ds)
	}
}

// The first apply after a second init must not delete the history of the first.
func TestNoRetentionOverExistingBackups(t *testing.T) {
	for name, change := range map[string]func(*initialize.Input){
		"the repository is not known to be unused": func(*initialize.Input) {},
		"for a recovery": func(in *initialize.Input) { in.IsUnused, in.ForRecovery, in.Repository = true, true, "file:///backups" },
	} {
		in := observed()
		change(&in)
		if keep := initialize.Config(in).Config.Backups[0].Keep; keep != nil {
			t.Errorf("%s: keep is %+v", name, keep)
		}
	}
}

// A loss is measured against the backups of the last day, so they have to stay.
func TestRetentionCoversADayOfRuns(t *testing.T) {
	for every, want := range map[time.Duration]int{10 * time.Minute: 24, time.Hour: 24, 5 * time.Hour: 5, 24 * time.Hour: 0} {
		in := observed()
		in.IsUnused, in.Schedule = true, &schema.Schedule{Every: every}
		blocks := initialize.Config(in).Config.Backups
		if b := blocks[0]; len(blocks) != 1 || b.Keep.Hourly != want || every == time.Hour && b.MaxAge != 2*time.Hour {
			t.Errorf("every %s: max_age %s, keep %+v", every, b.MaxAge, b.Keep)
		}
	}
}
