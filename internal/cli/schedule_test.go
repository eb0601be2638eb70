package cli

import (
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/schema"
)

// A service's own /tmp would make a directory that is found there later look missing.
func TestScheduleOfApplications(t *testing.T) {
	b := schema.Backup{Name: "state", Schedule: &schema.Schedule{On: "m1"}, Applications: &schema.Applications{Timeout: 2 * time.Hour}}
	s := &session{cfg: &schema.Config{Backups: []schema.Backup{b, {Name: "other"}}}}
	with, err := s.scheduleOf("state")
	if err != nil || !slices.Contains(with.Directories, "/var/tmp") || with.DataTime != 48*time.Hour {
		t.Errorf("it reads %v within %s: %v", with.Directories, with.DataTime, err)
	}
	if wait := longestWait(s.cfg, "other"); wait <= time.Hour {
		t.Errorf("another backup waits only %s for it", wait)
	}
}
