//go:build lab

package scenario

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

// pauseVariable makes the program under test wait after that many journal writes;
// see internal/runfiles/journal/testonly_lab.go.
const pauseVariable = "RQ_TESTONLY_PAUSE_AFTER_JOURNAL_WRITE"

// aCut is a way in which the network to a step's host is cut.
type aCut struct {
	name  string
	from  []string
	delay time.Duration // after the step's intent was written
}

// The host is cut from where requeen runs before the step says its first word to
// it and in the middle of it, and from everybody.
var theCuts = []aCut{
	{"before its first word", []string{lab.CutOperator}, 0},
	{"in the middle", []string{lab.CutOperator}, 300 * time.Millisecond},
	{"from everybody", []string{lab.CutAll}, 100 * time.Millisecond},
}

// drawnStep returns the index of a step on a host. Its kind is drawn first, so that a rare kind has the same chance.
func drawnStep(name string, p recoveryPlan) int {
	steps := map[string][]int{}
	for i, step := range p.Steps {
		if step.Node != "" && step.Kind != "verify" {
			steps[step.Kind] = append(steps[step.Kind], i)
		}
	}
	kind := drawFrom(name+": kind", slices.Sorted(maps.Keys(steps))...)
	return drawFrom(name+": host", steps[kind]...)
}

// intent is a journal's word that a step is about to act on a host.
type intent struct{ Type, Kind, Node string }

func (s *swarm) longestJournal() []byte {
	s.t.Helper()
	files, err := filepath.Glob(filepath.Join(s.journal, "requeen", s.lab.Name(), "*", "journal"))
	must(s.t, err)
	var longest []byte
	for _, f := range files {
		text, err := os.ReadFile(f)
		must(s.t, err)
		if bytes.Count(text, []byte("\n")) > bytes.Count(longest, []byte("\n")) {
			longest = text
		}
	}
	return longest
}

// slowSync makes what a step does on a disk last longer than the cut waits.
const slowSync = `mkdir -p /usr/local/sbin
	printf '#!/bin/sh\nsleep 0.3\nexec /bin/sync "$@"\n' >/usr/local/sbin/sync
	chmod 755 /usr/local/sbin/sync`

func (s *swarm) recoveryCutOff(c aCut, lost []string) {
	before := s.lostAfterBackup(lost)
	p := s.plans(rungOf(lost), "")
	node, r := s.appliesCutOff(drawnStep(c.name, p), c, p)
	s.t.Logf("apply, cut from %s: exit %d\n%s", node, r.status, r.both())
	must(s.t, s.lab.Heal(s.ctx, node))
	switch {
	case r.status == 0: // it outlasted the cut
	case hasText(r.both(), "The swarm is back, but without"):
		s.does("apply", "-auto-approve") // what the message says
	default:
		s.does("apply", "-digest", p.Digest, "recovery.plan")
	}
	s.recovered(before, sameNodes(lost)...)
	s.nextPlanBacksUp()
}

// appliesCutOff applies, cuts the host of the plan's step with that index once its intent is
// written, and returns when apply has ended. A cut that apply waits out, in the
// hope that the host comes back, is healed after half a minute.
func (s *swarm) appliesCutOff(index int, c aCut, p recoveryPlan) (string, result) {
	s.t.Helper()
	file := filepath.Join(s.dir, "paused")
	cmd := s.command([]string{fmt.Sprintf("%s=step=%d:%s", pauseVariable, index+1, file)}, "apply", "-digest", p.Digest, "recovery.plan")
	var out, errOut bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errOut
	must(s.t, cmd.Start())
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	s.eventually(5*time.Minute, "apply to come to the step", func() (bool, error) {
		if len(ended) > 0 {
			return false, fmt.Errorf("apply ended before its step %d:\n%s%s", index+1, out.String(), errOut.String())
		}
		_, err := os.Stat(file)
		return err == nil, nil
	})
	step := p.Steps[index]
	if last := s.lastWrite(); last != (intent{"intent", step.Kind, step.Node}) {
		s.t.Fatalf("apply is to pause before %s of %s, and its last write is %s", step.Kind, step.Node, last)
	}
	s.t.Logf("%s is disconnected in its step %s", step.Node, step.Kind)
	if c.delay == 0 {
		must(s.t, s.lab.Cut(s.ctx, step.Node, c.from...))
		must(s.t, os.Remove(file))
	} else {
		s.on(step.Node, slowSync)
		must(s.t, os.Remove(file))
		time.Sleep(c.delay) // the fault's time, not a wait for anything
		must(s.t, s.lab.Cut(s.ctx, step.Node, c.from...))
		s.on(step.Node, "rm /usr/local/sbin/sync")
	}
	select {
	case <-ended:
	case <-time.After(30 * time.Second):
		must(s.t, s.lab.Heal(s.ctx, step.Node))
		<-ended
	}
	return step.Node, result{cmd.ProcessState.ExitCode(), out.String(), errOut.String()}
}
