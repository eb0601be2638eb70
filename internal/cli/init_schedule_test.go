package cli

import (
	"slices"
	"strings"
	"testing"
	"time"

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

// Plans and status are silent about the pause and a single manager, so init has to name them.
func TestLastingAdvice(t *testing.T) {
	for _, c := range []struct {
		isIncremental bool
		managers      int
	}{{true, 1}, {true, 3}, {false, 1}, {false, 3}} {
		block := schema.Backup{Incremental: c.isIncremental, Applications: &schema.Applications{PauseMax: 7 * time.Second}}
		advice := strings.Join(oneTimeSetupAdvice(&schema.Config{Backups: []schema.Backup{block}}, c.managers), "\n")
		if strings.Contains(advice, "paused, for 7 s at most") != c.isIncremental || strings.Contains(advice, "one manager") != (c.managers == 1) {
			t.Errorf("%+v: %q", c, advice)
		}
	}
}
