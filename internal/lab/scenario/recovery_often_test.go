//go:build lab

package scenario

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
)

// killedAfterEachWrite kills one recovery after each write of its journal, and continues from that.
func (s *swarm) killedAfterEachWrite(lost []string) {
	before := s.lostAfterBackup(lost)
	s.killedAfterWrites(s.plans(rungOf(lost), ""))
	s.recovered(before, sameNodes(lost)...)
	s.nextPlanBacksUp()
}

// killedAfterEachStep kills one recovery after each step, and continues by a new plan, as on another machine.
func (s *swarm) killedAfterEachStep(lost []string) {
	before := s.lostAfterBackup(lost)
	s.killedAfterSteps()
	s.plansToTheEnd()
	s.recovered(before, sameNodes(lost)...)
	s.nextPlanBacksUp()
}

// killedAfterWrites applies a plan until it ends well, and kills each apply after the first write
// after which none was killed yet.
func (s *swarm) killedAfterWrites(p recoveryPlan) {
	s.t.Helper()
	const first = 2 // the first write says that it begins, or goes on
	var after []string
	for kill := first; len(after) == 0 || after[len(after)-1] != "finished"; {
		if kill > 2*len(p.Steps) {
			s.t.Fatalf("it does not get further than %s", strings.Join(after, ", "))
		}
		s.isKilledAfter(kill, p)
		if write := s.lastWrite().String(); slices.Contains(after, write) {
			kill++
		} else {
			after, kill = append(after, write), first
		}
	}
	s.t.Logf("killed %d times, after %s", len(after), strings.Join(after, ", "))
	s.does("apply", "-digest", p.Digest, "recovery.plan")
	if len(after) < 2*len(p.Steps) {
		s.t.Errorf("%d steps have more writes than %s", len(p.Steps), strings.Join(after, ", "))
	}
}

// killedAfterSteps plans and applies until no recovery is planned any more, and kills each apply
// after the first step after which none was killed yet.
func (s *swarm) killedAfterSteps() {
	s.t.Helper()
	var after []string
	for {
		must(s.t, os.RemoveAll(s.journal))
		p := s.planFile("recovery.plan")
		if p.Recovery == nil {
			break
		}
		next := 0
		for next < len(p.Steps) && slices.Contains(after, p.Steps[next].Kind+" "+p.Steps[next].Node) {
			next++
		}
		if next == len(p.Steps) {
			break
		}
		s.isKilledAfter(1+2*(next+1), p) // begin, and then intent and outcome of each step
		after = append(after, p.Steps[next].Kind+" "+p.Steps[next].Node)
	}
	s.t.Logf("killed %d times, after %s", len(after), strings.Join(after, ", "))
	if len(after) < 10 {
		s.t.Error("a recovery has more steps")
	}
}

func (s *swarm) isKilledAfter(write int, p recoveryPlan) {
	s.t.Helper()
	if r := s.runWith([]string{fmt.Sprintf("%s=%d", killVariable, write)}, "apply", "-digest", p.Digest, "recovery.plan"); r.status != -1 {
		s.t.Fatalf("apply was not killed after its write %d, and ended with %d", write, r.status)
	}
}

// lastWrite is the last one of the only journal.
func (s *swarm) lastWrite() intent {
	s.t.Helper()
	lines := bytes.Split(bytes.TrimSpace(s.longestJournal()), []byte("\n"))
	var write intent
	must(s.t, json.Unmarshal(lines[len(lines)-1], &write))
	return write
}

func (w intent) String() string { return strings.TrimSpace(w.Type + " " + w.Kind + " " + w.Node) }

// sameNodes are the nodes that a recovery leaves their node IDs.
func sameNodes(lost []string) []string {
	keep := []string{"w1"}
	for _, m := range managerNames {
		if rungOf(lost) != "restore" && !slices.Contains(lost, m) {
			keep = append(keep, m)
		}
	}
	return keep
}
