package cli

import (
	"slices"
	"testing"
	"time"
)

func TestScheduleFlag(t *testing.T) {
	for text, want := range map[string]struct {
		at    string
		every time.Duration
	}{"3:10": {at: "03:10"}, "Mon,Thu 23:00": {at: "Mon,Thu 23:00"}, "6h": {every: 6 * time.Hour}} {
		s, err := nightFlags{schedule: text}.plannedSchedule("")
		if err != nil || s.At != want.at || s.Every != want.every {
			t.Errorf("%q: %+v, %v", text, s, err)
		}
	}
}

func TestScheduleTakesLastingCredentials(t *testing.T) {
	t.Setenv("AWS_SECRET_ACCESS_KEY", "hush")
	t.Setenv("AWS_SESSION_TOKEN", "")
	t.Setenv("AWS_REGION", "")
	if names := credentialVariables("s3://bucket"); !slices.Contains(names, "AWS_SECRET_ACCESS_KEY") || slices.Contains(names, "AWS_REGION") {
		t.Errorf("for a bucket: %v", names)
	}
	if names := credentialVariables("file:///backups"); names != nil {
		t.Errorf("for a directory: %v", names)
	}
	t.Setenv("AWS_SESSION_TOKEN", "until tonight")
	if names := credentialVariables("s3://bucket"); names != nil {
		t.Errorf("with a token that expires: %v", names)
	}
}
