//go:build lab

package scenario

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

type planDocument struct {
	Steps []struct {
		Kind, Node string
	}
	Digest string
}

func (s *swarm) planDocument(file string) planDocument {
	s.t.Helper()
	data, err := os.ReadFile(filepath.Join(s.dir, file))
	must(s.t, err)
	var p planDocument
	must(s.t, json.Unmarshal(data, &p))
	return p
}

// twoRunsAtOnce starts two runs in two processes: one backup, one clear refusal.
func (s *swarm) twoRunsAtOnce() {
	var wg sync.WaitGroup
	results := make([]result, 2)
	for i := range results {
		wg.Add(1)
		go func() {
			defer wg.Done()
			results[i] = s.run("apply", "-auto-approve", "-journal", filepath.Join(s.dir, "journal", string(rune('a'+i))))
		}()
	}
	wg.Wait()
	s.allBack()
	refused := 0
	for _, r := range results {
		if r.status == 1 && strings.Contains(r.both(), "RQ402") {
			refused++
		} else if r.status != 0 {
			s.t.Errorf("exit %d, and not because of the lock:\n%s", r.status, r.both())
		}
	}
	if refused == 2 {
		s.t.Error("both runs were refused")
	}
	s.oneVerifiedBackup()
	s.nothingLeft()
}

// repositoryFull has no room for the backup; with room again, the copy that
// was made is used, without a second stop.
func (s *swarm) repositoryFull() {
	must(s.t, os.MkdirAll(s.repository(), 0o700))
	mount := func(args ...string) {
		s.t.Helper()
		if out, err := exec.Command("mount", append(args, s.repository())...).CombinedOutput(); err != nil {
			s.t.Fatalf("mount: %v\n%s", err, out)
		}
	}
	mount("-t", "tmpfs", "-o", "size=24k", "requeen-test")
	s.t.Cleanup(func() { must(s.t, exec.Command("umount", s.repository()).Run()) })
	s.refuses([]string{"no space left", "run requeen apply again"}, "apply", "-auto-approve")
	s.allBack()
	if manifests, _ := filepath.Glob(filepath.Join(s.repository(), "*", "*", "manifest.json")); len(manifests) != 0 {
		s.t.Errorf("a backup that was cut has a manifest: %v", manifests)
	}
	mount("-o", "remount,size=64m")
	s.does("apply", "-auto-approve")
	s.oneVerifiedBackup()
	s.nothingLeft()
	s.nothingToDo()
}

// hostKeyChanged gives the planned manager another key on record.
func (s *swarm) hostKeyChanged() {
	s.does("plan", "-out", "backup.plan")
	node := s.plannedNode("backup.plan")
	n, err := s.lab.Node(node)
	must(s.t, err)
	known := filepath.Join(s.lab.Dir(), "ssh", "known_hosts")
	data, err := os.ReadFile(known)
	must(s.t, err)
	config, err := os.ReadFile(s.lab.SSHConfig())
	must(s.t, err)
	var other strings.Builder
	var key string
	for _, line := range strings.Split(string(data), "\n") {
		if !strings.Contains(line, n.Address+" ") && key == "" && strings.Contains(line, "ssh-ed25519") {
			key = line[strings.Index(line, "ssh-ed25519"):]
		}
	}
	for _, line := range strings.Split(string(data), "\n") {
		if strings.Contains(line, n.Address+" ") {
			line = line[:strings.Index(line, "ssh-ed25519")] + key
		}
		other.WriteString(line + "\n")
	}
	mine := filepath.Join(s.dir, "known_hosts")
	must(s.t, os.WriteFile(mine, []byte(other.String()), 0o600))
	must(s.t, os.WriteFile(filepath.Join(s.dir, "ssh_config"), []byte(strings.ReplaceAll(string(config), known, mine)), 0o600))
	s.env = append(s.env, "RQ_SSH_CONFIG="+filepath.Join(s.dir, "ssh_config"))
	s.refuses([]string{node, "RQ403"}, "apply", "backup.plan")
	r := s.run("plan")
	if !strings.Contains(r.both(), "RQ303") && !hasText(r.both(), "host key") {
		s.t.Errorf("plan does not tell that the host key of %s changed:\n%s", node, r.both())
	}
	s.allBack()
	s.nothingLeft()
}

