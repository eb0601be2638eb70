//go:build lab && torture

package scenario

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/lab/objectstore"
)

// TestHourlyRuns counts the requests of scheduled runs that each delete a backup.
func TestHourlyRuns(t *testing.T) {
	const (
		mostRequests = 85
		perHeartbeat = 4 // its own two, and listings that have expired meanwhile
		orders       = "/var/lib/docker/volumes/app/_data/orders"
	)
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "hour", Suite: "sid", Managers: 1})}
	must(t, os.Remove(filepath.Join(s.dir, "lab.rq.hcl")))
	here, err := s.lab.Operator()
	must(t, err)
	direct, dir := s.bucketAt("127.0.0.1")
	bucket, server, _ := strings.Cut(direct, "=")
	front := objectstore.Provider{}.Start(t, here, server)
	endpoint, requests := front.Endpoint, front.Requests
	s.on("m1", `docker service ls -q | xargs -r docker service rm
tar -ch /bin/sleep $(ldd /bin/sleep | grep -o '/[^ ]*\.so[^ ]*') 2>/dev/null | docker import - localhost/idle:1
docker service create -dq --no-resolve-image --stop-signal KILL --name app --mount src=app,dst=/data localhost/idle:1 /bin/sleep infinity`)
	must(t, s.lab.WaitServices(s.ctx, "m1"))
	s.does("init", "-name", "shop", "-from", "ssh://root@"+s.address("m1"), "-repository", bucket+"="+endpoint,
		"-new-identity", filepath.Join(t.TempDir(), "identity.txt"), "-schedule", "hourly")
	file := filepath.Join(s.dir, "cluster.rq.hcl")
	config, err := os.ReadFile(file)
	must(t, err)
	config = regexp.MustCompile(`(?s)\n  keep \{.*?\}`).ReplaceAll(config, []byte("\n  keep { last = 1 }"))
	must(t, os.WriteFile(file, regexp.MustCompile(`(?s)\n  drill \{.*?\}`).ReplaceAll(config, nil), 0o600))
	s.does("apply", "-auto-approve")
	s.on("m1", "systemctl stop 'requeen-schedule-*.timer'")
	oldest, age := s.backups()[0].ID, 0
	addOldBackup := func() { // no backup of the last hour is deleted, nor the one before them
		age++
		at := time.Now().UTC().Add(-time.Duration(1+age) * time.Hour)
		id := at.Format("20060102T150405Z") + "-000000"
		manifest := filepath.Join(dir, "shop", id, "manifest.json")
		must(t, os.CopyFS(filepath.Dir(manifest), os.DirFS(filepath.Join(dir, "shop", oldest))))
		text, err := os.ReadFile(manifest)
		must(t, err)
		dated := regexp.MustCompile(`("(taken|uploaded)_at": ")[^"]*`).ReplaceAllString(string(text), "${1}"+at.Format(time.RFC3339))
		// The host does not remember this ID, so it must not be of the host's lineage.
		dated = regexp.MustCompile(`("lineage": ")[^"]*`).ReplaceAllString(dated, "${1}other")
		must(t, os.WriteFile(manifest, []byte(strings.ReplaceAll(dated, oldest, id)), 0o600))
		must(t, objectstore.RecordETags(dir, filepath.Join(dir, "../../meta/backups"), "shop/*/manifest.json"))
	}
	addOldBackup()
	hour := func() []string {
		addOldBackup()
		requests()
		s.on("m1", "date >>"+orders+" && sh /var/lib/requeen/schedules/*/files/command backup run state -last=/run/last")
		return requests()
	}
	matching := func(list []string, pattern string) []string {
		matches := regexp.MustCompile(pattern).MatchString
		return slices.DeleteFunc(slices.Clone(list), func(request string) bool { return !matches(request) })
	}

	var first, second, third []string
	for day := 0; day != time.Now().UTC().Day(); { // again if midnight has passed
		day = time.Now().UTC().Day()
		s.on("m1", "rm -rf /var/lib/requeen/schedules/*/journal/.upkeep /var/lib/requeen/schedules/*/journal/.copies")
		first, second, third = hour(), hour(), hour()
	}
	const pruning = `^DELETE .*/index/`
	if len(matching(first, pruning)) == 0 || len(matching(slices.Concat(second, third), pruning)) > 0 {
		t.Error("the day's first run is not the only one that prunes")
	}
	if len(matching(third, `^DELETE .*/manifest`)) != 1 {
		t.Error("the run has deleted no backup")
	}
	limit := mostRequests + perHeartbeat*(len(matching(third, `^PUT .*heartbeat`))-1)
	if t.Logf("%d, %d and %d requests; the limit is %d", len(first), len(second), len(third), limit); len(third) > limit {
		t.Errorf("too many requests:\n%s", strings.Join(third, "\n"))
	}
	for _, write := range matching(third, `^(PUT|DELETE) `) {
		if slices.Contains(second, write) {
			t.Errorf("each run adds a version: %s", write)
		}
	}
	want := s.on("m1", "cat "+orders+" && rm "+orders)
	s.does("apply", "-auto-approve", "-approve=RQ135", "-restore=latest", "-only=volume.app")
	if got := s.on("m1", "cat "+orders); got != want {
		t.Errorf("restored %q, want %q", got, want)
	}
}
