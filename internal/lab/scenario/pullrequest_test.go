//go:build lab

package scenario

import (
	"os"
	"slices"
	"strings"
	"time"
)

// These stories run the commands of a hand-written pipeline. TestGitea runs requeen ci.

// savesPlan returns a new plan, and the command that applies it after its review.
func (s *swarm) savesPlan() (recoveryPlan, []string) {
	s.t.Helper()
	p := s.planFile("reviewed.plan")
	if !strings.Contains(s.does("show", "-format=markdown", "reviewed.plan").stdout, p.Digest) {
		s.t.Error("the comment lacks the plan's digest")
	}
	return p, []string{"apply", "-input=false", "-lock-timeout=30m", "-digest", p.Digest, "reviewed.plan"}
}

// savesPlanThatStopsFollower returns the follower that a new plan stops, and the command that applies the plan.
// While a service lacks a task, the planner copies a running manager, and such a plan does not depend on the leader.
func (s *swarm) savesPlanThatStopsFollower() (follower string, apply []string) {
	s.t.Helper()
	s.eventually(2*time.Minute, "a plan that stops a follower", func() (bool, error) {
		var p recoveryPlan
		p, apply = s.savesPlan()
		follower = p.Steps[0].Node
		return p.Steps[0].Kind == "stop", nil
	})
	return follower, apply
}

// reviewedPlan goes from an edited configuration to an empty plan; then what was
// approved no longer fits.
func (s *swarm) reviewedPlan() {
	s.edit(`max_age    = "24h"`, `max_age    = "12h"`)
	_, apply := s.savesPlan()
	s.does(apply...)
	s.allBack()
	b := s.oneVerifiedBackup()
	s.nothingLeft()
	s.nothingToDo()
	s.does(apply...) // a job that is run again: the plan was carried out
	if again := s.oneVerifiedBackup(); again.ID != b.ID {
		s.t.Errorf("the job that was run again made the backup %s", again.ID)
	}

	must(s.t, os.RemoveAll(s.backupFile(b.ID))) // another is due
	s.append("\n# touched\n")
	node, apply := s.savesPlanThatStopsFollower()
	s.append("\n# and again\n")
	s.refuses([]string{"RQ409"}, apply...)
	s.edit("\n# and again\n", "")
	s.lead(node)
	s.refuses([]string{"RQ403", node}, apply...)
	s.nothingLeft()
}

// plansWithoutHosts plans an edited configuration from an observation, with no key for the hosts.
func (s *swarm) plansWithoutHosts() {
	s.does("observe", "-out", "state.json")
	engines := s.engines()
	s.edit(`max_age    = "24h"`, `max_age    = "12h"`)
	s.runWith([]string{"RQ_SSH_CONFIG=/dev/null"}, "plan", "-state", "state.json", "-out", "offline.plan")
	if comment := s.does("show", "-format=markdown", "offline.plan").stdout; !strings.Contains(comment, "1 backup: stop m") {
		s.t.Errorf("the comment is not the plan:\n%s", comment)
	}
	s.edit(`"12h"`, `"24h"`)
	s.untouched("a plan from an observation", engines)
}

// appliedTwice restores by an approved plan, which then is refused: on a machine without
// its journal at once, and on any when the same loss has come again (safety rule 21).
func (s *swarm) appliedTwice() {
	s.does("apply", "-auto-approve")
	s.allBack()
	s.loses(managerNames...)
	first, apply := s.savesPlan()
	s.does(apply...)
	s.allBack()
	s.refusesWithoutJournal(apply)

	s.loses(managerNames...)
	engines := s.engines()
	s.refuses([]string{"RQ403", "already applied"}, apply...)
	s.refusesWithoutJournal(apply)
	s.untouched("a plan that was carried out", engines)
	p := s.recovers("restore", "") // a new plan, with an approval of its own
	if p.Recovery.ID == first.Recovery.ID {
		s.t.Errorf("the new recovery is the old one, %s", p.Recovery.ID)
	}
	s.allBack()
	s.nextPlanBacksUp()
}

func (s *swarm) refusesWithoutJournal(apply []string) {
	s.t.Helper()
	elsewhere := *s
	elsewhere.env = append(slices.Clone(s.env), "XDG_STATE_HOME="+s.t.TempDir())
	elsewhere.refuses([]string{"RQ403"}, apply...)
}
