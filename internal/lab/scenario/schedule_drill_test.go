//go:build lab && torture

package scenario

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/state"
)

const notesService = `docker run --rm -v notes:/notes ` + lab.BoxImage + ` sh -c 'echo teapot >/notes/index.html; mkdir -m 2775 /notes/shared'
docker service create -q --no-resolve-image --name notes --stop-signal KILL --mount src=notes,dst=/notes ` + lab.BoxImage + ` \
	sh -c 'grep teapot /notes/index.html && exec httpd -f -p 80 -h /notes'`

// TestScheduleProves lets the schedule of init drill applications.
func TestScheduleProves(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "prf", Suite: "sid", Managers: 1})}
	here, err := s.lab.Operator()
	must(t, errors.Join(err, s.lab.DeployBox(s.ctx, nil)))
	phone, messages := phoneAt(t, here)
	s.env = append(s.env, "ALERT_URL=ntfy://"+phone+"/drills?scheme=http")
	s.on("m1", notesService)
	s.initsSchedule("-notify", "ALERT_URL")
	t.Run("alarm", func(t *testing.T) { s.t = t; s.drillsRaiseAnAlarm(t, messages) })
	t.Run("hard", func(t *testing.T) { s.t = t; s.drillsHardApplications(t) })
	s.t = t
}

// drillsRaiseAnAlarm has an application that works, breaks unseen, and is fixed.
func (s *shop) drillsRaiseAnAlarm(t *testing.T, messages chan string) {
	const page = " >/var/lib/docker/volumes/notes/_data/index.html"
	unit := " " + s.scheduleUnit() + ".service"
	night := func(script, message, status string) {
		t.Helper()
		s.passDays(7)
		s.on("m1", script)
		t.Log(s.on("m1", "journalctl -o cat -n 12 -u"+unit))
		if last := s.on("m1", "cat /var/lib/requeen/schedules/*/last"); !strings.Contains(last, `"ok":true`) {
			t.Errorf("the run counts as failed: %s", last)
		}
		var got string
		for len(messages) > 0 {
			got += <-messages
		}
		if t.Log(got); !strings.Contains(got, message) || message == "" && got != "" {
			t.Errorf("want the message %q", message)
		}
		if shown := strings.Join(strings.Fields(s.run("status", "-all").stdout), " "); !strings.Contains(shown, status) {
			t.Fatalf("status lacks %q: %s", status, shown)
		}
	}
	start := "systemctl start" + unit
	night(start, "", "notes: started")
	night(start+` --no-block; timeout 180 sh -c 'until grep -qs interrupted /var/lib/docker/repository/*/proofs/*.json; do sleep 0.1; done'
		systemctl kill -s KILL --kill-whom=main`+unit+`
		timeout 180 sh -c 'while systemctl list-units --no-legend --state=running,activating,deactivating "requeen-*.service" | grep -q .; do sleep 0.2; done' ||
			{ systemctl status 'requeen-*.service' >&2; exit 1; }`, "", "was interrupted")
	night("echo broken"+page+"; "+start, "", "; failed")
	night(start, "notes is at risk: it passed a drill before", "failed its last two")
	night("echo teapot"+page+"; "+start, "notes is protected again", "1 only started")
}

func (s *shop) drillsHardApplications(t *testing.T) {
	must(t, s.lab.ImportDatabaseImages(s.ctx, "m1"))
	s.on("m1", hardApplications)
	results := s.scheduledProofs(5)
	for name, want := range map[string]string{"sick": "failed ", "orders": "proved 500 keys", "mails": "proved 500 keys", "gate": "proved "} {
		if p := results[name]; p.Result+" "+p.Checked != want {
			t.Errorf("%s: %+v, want %q", name, p, want)
		}
	}
}

