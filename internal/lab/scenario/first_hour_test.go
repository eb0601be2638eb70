//go:build lab

package scenario

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/testing/pages"
)

// startNight runs the only schedule of a host.
const startNight = `systemctl start "requeen-schedule-$(ls /var/lib/requeen/schedules).service"`

// TestFirstHour types the README's commands for the lab's sample, and then lets a good and a bad night pass.
// Its hosts have the oldest engine and the oldest restic that requeen supports.
func TestFirstHour(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "hour", Suite: "bookworm", Managers: 1, Workers: 1}), manager: "m1", worker: "w1"}
	must(t, s.lab.DeployShop(s.ctx, lab.Shop{}, func(line string) { t.Log(line) }))
	s.hostsHave("Docker 20.10.", "restic 0.14.")
	must(t, os.Remove(filepath.Join(s.dir, "lab.rq.hcl")))
	here, err := s.lab.Operator()
	must(t, err)
	bucket, _ := s.bucketAt(here)
	phone, messages := phoneAt(t, here)

	s.types(strings.NewReplacer("ntfy://ntfy.sh/YOUR-TOPIC", "'ntfy://"+phone+"/swarm?scheme=http'", "s3://YOUR-BUCKET/swarm", "'"+bucket+"'",
		readmeHeartbeatURL, "http://"+phone+heartbeatPath,
		"AWS_ACCESS_KEY_ID=… AWS_SECRET_ACCESS_KEY=…", "", "root@m1", "root@"+s.address("m1")))
	if len(messages) != 2 {
		t.Fatalf("notify test has sent %d messages, want one from here and one from m1", len(messages))
	}
	_, _ = <-messages, <-messages

	s.prints(s.does("status", "-all"), "can be deleted from the server (the bucket keeps no versions)")
	s.does("backup", "remove", "-force", "-auto-approve", s.backups()[0].ID) // else the night would find a fresh one
	s.on("m1", startNight)
	if whole := s.on("w1", "find /var/lib/requeen -maxdepth 1 -name 'helper-*' -size +30M"); whole != "" {
		t.Errorf("a host without a schedule has got the whole program: %s", whole)
	}
	night := s.on("m1", "journalctl --sync; journalctl -o cat _TRANSPORT=stdout -u 'requeen-schedule-*'")
	t.Log(night)
	s.prints(result{stdout: night}, "Stored backup "+s.backups()[0].ID, "All steps are done")
	s.hasNoVerboseLine(night)
	isEvent := func(line string) bool { // each node may pause, and a busy machine may spoil a drill
		return strings.Contains(strings.ToLower(line), "paused ") || strings.HasPrefix(line, "Drill of ")
	}
	if len(slices.DeleteFunc(strings.Split(night, "\n"), isEvent)) > 5 {
		t.Error("an uneventful run has logged more than 5 lines")
	}
	s.newestHolds([]string{"directory./etc/traefik", "image.localhost/shop-app:1", "volume.shop_media", "volume.shop_pgdata", "volume.shop_uploads"})
	s.prints(s.does("backup", "verify", "latest"), "restic")
	s.does("status")
	if len(messages) > 0 {
		t.Errorf("a good night has sent a message:\n%s", <-messages)
	}
	s.on("m1", "rm "+shopUploads+"/file-*0")
	restore := s.applies(0, "-restore=latest", "-only=volume.shop_uploads")
	s.reportsSteps(restore.stdout, "scale .* to 0", "restore volume.shop_uploads", "wait for ")
	must(t, s.lab.WaitPage(s.ctx, "m1", lab.ShopPort, lab.Shop{}.Page()))

	s.does("backup", "remove", "-force", "-auto-approve", s.backups()[0].ID)
	s.on("w1", "sed -i /requeen-schedule/d /root/.ssh/authorized_keys")
	s.on("m1", "! "+startNight)
	if len(messages) != 1 {
		t.Fatalf("a night without the worker has sent %d messages", len(messages))
	}
	message := <-messages
	t.Log(message)
	if !strings.Contains(message, "w1") {
		t.Error("the message does not name the worker")
	}
}

// types runs the README's first commands in one shell.
func (s *shop) types(placeholders *strings.Replacer) {
	s.t.Helper()
	page, err := pages.Read("../../../README.md")
	must(s.t, err)
	block, err := page.Marked("first hour")
	must(s.t, err)
	commands := strings.Split(strings.TrimSpace(strings.ReplaceAll(block.Text, "\\\n", "")), "\n")
	if len(commands) > 4 {
		s.t.Fatalf("the README needs more than four commands: %q", commands)
	}
	script := strings.Replace(placeholders.Replace(strings.Join(commands, "\n")), "requeen apply", "requeen apply -auto-approve", 1)
	shell := exec.CommandContext(s.ctx, "bash", "-evc", script)
	shell.Dir, shell.Env = s.dir, slices.Concat(s.env, []string{"HOME=" + s.t.TempDir(), "PATH=" + filepath.Dir(program) + ":" + os.Getenv("PATH")})
	out, err := shell.CombinedOutput()
	s.t.Logf("%s", out)
	must(s.t, err)
	s.reportsSteps(string(out), "read ", "copy the swarm state", "(install the binary|schedule backup)")
}

// verboseLine matches what only -verbose prints: the start of a step, and the details that merely confirm it.
var verboseLine = regexp.MustCompile(`(?m)^\[ *\d+/\d+\].* started$|Stored \d+ of \d+ sources|[Nn]o task is left`)

func (s *shop) hasNoVerboseLine(out string) {
	s.t.Helper()
	if line := verboseLine.FindString(out); line != "" {
		s.t.Errorf("the run prints %q without -verbose", line)
	}
}

// reportsSteps checks the output of a successful apply without -verbose. Each pattern has to match the action of a step
// that is done.
func (s *shop) reportsSteps(out string, actions ...string) {
	s.t.Helper()
	for _, action := range actions {
		if !regexp.MustCompile(`(?m)^\[ *\d+/\d+\] .*  ` + action + `.* done in `).MatchString(out) {
			s.t.Errorf("the run reports no step %q as done", action)
		}
	}
	if !strings.Contains(out, "\nApply complete.") {
		s.t.Error("the run does not end with its result")
	}
	s.hasNoVerboseLine(out)
}

const readmeHeartbeatURL, heartbeatPath = "https://hc.example.com/ping/TOKEN", "/heartbeat"

// phoneAt starts a receiver at an address of this machine, and returns its port with the messages that arrive. It
// ignores requests for heartbeatPath.
func phoneAt(t *testing.T, host string) (address string, messages chan string) {
	t.Helper()
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", host+":0")
	must(t, err)
	messages = make(chan string, 16)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if r.URL.Path != heartbeatPath {
			messages <- r.Header.Get("Title") + "\n" + string(body)
		}
		_, _ = io.WriteString(w, "{}")
	})}}
	server.Start()
	t.Cleanup(server.Close)
	return listener.Addr().String(), messages
}
