package simulator

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// commandEvents are what people and pipelines do with requeen.
var commandEvents = []event{
	{usage: "configure init|scheduled|point-in-time|dumps|only-dumps|declared|minimal|live|swarm-only",
		requires: canConfigure, run: (*Run).configure},
	{usage: "enable-restic", isInstant: true, run: (*Run).enableRestic},
	{usage: "apply TEXT", weight: 4, run: func(r *Run, a arguments) { r.apply(a.words...) }},
	{usage: "backup", weight: 4, run: func(r *Run, _ arguments) { r.backUp() }},
	{usage: "status", weight: 2, isInstant: true, run: func(r *Run, _ arguments) { r.status() }},
	{usage: "check", weight: 1, run: func(r *Run, _ arguments) { r.check() }},
	{usage: "requeen TEXT", isInstant: true, run: typeCommand},
	{usage: "restore latest|first|middle|noted source|database|dump|application|service|wildcard|files|missing|swarm|only-swarm SERVICE",
		weight: 10, requires: canRestore, run: (*Run).restore},
	{usage: "accept SERVICE", weight: 2, requires: canAccept, run: func(r *Run, a arguments) { r.apply(acceptFlag + a.service.homeID()) }},
	{usage: "declare HOST drain|active", weight: 3, isHarmful: true, isInstant: true,
		requires: func(r *Run, a arguments) bool { return isInSwarm(r, a) && a.host.isDrained != (a.words[0] == "drain") },
		run:      func(r *Run, a arguments) { r.declareAvailability(a.host, a.words[0]) }},
	{usage: "set cluster|node|backup NAME NAME TEXT", isHarmful: true, isInstant: true, run: func(r *Run, a arguments) {
		r.setAttribute(fmt.Sprintf("%s %q", a.words[0], a.words[1]), a.words[2], strings.Join(a.words[3:], " "))
	}},
	{usage: "stop-for-backups", isHarmful: true, isInstant: true, run: func(r *Run, _ arguments) {
		r.writeConfiguration(strings.ReplaceAll(r.configuration(), `"live"`, `"stopped"`))
	}},
	{usage: "undeclare HOST", isHarmful: true, isInstant: true, run: func(r *Run, a arguments) {
		r.writeConfiguration(blockPattern(nodeHeader(a.host.name)).ReplaceAllString(r.configuration(), ""))
		r.setAttribute("cluster", "prune_nodes", "true")
	}},
	{usage: "move SERVICE HOST", weight: 3, requires: canMove, run: (*Run).move},
	{usage: "save-plan TEXT", weight: 2, isInstant: true, run: func(r *Run, a arguments) { r.saved = r.plan(a.words) }},
	{usage: "plan-drain HOST", weight: 2, isHarmful: true, isInstant: true, requires: takesTasks, run: func(r *Run, a arguments) {
		r.declareAvailability(a.host, "drain")
		r.saved = r.plan(nil)
	}},
	{usage: "apply-saved", weight: 6, requires: func(r *Run, _ arguments) bool { return r.saved != nil }, run: (*Run).applySaved},
	{usage: "weaken-retention", weight: 1, requires: canWeakenRetention, run: (*Run).weakenRetention},
	{usage: "lose-identity", isHarmful: true, isInstant: true, run: func(r *Run, _ arguments) {
		r.must(os.Remove(filepath.Join(r.dir, "identity.txt")))
	}},
	{usage: "clone", weight: 2, isInstant: true, run: func(r *Run, _ arguments) { r.clones++ }},
	{usage: "previous-clone", isInstant: true, run: func(r *Run, _ arguments) { r.clones-- }},
	{usage: "fail NUMBER TEXT", weight: 3, isInstant: true, run: func(r *Run, a arguments) {
		r.fault = Fault{Nth: a.number, Pattern: strings.Join(a.words, " ")}
	}},
	{usage: "fail-from NUMBER TEXT", isInstant: true, run: func(r *Run, a arguments) {
		r.fault = Fault{Nth: a.number, Pattern: strings.Join(a.words, " "), Lasts: true}
	}},
	{usage: "stop-docker-at HOST NUMBER TEXT", isInstant: true, run: func(r *Run, a arguments) {
		r.fault = Fault{Nth: a.number, Pattern: strings.Join(a.words, " "), StopsDockerOn: a.host.name}
	}},
	{usage: "deny-writes", isInstant: true, run: func(r *Run, _ arguments) {
		r.fault = Fault{Nth: 1, Pattern: "storage write", Lasts: true, IsDenied: true}
	}},
	{usage: "lose-reply NUMBER TEXT", weight: 3, isInstant: true, run: func(r *Run, a arguments) {
		r.fault = Fault{Nth: a.number, Pattern: strings.Join(a.words, " "), LosesReply: true}
	}},
	{usage: "kill NUMBER TEXT", weight: 3, isInstant: true, run: func(r *Run, a arguments) {
		r.fault = Fault{Nth: a.number, Pattern: strings.Join(a.words, " "), Kills: true}
	}},
}

