package status_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// A schedule on a host that is not declared any more needs a hand, with what to type.
func TestStraySchedule(t *testing.T) {
	r := judged(t, "schedule-stray", nil)
	var told []status.Finding
	for _, f := range r.Findings {
		if f.Code == diag.ScheduleStray {
			told = append(told, f)
		}
	}
	if len(told) != 1 || told[0].Severity != status.NeedsHand || told[0].Node != "m9" || !strings.Contains(told[0].Remedy, "systemctl disable --now requeen-schedule-prod:state.timer") {
		t.Errorf("found %+v", r.Findings)
	}
}

// A cut-over removes the old host's schedule. Only a backup from there after it shows one.
func TestScheduleOfAMovedHost(t *testing.T) {
	for moveID, isAlarm := range map[string]bool{"20250310T025900Z-c0ffee": false, "20250101T000000Z-c0ffee": true} {
		r := judged(t, "schedule-stray", func(in *status.Input) {
			in.State.Swarm.Move = &state.Move{ID: moveID, Phase: state.MoveDone, Nodes: []state.MovedNode{{Name: "m9", To: "m1"}}}
		})
		if slices.ContainsFunc(r.Findings, func(f status.Finding) bool { return f.Code == diag.ScheduleStray }) != isAlarm {
			t.Errorf("move %s: found %+v", moveID, r.Findings)
		}
	}
}

func TestScheduleOfALostHost(t *testing.T) {
	const before, after = "20250101T000000Z-c0ffee", "20250310T025900Z-c0ffee" // the schedule's backup
	for name, c := range map[string]struct {
		isReplaced, isAlarm bool
		status, epoch       string
		isIDTaken           bool
	}{
		"replaced":                            {isReplaced: true},
		"replaced, and listed as down":        {isReplaced: true, status: "down"},
		"replaced, but still up":              {isReplaced: true, status: "ready", isAlarm: true},
		"down, without a successor":           {status: "down", isAlarm: true},
		"recovered since":                     {epoch: after},
		"recovered, and still up":             {epoch: after, status: "ready", isAlarm: true},
		"recovered on a host with its ID":     {epoch: after, isIDTaken: true},
		"has run in the old swarm since that": {isReplaced: true, epoch: before, isAlarm: true},
	} {
		r := judged(t, "schedule-stray", func(in *status.Input) {
			id := "m9id"
			if c.isIDTaken {
				id = host(in, "m1").NodeID()
			}
			for i := range in.State.Repositories[0].Backups {
				in.State.Repositories[0].Backups[i].Nodes = []state.BackupNode{{Name: "m9", NodeID: id}}
			}
			if c.isReplaced {
				in.Config.Nodes[0].Replaces = []string{"m9"}
			}
			if c.status != "" {
				in.State.Swarm.Nodes = append(in.State.Swarm.Nodes, state.SwarmNode{ID: id, Hostname: "m9", Role: "worker", Status: c.status})
			}
			in.State.Swarm.Epoch = c.epoch
		})
		if slices.ContainsFunc(r.Findings, func(f status.Finding) bool { return f.Code == diag.ScheduleStray }) != c.isAlarm {
			t.Errorf("%s: found %+v", name, r.Findings)
		}
	}
}

// A successful run is a problem if the repository has neither its backup nor a newer one.
func TestLastRunNotInRepository(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*state.ScheduledRun, *state.Repository)
		isAlarm bool
	}{
		"stored elsewhere":         {func(*state.ScheduledRun, *state.Repository) {}, true},
		"with -as-of":              {func(*state.ScheduledRun, *state.Repository) {}, false},
		"there":                    {func(l *state.ScheduledRun, r *state.Repository) { l.BackupID = r.Backups[0].ID }, false},
		"removed for a newer one":  {func(l *state.ScheduledRun, r *state.Repository) { l.BackupAt = r.Backups[0].TakenAt.Add(-time.Hour) }, false},
		"unreadable repository":    {func(_ *state.ScheduledRun, r *state.Repository) { r.Looked, r.Backups = state.Absent, nil }, false},
		"ended after the listing":  {func(l *state.ScheduledRun, _ *state.Repository) { l.EndedAt = l.EndedAt.Add(2 * time.Minute) }, false},
		"record of an old release": {func(l *state.ScheduledRun, _ *state.Repository) { l.BackupID = "" }, false},
	} {
		r := judged(t, "schedule-moved", func(in *status.Input) {
			at := in.State.ObservedAt.Add(-time.Minute)
			last := &state.ScheduledRun{OK: true, EndedAt: at, BackupID: "20260101T000000Z-abcdef", BackupAt: at}
			in.State.Hosts[0].Schedules = []state.HostSchedule{{Cluster: in.Config.Cluster.Name, Backup: "state", Timer: "active", Last: last}}
			if name == "with -as-of" {
				in.Config.Repositories[0].AsOf = "/snapshot"
			}
			c.change(last, &in.State.Repositories[0])
		})
		isAlarm := slices.ContainsFunc(r.Findings, func(f status.Finding) bool { return strings.Contains(f.Text, "is not in repository") })
		if isAlarm != c.isAlarm {
			t.Errorf("%s: found %+v", name, r.Findings)
		}
	}
}

func TestAFailedRunIsNotExcusedByItsOwnBackup(t *testing.T) {
	for scheduledOn, want := range map[string]status.Severity{"m1": status.NeedsHand, "": status.Note} {
		r := judged(t, "fresh", func(in *status.Input) {
			backup, h := newest(in), host(in, "m1")
			backup.ScheduledOn, h.ClockSkew = scheduledOn, 10*time.Minute
			h.Schedules = []state.HostSchedule{{Cluster: in.Config.Cluster.Name, Backup: "state", Timer: "active",
				Last: &state.ScheduledRun{EndedAt: backup.TakenAt.Add(time.Minute), Took: 2 * time.Minute}}}
		})
		if !slices.ContainsFunc(r.Findings, func(f status.Finding) bool {
			return strings.HasPrefix(f.Text, "The last scheduled run") && f.Severity == want
		}) {
			t.Errorf("with a backup scheduled on %q, found %+v", scheduledOn, r.Findings)
		}
	}
}

func TestNextRun(t *testing.T) {
	for want, c := range map[string]struct {
		declared schema.Schedule
		timer    string
		endedAgo time.Duration
	}{
		"03:10 (the host's time)":      {schema.Schedule{At: "03:10"}, "active", time.Hour},
		"Sun 03:10 (Europe/Amsterdam)": {schema.Schedule{At: "Sun 03:10", TimeZone: "Europe/Amsterdam"}, "active", time.Hour},
		"in 40 min":                    {schema.Schedule{Every: time.Hour}, "active", 15 * time.Minute},
		"within 10 min":                {schema.Schedule{Every: 10 * time.Minute}, "active", time.Hour},
		"":                             {schema.Schedule{At: "03:10"}, "inactive", time.Hour},
	} {
		r := judged(t, "fresh", func(in *status.Input) {
			host := &in.State.Hosts[0]
			c.declared.On, in.Config.Backups[0].Schedule = host.Name, &c.declared
			host.Schedules = []state.HostSchedule{{Cluster: in.Config.Cluster.Name, Backup: "state", Timer: c.timer,
				Last: &state.ScheduledRun{OK: true, EndedAt: in.Now.Add(-c.endedAgo), Took: 5 * time.Minute}}}
		})
		if have := r.Schedules[0].Next; have != want {
			t.Errorf("the next run is %q, want %q", have, want)
		}
	}
}
