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

// TestScheduleProves lets the schedule of init drill an application that works, breaks unseen, and is fixed.
func TestScheduleProves(t *testing.T) {
	const page = " >/var/lib/docker/volumes/notes/_data/index.html"
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "prf", Suite: "sid", Managers: 1})}
	here, err := s.lab.Operator()
	must(t, errors.Join(err, os.Remove(filepath.Join(s.dir, "lab.rq.hcl")), s.lab.DeployBox(s.ctx, nil)))
	phone, messages := phoneAt(t, here)
	s.env = append(s.env, "ALERT_URL=ntfy://"+phone+"/drills?scheme=http")
	s.on("m1", notesService)
	s.does("init", "-name", s.lab.Name(), "-from", "ssh://root@"+s.address("m1"), "-repository", "file://"+s.shareRepository("m1"),
		"-new-identity", filepath.Join(t.TempDir(), "identity.txt"), "-notify", "ALERT_URL", "-schedule", time.Now().Add(12*time.Hour).Format("15:04"))
	s.does("apply", "-auto-approve")
	unit := " " + s.scheduleUnit() + ".service"
	night := func(script, message, status string) {
		t.Helper()
		s.passDay()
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
		if shown := strings.Join(strings.Fields(s.run("status").stdout), " "); !strings.Contains(shown, status) {
			t.Fatalf("status lacks %q: %s", status, shown)
		}
	}
	start := "systemctl start" + unit
	night(start, "", "notes: proved")
	night(start+` --no-block; timeout 180 sh -c 'until grep -qs interrupted /var/lib/docker/repository/*/proofs/*.json; do sleep 0.1; done'
		systemctl kill -s KILL --kill-whom=main`+unit+`
		timeout 180 sh -c 'while systemctl list-units --no-legend --state=running,activating,deactivating "requeen-*.service" | grep -q .; do sleep 0.2; done' ||
			{ systemctl status 'requeen-*.service' >&2; exit 1; }`, "", "was interrupted")
	night("echo broken"+page+"; "+start, "", "; failed")
	night(start, "notes is at risk: it was proved before", "failed its last two drills")
	night("echo teapot"+page+"; "+start, "notes is protected again", "Drills: 1 of 1 proved")
}

// passDay makes the results of drills a day older, and removes all backups, so that a run makes one.
func (s *swarm) passDay() {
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
			proofs[i].At = proofs[i].At.AddDate(0, 0, -1)
		}
		text, err = json.Marshal(proofs)
		must(s.t, errors.Join(err, os.WriteFile(file, text, 0o600)))
	}
}
