//go:build lab

package scenario

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/schema"
)

// mostRemedies is how many printed commands may be typed for one service.
const mostRemedies = 3

// checksRules merges the configuration, and checks the rules of the month.
func (e *editedSwarm) checksRules() (isGreen bool) {
	e.t.Helper()
	return e.checksRulesAfter(e.merges(), e.merges)
}

// checksRulesAfter checks the rules for a job that has run, and that again runs once more. It reports
// whether it has come to green.
//
//  1. If apply or status is green, the applications are right.
//  2. If one is red, the printed lines lead to green.
//  3. The same command once more does not turn red into green.
func (e *editedSwarm) checksRulesAfter(applied result, again func() result) (isGreen bool) {
	e.t.Helper()
	for followed := 0; ; followed++ {
		status := e.status()
		e.greenIsRight(applied, status)
		if applied.status == 0 && status.status == 0 {
			e.acceptsLosses()
			return true
		}
		if followed == 0 {
			applied, status = e.staysRed(applied, status, again)
		}
		if followed == mostRemedies || !e.followsRemedies(applied, status) {
			e.t.Errorf("rule 2: the printed lines end after %d remedies, and apply exits %d and status %d", followed, applied.status, status.status)
			return false
		}
		applied = e.merges()
	}
}

// status runs status. It counts as green if its only problems are services that can leave their data: the month needs
// those, and checksTies has tested their remedy.
func (e *editedSwarm) status() result {
	e.t.Helper()
	r := e.run("status")
	problems := findings(r.stdout, "!", "?")
	if r.status == 2 && len(problems) > 0 && lists.Count(problems, untiedProblem.MatchString) == len(problems) {
		r.status = 0
	}
	return r
}

// merges is the job of a merge: it applies the plan of the configuration, with or without steps.
func (e *editedSwarm) merges() result {
	e.t.Helper()
	p, _ := e.plans()
	return e.applies(p)
}

// clone goes on in a new directory with the configuration alone, and without the state of earlier runs.
func (e *editedSwarm) clone() {
	e.t.Helper()
	e.t.Log("in a fresh clone")
	text, err := os.ReadFile(filepath.Join(e.dir, "lab.rq.hcl"))
	must(e.t, err)
	e.dir, err = os.MkdirTemp(e.clones, "")
	must(e.t, err)
	e.configure(string(text))
	e.env = append(e.env, "XDG_STATE_HOME="+filepath.Join(e.dir, "state"))
}

// greenIsRight checks the first rule.
func (e *editedSwarm) greenIsRight(applied, status result) {
	e.t.Helper()
	if applied.status != 0 && status.status != 0 {
		return
	}
	var faults []string
	if lab.WaitFor(e.ctx, 20*time.Second, "the applications", func() (bool, error) {
		faults = lists.Filter(lists.Map(allApplications, func(a journalApplication) string { return e.faultOf(a, applied, status) }),
			func(fault string) bool { return fault != "" })
		return len(faults) == 0, nil
	}) != nil {
		e.t.Errorf("rule 1: apply exits %d and status %d, but\n%s", applied.status, status.status, strings.Join(faults, "\n"))
	}
}

// faultOf returns what is wrong with an application in spite of a green result, "" for nothing.
func (e *editedSwarm) faultOf(a journalApplication, applied, status result) string {
	o := e.observe(a)
	if o.lacksData() {
		return fmt.Sprintf("%s lacks %d acknowledged writes, from %s to %s", a.name, len(o.lost), o.lost[0], o.lost[len(o.lost)-1])
	}
	isDrainDeclared := slices.ContainsFunc(e.blocks(""), func(n schema.Node) bool { return n.Availability == "drain" })
	isBroken, isWaiting := e.expected.broken[a.name], e.expected.waiting[a.name] && isDrainDeclared
	down := fmt.Sprintf("%s answers on %d of %d hosts", a.name, o.answers, o.wanted)
	lines := strings.Split(strings.TrimSpace(applied.stdout), "\n")
	switch {
	case !o.isDown():
	case !isBroken && !isWaiting:
		return down
	case status.status == 0 && !slices.ContainsFunc(findings(status.stdout, "-"), func(note string) bool { return mentions(note, a.name) }):
		return down + ", and no note of status names it"
	case applied.status == 0 && isBroken && !mentions(lines[len(lines)-1], a.name):
		return down + ", and the last line of apply does not name it"
	}
	return ""
}

// staysRed checks the third rule, in the same clone and in a fresh one, and returns the last red results. A scheduled
// backup comes between them if a service lacks its data.
func (e *editedSwarm) staysRed(applied, status result, again func() result) (result, result) {
	e.t.Helper()
	for _, isFresh := range []bool{false, true} {
		if isFresh {
			if e.lacksData() {
				e.backsUpOnSchedule()
			}
			e.clone()
		}
		nextApplied, nextStatus := again(), e.status()
		if applied.status != 0 && nextApplied.status == 0 || status.status != 0 && nextStatus.status == 0 {
			e.t.Errorf("rule 3: apply exited %d and status %d, and once more they exit %d and %d", applied.status, status.status, nextApplied.status, nextStatus.status)
			break
		}
		applied, status = nextApplied, nextStatus
	}
	return applied, status
}