// typeCommand runs requeen with the given arguments. A confirmed return from a move gives up what was written on the
// nodes that the services leave, if requeen has said that this stays there.
func typeCommand(r *Run, a arguments) {
	before := map[*service][]Task{}
	for _, s := range r.services {
		before[s] = r.tasksOf(s)
	}
	result := r.requeen(r.takeFault(), a.words...)
	if a.words[0] != "abandon" || result.Status != 0 || !strings.Contains(unwrap(result.Stdout), "is not copied back") {
		return
	}
	for s, tasks := range before {
		for _, t := range tasks {
			if !slices.ContainsFunc(r.tasksOf(s), func(now Task) bool { return now.Host == t.Host }) {
				r.giveUpWritesOn(s, t.Host)
			}
		}
	}
}

// canAccept requires a second copy about which requeen may ask.
func canAccept(r *Run, a arguments) bool {
	s := a.service
	isJustMoved := s.isDurable() && s.wasMovedByHand && slices.Contains(r.harms, "move-by-hand")
	return hasOneTask(r, a) && (r.dataProblem(s) != "" || isJustMoved || s.mirror == mirrorReported)
}

func canRestore(r *Run, a arguments) bool {
	s, fits := a.service, true
	switch isHeld := len(r.inFirstBackup(s)) > 0; a.words[1] {
	case "source", "wildcard":
		fits = isHeld
	case "database":
		fits = isHeld && s.kind == kindDatabase && !s.hasOnlyDump
	case "dump":
		fits = isHeld && s.hasDump
	case "files":
		fits = isHeld && s.kind != kindDatabase
	case "application":
		fits = r.backsUpData
	}
	return fits && r.chooseBackup(a.words[0]) != ""
}

func (r *Run) restore(a arguments) {
	s, id := a.service, r.chooseBackup(a.words[0])
	flags := []string{"-restore=" + id}
	switch selector := a.words[1]; selector {
	case "source":
		flags = append(flags, "-only="+s.source())
	case "dump":
		flags = append(flags, "-only="+s.dumpSource())
	case "wildcard":
		flags = append(flags, "-only="+s.source()+"*")
	case "files":
		flags = append(flags, "-only="+s.source(), "-files="+r.inFirstBackup(s)[0])
	case "only-swarm":
		flags = append(flags, "-only=swarm")
	case "missing":
		flags = append(flags, "-only=missing")
	case "database", "application", "service":
		flags = append(flags, "-only="+selector+"."+s.name)
	}
	isHeld := r.isCovered(s) && len(r.backupNamed(id).holds[s]) > 0 && id != r.notedTime // which may lie in a gap
	mustSucceed := a.words[1] == "source" && isHeld && hasOneTask(r, a) && len(r.harms) == 0 && r.fault == Fault{}
	if result := r.apply(flags...); mustSucceed {
		r.expectSuccess(result)
	}
}

func canMove(r *Run, a arguments) bool {
	return canMisplace(r, a) && len(a.service.backedUp) > 0 && a.service.kind != kindShare && len(r.harms) == 0
}

// move takes a service and its data to another node, as the manual describes it.
func (r *Run) move(a arguments) {
	r.harm() // until the cut-over
	r.setAttribute(nodeHeader(a.host.name), "takes", fmt.Sprintf("[%q]", a.service.name))
	fault := r.takeFault()
	r.apply()
	r.settle()
	r.fault = fault
	if result := r.apply("-cut-over"); result.Hit != "" && result.Status != 0 {
		r.backend.Wait(lockExpiry)
		r.apply("-cut-over")
	}
	r.setAttribute(nodeHeader(a.host.name), "takes", "")
}

// applySaved runs the saved plan with the configuration of its time, as a pipeline's job does.
func (r *Run) applySaved(arguments) {
	current := r.configuration()
	r.writeConfiguration(r.saved.configuration)
	isRerun, tasks := r.saved.hasSucceeded, r.describeTasks()
	if current != r.saved.configuration || isRerun || r.saved.isFromBeforeRepair {
		r.harm()
	}
	r.applyPlan(r.saved, nil)
	if r.backend.Settle(); isRerun && current != r.saved.configuration && r.last.Status == 0 && tasks != r.describeTasks() {
		r.report(Surprise, nil, "rerun", "a plan that was already applied has undone a later change")
	}
	r.writeConfiguration(current)
}

var keepBlock = regexp.MustCompile(`(?s)keep \{.*?\}`)

func canWeakenRetention(r *Run, _ arguments) bool {
	return len(r.harms) == 0 && r.fault == Fault{} && strings.Contains(r.configuration(), "\n  schedule {")
}

// weakenRetention applies a shorter retention from another branch. Drift detection on the main branch must notice that.
func (r *Run) weakenRetention(arguments) {
	current := r.configuration()
	r.harm()
	r.writeConfiguration(keepBlock.ReplaceAllString(current, "keep { last = 1 }"))
	applied := r.apply()
	r.writeConfiguration(current)
	if applied.Status == 0 && r.requeen(Fault{}, "plan", "-refresh-only", "-detailed-exitcode").Status == 0 {
		r.report(FalseSuccess, nil, r.event, "no drift is reported, although the installed schedule keeps fewer backups")
	}
}
