//go:build lab && torture

package scenario

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
)

// changesHisMind interrupts an approved restore that has only prepared its directory, and
// works on. No later apply carries it out, and another machine gives it up.
func (s *others) changesHisMind() {
	s.append("\nrecovery {\n  allow = [\"start\", \"unlock\", \"force_new_cluster\", \"restore\"]\n}\n")
	s.withBackup()
	s.keepsAlso(notesVolume("w2") + shopVolume("w2"))
	s.interruptedAfterPrepare()
	leader := s.leader()
	s.secret(leader, "made-since")
	token := s.joinToken(leader)

	s.refuses([]string{diag.ApprovalLapsed, "Nothing was changed", "requeen abandon", "-approve=RQ125"}, "apply")
	s.refuses([]string{diag.ApprovalLapsed}, "apply", "-auto-approve")
	s.says(2, "status", "requeen abandon")

	first := s.env
	s.env = append(s.env, "XDG_STATE_HOME="+filepath.Join(s.dir, "another"))
	s.edit("backup \"state\" {\n", "backup \"state\" {\n"+scheduleBlock(leader))
	if r := s.does("plan"); !strings.Contains(r.stdout, "schedule") || !hasText(r.stdout, "requeen abandon") {
		s.t.Error("the plan of another machine has no schedule, or does not tell how what is left goes")
	}
	s.edit(scheduleBlock(leader), "")
	s.refuses([]string{"can't ask for your approval", "-auto-approve"}, "abandon")
	s.does("abandon", "-auto-approve")
	s.nothingOfARecovery()
	s.nothingToDo()

	s.env = first // where the journal is, it is seen that somebody gave it up
	if r := s.does("apply", "-auto-approve"); !hasText(r.stdout, "was abandoned") {
		s.t.Error("apply does not say why it does not go on")
	}
	s.does("abandon", "-auto-approve")
	s.allBack()
	if !s.hasSecret(leader, "made-since") || s.joinToken(leader) != token {
		s.t.Error("the swarm went back")
	}
	s.nothingOfARecovery()
	s.nothingToDo()
	s.on(leader, "docker secret rm made-since")
}

// interruptedAfterPrepare presses Ctrl-C while the first step of a restore is at work.
func (s *swarm) interruptedAfterPrepare() {
	s.t.Helper()
	p := s.restorePlan("latest")
	paused := filepath.Join(s.dir, "paused")
	cmd := s.command([]string{fmt.Sprintf("%s=2:%s", pauseVariable, paused)}, "apply", "-digest", p.Digest, "latest.plan")
	var out strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &out
	must(s.t, cmd.Start())
	s.eventually(2*time.Minute, "the first step to begin", func() (bool, error) {
		_, err := os.Stat(paused)
		return err == nil, nil
	})
	must(s.t, cmd.Process.Signal(os.Interrupt))
	must(s.t, os.Remove(paused))
	_ = cmd.Wait()
	s.t.Logf("interrupted: exit %d\n%s", cmd.ProcessState.ExitCode(), out.String())
	if cmd.ProcessState.ExitCode() != 130 || p.Steps[0].Kind != "prepare" {
		s.t.Fatalf("exit %d, want 130 after %s", cmd.ProcessState.ExitCode(), p.Steps[0].Kind)
	}
	if out := s.on(p.Recovery.Node, "ls -d /var/lib/docker/swarm.requeen-*.new"); out == "" {
		s.t.Fatal("nothing was prepared, so that this shows nothing")
	}
}

// joinToken is one that every restore makes anew.
func (s *swarm) joinToken(manager string) string {
	s.t.Helper()
	return s.on(manager, "docker swarm join-token -q worker")
}

// nothingOfARecovery says that no host has anything of any recovery.
func (s *swarm) nothingOfARecovery() {
	s.t.Helper()
	s.nothingHeld()
	for _, node := range s.members {
		if out := s.on(node, "ls -A /var/lib/requeen/recoveries 2>/dev/null; ls -d /var/lib/docker/swarm.requeen-* 2>/dev/null; true"); out != "" {
			s.t.Errorf("%s still has:\n%s", node, out)
		}
	}
}
