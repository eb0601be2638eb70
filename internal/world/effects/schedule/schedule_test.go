package schedule

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/host/systemd"
)

// TestWhatIsOpenToASchedule: a run can write into every repository of its backup and to
// its metrics, waits for the disks that they lie on, and sees what it is to read.
func TestWhatIsOpenToASchedule(t *testing.T) {
	room := &Effects{Reach: reach.New(reach.Options{Repositories: map[string]repository.Options{
		"bucket": {URL: "s3://home"}, "srv": {URL: "file:///srv/backups"}, "home": {URL: "file:///home/backups"},
		"tmp": {URL: "file:///var/tmp/backups"}, "like": {URL: "file:///homes/x"},
	}})}
	for name, tt := range map[string]struct {
		with     reach.ScheduleInstallation
		textfile string
		want     systemd.ScheduleOpen
		waits    []string // for the disks of these paths
	}{
		"nothing":             {reach.ScheduleInstallation{RepositoryLabels: []string{"bucket", "srv", "like"}}, "/var/lib/node-exporter/r.prom", systemd.ScheduleOpen{}, []string{"/var/lib/node-exporter/r.prom", "/srv/backups", "/homes/x"}},
		"the first":           {reach.ScheduleInstallation{RepositoryLabels: []string{"home"}}, "", systemd.ScheduleOpen{Home: true}, []string{"/home/backups"}},
		"a copy":              {reach.ScheduleInstallation{RepositoryLabels: []string{"bucket", "home", "tmp"}}, "", systemd.ScheduleOpen{Home: true, Tmp: true}, []string{"/home/backups", "/var/tmp/backups"}},
		"the metrics":         {reach.ScheduleInstallation{RepositoryLabels: []string{"bucket"}}, "/etc/metrics/r.prom", systemd.ScheduleOpen{System: true}, []string{"/etc/metrics/r.prom"}},
		"what it reads":       {reach.ScheduleInstallation{RepositoryLabels: []string{"bucket"}, HostDirectoriesToRead: []string{"/etc/traefik", "/tmp/dumps"}}, "", systemd.ScheduleOpen{Tmp: true}, nil},
		"commands of its own": {reach.ScheduleInstallation{RepositoryLabels: []string{"bucket"}, HasHostCommands: true}, "", systemd.ScheduleOpen{Commands: true}, nil},
	} {
		if got := room.scheduled(ports.ScheduleAt{Textfile: tt.textfile}, tt.with).Units; got.Open != tt.want || !slices.Equal(got.Paths, tt.waits) {
			t.Errorf("%s: %+v, and waits for %q", name, got.Open, got.Paths)
		}
	}
}
