//go:build lab

package scenario

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/requeen/requeen/internal/command/notify/notifytest"
)

// discardBackups removes the backups in a cluster's directory, and leaves the notes that backup remove would.
func (s *swarm) discardBackups(place string) {
	s.t.Helper()
	old, err := filepath.Glob(filepath.Join(place, "2*"))
	must(s.t, err)
	for _, dir := range old {
		must(s.t, os.RemoveAll(dir))
		must(s.t, os.MkdirAll(filepath.Join(place, "absent"), 0o700))
		must(s.t, os.WriteFile(filepath.Join(place, "absent", "20260101T000000Z."+filepath.Base(dir)+".removed"), nil, 0o600))
	}
}

// backupsVanish empties the repository of a schedule that knows the backups only from its installation.
func (s *swarm) backupsVanish(node, shared string) {
	s.t.Helper()
	gateway, err := s.lab.Operator()
	must(s.t, err)
	receiver := notifytest.HTTPAt(s.t, gateway)
	s.env = append(s.env, "NO_PROXY="+gateway, "no_proxy="+gateway)
	notified := "  notify {\n urls = [\"ntfy://" + receiver.Address + "/topic?scheme=http\"]\n heartbeat = \"http://" + receiver.Address + "/beat\"\n }\n"
	s.edit(scheduleBlock(node), scheduleBlock(node)+notified)
	s.on(node, "rm /var/lib/requeen/schedules/*/journal/census:*")
	s.does("apply", "-auto-approve")
	s.stopTimer(node)
	run := func(message string, beats bool) {
		s.t.Helper()
		receiver.Take()
		s.on(node, "systemctl start "+s.scheduleUnit()+".service")
		text := ""
		for _, got := range receiver.Take() {
			text += got.Target + " " + got.Header.Get("Title") + "\n" + got.Body + "\n"
		}
		s.t.Log(text)
		if !strings.Contains(text, message) || strings.Contains(text, "GET /beat") != beats {
			s.t.Errorf("want %q, and a heartbeat: %v", message, beats)
		}
	}
	s.on(node, "find "+shared+"/ -mindepth 1 -delete")
	s.says(2, "status", "break-in")
	run("1 backup has vanished", false)
	first := s.oneVerifiedBackup()
	must(s.t, os.RemoveAll(s.journal)) // as on another machine
	s.says(2, "status", "RQ189", "1 backup has vanished")
	s.does("apply", "-backup", "-target=backup.state", "-approve=RQ189", "-auto-approve") // the timer stays stopped
	s.does("backup", "remove", first.ID, "-auto-approve")
	run("Solved: ", true)
	s.edit(notified, "")
}
