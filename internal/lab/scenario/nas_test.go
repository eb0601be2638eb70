//go:build lab && torture

package scenario

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/state"
)

// nasScript gives the user nas a login that has nothing but SFTP, in a chroot to its home.
const nasScript = `set -e
useradd -M -d /var/lib/nas -s /usr/sbin/nologin -p '*' nas
install -d -m 755 /var/lib/nas /var/lib/nas/.ssh
install -d -o nas /var/lib/nas/backups
install -m 600 -o nas /root/.ssh/authorized_keys /var/lib/nas/.ssh/authorized_keys
printf 'Match User nas\n ChrootDirectory %%h\n ForceCommand internal-sftp -d /backups\n' >>/etc/ssh/sshd_config
systemctl restart ssh`

const nasKeys = "/var/lib/nas/.ssh/authorized_keys"

// TestFirstHourAndWorstDayWithANAS types the manual's commands for a panel, with a sudo login and a NAS. The
// recovery has one host for two nodes, and reads a snapshot, since the backups were deleted.
func TestFirstHourAndWorstDayWithANAS(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "nas", Suite: "sid", Managers: 1, Workers: 1}), manager: "m1", worker: "w1"}
	must(t, s.lab.DeployPanel(s.ctx, func(line string) { t.Log(line) }))
	must(t, os.Remove(filepath.Join(s.dir, "lab.rq.hcl")))
	notes, err := s.lab.WaitPanel(s.ctx, "m1", lab.PanelRows)
	must(t, err)
	nas, err := s.lab.Add(s.ctx, lab.AddOptions{Role: "worker", Suite: "sid"})
	must(t, err)
	s.on(nas.Name, nasScript)
	here, err := s.lab.Operator()
	must(t, err)
	phone, _ := phoneAt(t, here)
	alertURL, own := "ntfy://"+phone+"/swarm?scheme=http", s.on(nas.Name, "cat "+nasKeys)
	home, login := t.TempDir(), "nas@"+nas.Address

	s.typesBlock("start/first-backup.md", "first hour", 5, home, "apt install ./requeen_*.deb", ":", "ntfy://ntfy.sh/YOUR-TOPIC", "'"+alertURL+"'",
		"ubuntu@m1", "ops@"+s.address("m1"), "backup@nas", login, "requeen apply", "requeen apply -auto-approve")
	s.env = append(s.env, "ALERT_URL="+alertURL)
	s.hasOnlyKeyOf("m1", nas.Name, own)

	s.on(nas.Name, "sed -i /requeen-schedule/d "+nasKeys)
	s.prints(s.does("apply", "-auto-approve", "-verbose"), "login at repository")
	s.hasOnlyKeyOf("m1", nas.Name, own)
	own = s.on(nas.Name, "cat "+nasKeys) // the old host may still be in production

	for _, node := range []string{"m1", "w1"} {
		must(t, s.lab.Break(s.ctx, node, lab.Destroy, lab.BreakOptions{}))
	}
	server, err := s.lab.Add(s.ctx, lab.AddOptions{Role: "manager", Suite: "sid"})
	must(t, err)
	const snapshot = "/#snapshot/monday/swarm" // root's, so the login can only read it
	s.on(nas.Name, "cd /var/lib/nas && mkdir -p '#snapshot' && cp -r backups '#snapshot/monday' && chmod -R a+rX '#snapshot' && rm -r backups/swarm/*")
	s.does("backup", "get", "-config", "-out", t.TempDir(), "-identity", filepath.Join(home, "requeen-identity.txt"), "-url", "sftp://"+login+"/%23snapshot/monday/swarm")
	s.refuses([]string{"holds no backup"}, "backup", "list", "-as-of=/#snapshot/monday")
	newHome := t.TempDir()
	must(t, os.Rename(filepath.Join(home, "requeen-identity.txt"), filepath.Join(newHome, "requeen-identity.txt")))
	must(t, os.RemoveAll(s.journal))
	s.typesBlock("how-to/new-hosts.md", "worst day", 2, newHome, "backup@nas", login, "ubuntu@10.0.0.21", "ops@"+server.Address,
		"ssh://ubuntu@10.0.0.22", "m1 -as-of="+snapshot, "prod apply", "prod apply -as-of="+snapshot+" -auto-approve -approve=RQ121,RQ125")
	if have, err := s.lab.WaitPanel(s.ctx, server.Name, lab.PanelRows); err != nil || have != notes {
		t.Errorf("the notes were %q and are %q: %v", notes, have, err)
	}
	s.hasOnlyKeyOf(server.Name, nas.Name, own)
	s.on(server.Name, startNight)
	s.does("-chdir=prod", "plan", "-detailed-exitcode")
}

// hasOnlyKeyOf asserts that the NAS has its own keys, and one line for the schedule on a node.
func (s *shop) hasOnlyKeyOf(node, nas, own string) {
	s.t.Helper()
	schedule := s.on(node, "ls /var/lib/requeen/schedules")
	public := s.on(node, "cut -d' ' -f1,2 /var/lib/requeen/schedules/"+schedule+"/ssh/key.pub")
	end := fmt.Sprintf(" %s requeen-schedule-%s@%s:/backups/swarm", public, schedule, state.MachineMark(s.on(node, "cat /etc/machine-id")))
	have := s.on(nas, "cat "+nasKeys)
	line, keepsOwn := strings.CutPrefix(have, own+"\n")
	if !keepsOwn || strings.Contains(line, "\n") || !strings.Contains(line, `restrict,command="`) || !strings.HasSuffix(line, end) {
		s.t.Errorf("the NAS has the keys\n%s\nwant\n%s\nand a restricted line that ends in%s", have, own, end)
	}
}
