package cli

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func TestScheduleFlag(t *testing.T) {
	for text, want := range map[string]struct {
		at    string
		every time.Duration
	}{"3:10": {at: "03:10"}, "Mon,Thu 23:00": {at: "Mon,Thu 23:00"}, "hourly": {every: time.Hour}, "6h": {every: 6 * time.Hour}} {
		s, err := scheduleFlags{schedule: text}.parseSchedule("")
		if err != nil || s.At != want.at || s.Every != want.every {
			t.Errorf("%q: %+v, %v", text, s, err)
		}
	}
}

func TestScheduleTakesLastingCredentials(t *testing.T) {
	t.Setenv("AWS_SECRET_ACCESS_KEY", "hush")
	t.Setenv("AWS_SESSION_TOKEN", "")
	t.Setenv("AWS_REGION", "")
	if names := presentCredentialEnvNames("s3://bucket"); !slices.Contains(names, "AWS_SECRET_ACCESS_KEY") || slices.Contains(names, "AWS_REGION") {
		t.Errorf("for a bucket: %v", names)
	}
	if names := presentCredentialEnvNames("file:///backups"); names != nil {
		t.Errorf("for a directory: %v", names)
	}
	t.Setenv("AWS_SESSION_TOKEN", "until tonight")
	if names := presentCredentialEnvNames("s3://bucket"); names != nil {
		t.Errorf("with a token that expires: %v", names)
	}
}

// Plans and status are silent about the pause, a missing restic and a single manager, so init has to name them.
func TestLastingAdvice(t *testing.T) {
	for _, c := range []struct {
		restic   string
		managers int
		want     string
	}{{"0.18.0", 1, "one manager"}, {"0.18.0", 3, ""}, {"", 3, "has no restic"}, {"0.12.1", 3, "has only restic 0.12.1"}} {
		cfg := &schema.Config{Backups: []schema.Backup{{Applications: &schema.Applications{PauseMax: 7 * time.Second}}}}
		lack := state.Restic{Version: c.restic}.LackHere()
		advice := strings.Join(oneTimeSetupAdvice(cfg, c.managers, lack), "\n")
		for text, isWanted := range map[string]bool{
			c.want: true, "paused, for 7 s at most": true, "one manager": c.managers == 1, "restic/releases": lack.Exists(),
		} {
			if strings.Contains(advice, text) != isWanted {
				t.Errorf("%+v, %q: %q", c, text, advice)
			}
		}
	}
}