// hardApplications are sick, which never gets healthy again; orders and mails, whose workers drain Redis at their
// start; and gate, which ends silently without the host that its mounted file names.
const hardApplications = `set -e
box=` + lab.BoxImage + ` redis=localhost/redis:1 server='--dir /data --protected-mode no'
service() { docker service create -q --no-resolve-image --endpoint-mode dnsrr --network inner --name "$@"; }
container() { docker run -d --restart always --network inner --name "$@"; }
drain='until [ "$(redis-cli -h $0 flushall)" = OK ]; do sleep 0.2; done; touch /drained; exec sleep 99999'
docker network create -d overlay --attachable inner
container sick --health-cmd 'test -e /well' --health-interval 5s $box busybox sleep 99999
docker exec sick sh -c ': >/well'
service orders_db -l com.docker.stack.namespace=orders --mount src=orders,dst=/data --entrypoint redis-server $redis $server
service orders_worker -l com.docker.stack.namespace=orders --entrypoint sh $redis -c "$drain" orders_db
container mails_db -l com.docker.compose.project=mails -v mails:/data --entrypoint redis-server $redis $server
container mails_worker -l com.docker.compose.project=mails --entrypoint sh $redis -c "$drain" mails_db
for name in orders mails; do
	timeout 120 docker exec "$(docker ps -qf name=${name}_worker)" sh -c 'until [ -e /drained ]; do sleep 0.2; done'
	seq -f 'set item%g x' 500 | docker exec -i "$(docker ps -qf name=${name}_db)" redis-cli >/dev/null
done
mkdir -p /srv/gate && echo redis://orders_db:6379 >/srv/gate/upstream
service gate --mount type=bind,src=/srv/gate,dst=/gate --entrypoint sh $redis -c 'redis-cli -u $(cat /gate/upstream) ping 2>/dev/null && exec sleep 99999'
timeout 120 sh -c 'until docker ps -qf name=sick -f health=healthy | grep -q .; do sleep 1; done'`

// initsSchedule applies the configuration that init writes, with a schedule that is not due during the test.
func (s *shop) initsSchedule(flags ...string) {
	s.t.Helper()
	must(s.t, os.Remove(filepath.Join(s.dir, "lab.rq.hcl")))
	s.does(append([]string{"init", "-name", s.lab.Name(), "-from", "ssh://root@" + s.address("m1"), "-repository", "file://" + s.shareRepository("m1"),
		"-new-identity", filepath.Join(s.t.TempDir(), "identity.txt"), "-schedule", time.Now().Add(12 * time.Hour).Format("15:04")}, flags...)...)
	must(s.t, os.Rename(filepath.Join(s.dir, "cluster.rq.hcl"), filepath.Join(s.dir, "lab.rq.hcl")))
	s.edit(`repository "backups" {`, "repository \"backups\" {\n  survives_host_loss = true") // it stands in for a NAS
	s.does("apply", "-auto-approve")
}

// scheduledProofs runs the schedule each day until so many applications have a result, for a week at most.
func (s *shop) scheduledProofs(count int) map[string]state.Proof {
	s.t.Helper()
	results := map[string]state.Proof{}
	for day := 1; day <= 7 && len(results) < count; day++ {
		s.passDays(1)
		s.on("m1", "systemctl start "+s.scheduleUnit()+".service")
		repo := s.opened()
		proofs, err := repo.Proofs(s.ctx)
		must(s.t, errors.Join(err, repo.Close()))
		for _, p := range proofs {
			if _, isKnown := results[p.Application]; !isKnown {
				results[p.Application] = p
				s.t.Logf("day %d, %s: %s after %v: %s%s", day, p.Application, p.Result, p.Spent.Round(time.Second), p.Checked, p.Reason)
			}
		}
	}
	return results
}

// passDays makes the results of drills older, and removes all backups, so that a run makes one.
func (s *swarm) passDays(days int) {
	s.t.Helper()
	for _, b := range s.backups() {
		s.does("backup", "remove", "-force", "-auto-approve", b.ID)
	}
	files, _ := filepath.Glob(filepath.Join(s.repository(), s.lab.Name(), "proofs", "*.json"))
	for _, file := range files {
		var proofs []state.Proof
		text, err := os.ReadFile(file)
		must(s.t, errors.Join(err, json.Unmarshal(text, &proofs)))
		for i := range proofs {
			proofs[i].At = proofs[i].At.AddDate(0, 0, -days)
		}
		text, err = json.Marshal(proofs)
		must(s.t, errors.Join(err, os.WriteFile(file, text, 0o600)))
	}
}