// anotherHostKey has hosts with two host keys, as most have. Who plans has one of them on
// record, and who applies the other.
func (s *swarm) anotherHostKey() {
	s.does("plan", "-out", "backup.plan")
	nodes, err := s.lab.Nodes()
	must(s.t, err)
	var known strings.Builder
	for _, n := range nodes {
		key := s.on(n.Name, `set -e
			ssh-keygen -q -t ecdsa -N '' -f /etc/ssh/ssh_host_ecdsa_key
			echo 'HostKey /etc/ssh/ssh_host_ecdsa_key' >/etc/ssh/sshd_config.d/ecdsa.conf
			systemctl reload ssh
			cat /etc/ssh/ssh_host_ecdsa_key.pub`)
		known.WriteString(n.Name + "," + n.Address + " " + key + "\n")
	}
	config, err := os.ReadFile(s.lab.SSHConfig())
	must(s.t, err)
	mine := filepath.Join(s.dir, "known_hosts")
	must(s.t, os.WriteFile(mine, []byte(known.String()), 0o600))
	text := strings.ReplaceAll(string(config), filepath.Join(s.lab.Dir(), "ssh", "known_hosts"), mine)
	text = strings.ReplaceAll(text, "HostKeyAlgorithms ssh-ed25519", "HostKeyAlgorithms ecdsa-sha2-nistp256")
	must(s.t, os.WriteFile(filepath.Join(s.dir, "ssh_config"), []byte(text), 0o600))
	s.env = append(s.env, "RQ_SSH_CONFIG="+filepath.Join(s.dir, "ssh_config"))
	s.does("apply", "backup.plan")
	s.allBack()
	s.oneVerifiedBackup()
	s.nothingLeft()
}

// oneMachineTwice has both followers' blocks lead to one machine: there is none to be stopped.
func (s *swarm) oneMachineTwice() {
	must(s.t, s.lab.Lead(s.ctx, "m1"))
	s.allBack()
	m3, err := s.lab.Node("m3")
	must(s.t, err)
	s.edit(`ssh = "root@`+m3.Address+`"`, `ssh = "m2"`)
	s.refuses([]string{"RQ208", "m2", "m3"}, "plan")
	s.refuses([]string{"RQ208"}, "apply", "-auto-approve")
	s.nothingLeft()
}

// interrupted presses Ctrl-C once while the engine is stopped.
func (s *swarm) interrupted() {
	s.does("plan", "-out", "backup.plan")
	node := s.plannedNode("backup.plan")
	cmd := s.command(nil, "apply", "backup.plan")
	var out strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &out
	must(s.t, cmd.Start())
	s.eventually(time.Minute, "the engine to stop", func() (bool, error) {
		text, err := s.lab.Run(s.ctx, node, "cat /var/lib/requeen/runs/*/status 2>/dev/null || true")
		return strings.Contains(text, "stopped"), err
	})
	must(s.t, cmd.Process.Signal(os.Interrupt))
	_ = cmd.Wait()
	s.t.Logf("interrupted: exit %d\n%s", cmd.ProcessState.ExitCode(), out.String())
	if cmd.ProcessState.ExitCode() != 130 {
		s.t.Errorf("exit %d, want 130", cmd.ProcessState.ExitCode())
	}
	s.allBack()
	s.does("apply", "-auto-approve")
	s.oneVerifiedBackup()
	s.nothingLeft()
	s.nothingToDo()
}

// withSudo connects as a user who is not root.
func (s *swarm) withSudo() {
	for _, name := range []string{"m1", "m2", "m3"} {
		n, err := s.lab.Node(name)
		must(s.t, err)
		s.edit(`    ssh = "root@`+n.Address+`"`, `    ssh    = "ops@`+n.Address+"\"\n    become = \"sudo\"")
	}
	s.backsUp()
}

// leaderChanged makes the planned follower the leader before apply.
func (s *swarm) leaderChanged() {
	s.does("plan", "-out", "backup.plan")
	node := s.plannedNode("backup.plan")
	must(s.t, s.lab.Lead(s.ctx, node))
	s.allBack()
	s.refuses([]string{"RQ403", node + " is the leader"}, "apply", "backup.plan")
	s.nothingLeft()
	s.backsUp()
}
