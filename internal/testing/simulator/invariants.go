package simulator

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/plan/document"
)

// mentions reports whether a text has a name as a word, or as the first part of a volume's name.
func mentions(text, name string) bool {
	isSeparator := func(c rune) bool { return (c < 'a' || c > 'z') && (c < '0' || c > '9') }
	return slices.Contains(strings.FieldsFunc(text, isSeparator), name)
}

// mentionedIn returns the service that a text names first, or nil.
func (r *Run) mentionedIn(text string) *service {
	for word := range strings.FieldsSeq(text) {
		if s := lists.Find(r.services, func(s *service) bool { return mentions(word, s.name) }); s != nil {
			return s
		}
	}
	return nil
}

func (r *Run) checkExitStatus(args []string) {
	allowed := []int{0, 1, StatusKilled}
	if args[0] == "status" || slices.Contains(args, "-detailed-exitcode") {
		allowed = append(allowed, 2)
	}
	if !slices.Contains(allowed, r.last.Status) {
		r.report(FalseSuccess, nil, r.event, fmt.Sprintf("%s has no documented exit status %d", args[0], r.last.Status))
	}
}

// checkSuccess checks that each task sees all acknowledged writes, after a command has exited 0.
func (r *Run) checkSuccess(command string) {
	invariant := FalseSuccess
	if r.isRepeating {
		invariant = ClearedProblem
	}
	for _, s := range r.services {
		problem := r.dataProblem(s)
		if problem != "" && !r.isPermitted(FalseSuccess, breach{service: s}) {
			r.report(invariant, s, r.causeOfProblem(s), command+" exits 0, but "+problem)
		}
		isDueLater := r.awaitsRestore(s) || len(s.diverged) > 0 && isSecondCopyOff(r, breach{service: s})
		if s.isDurable() && len(r.tasksOf(s)) > 0 && !isDueLater {
			r.acceptCurrentData(s)
		}
	}
}

const unreportedCopy = "unreported-copy"

func (r *Run) causeOfProblem(s *service) string {
	for _, t := range r.tasksOf(s) {
		switch {
		case len(without(s.acknowledged, t.Files)) > 0:
			return cmp.Or(s.cause, r.event)
		case len(intersection(s.discarded, t.Files)) > 0:
			return "undone-restore"
		}
	}
	return unreportedCopy
}

var codePattern = regexp.MustCompile(`RQ\d+`)

func (r *Run) expectSuccess(result Result) {
	if result.Status != 0 && !r.isAlarmPermitted(result.Stderr, nil) {
		r.report(FalseAlarm, r.mentionedIn(result.Stderr), codePattern.FindString(result.Stderr), "the command fails: "+result.Stderr)
	}
}

// expectNoAlarm checks that a command fails only after a harmful event. The plan that it has applied may be nil.
func (r *Run) expectNoAlarm(result Result, alarm string, p *savedPlan) {
	if result.Status == 0 {
		return
	}
	if len(r.harms) == 0 {
		if !r.isAlarmPermitted(alarm, p) {
			r.report(FalseAlarm, r.mentionedIn(alarm), codePattern.FindString(alarm), "an alarm follows harmless events: "+alarm)
		}
		r.harm() // it lasts until the next check
	}
	r.noteReported(alarm)
}

// checkNeedsNoApproval checks that a plan without a request needs an approval only after a harmful event. An
// upgrade may need one at any time, because it waits until a recovery is over.
func (r *Run) checkNeedsNoApproval(p *savedPlan) {
	if codes := document.CodesNeedingApproval(p.Plan); len(codes) > 0 && len(r.harms) == 0 && !p.Maintains() {
		r.report(FalseAlarm, r.mentionedIn(r.last.output()), codes[0], "the plan asks for an approval after harmless events")
	}
}

// noteReported notes the services whose second copies an alarm has named.
func (r *Run) noteReported(alarm string) {
	for _, s := range lists.Filter(r.services, func(s *service) bool { return mentions(alarm, s.name) }) {
		s.wasReported = s.wasReported || len(s.diverged) > 0
		for _, t := range r.tasksOf(s) {
			if len(without(s.acknowledged, t.Files)) > 0 && strings.Contains(alarm, diag.DataLeftBehind) {
				s.reportedTaskIDs = lists.AppendIfAbsent(s.reportedTaskIDs, t.ID)
			}
		}
		if s.mirror == mirrorAppeared && strings.Contains(alarm, diag.DataLeftBehind) {
			s.mirror = mirrorReported
		}
	}
}

// hasLeftWrites reports whether a service runs on another host than before, without the writes that it had there.
func (r *Run) hasLeftWrites(s *service, before []Task) bool {
	return slices.ContainsFunc(before, func(was Task) bool {
		lacksWrites := func(t Task) bool { return t.Host != was.Host && len(without(was.writes(), t.Files)) > 0 }
		return was.Service == s.name && s.isDurable() && slices.ContainsFunc(r.tasksOf(s), lacksWrites)
	})
}

// checkApply checks the result of a plan, given the tasks from before it.
func (r *Run) checkApply(p *savedPlan, result Result, before []Task) {
	alarm := cmp.Or(result.Stderr, result.Stdout)
	switch isRefusal := len(p.flags) > 0 && len(p.Steps) == 0; {
	case result.Status == 0:
		r.checkSuccess("apply")
	case isRefusal:
		for _, t := range p.Troubles {
			r.noteReported(t.Code + " " + t.Name)
		}
	default:
		if p.Recovery != nil && p != r.saved && r.hasOnlyLostState() && r.isRecovered(before) && !r.isAlarmPermitted(alarm, p) {
			r.report(FalseAlarm, r.mentionedIn(alarm), "recovery", "a complete recovery fails: "+alarm)
		}
		r.expectNoAlarm(result, alarm, p)
	}
}

// hasOnlyLostState reports whether all harmful events since the last check are of the kinds that a recovery repairs.
func (r *Run) hasOnlyLostState() bool {
	return len(without(r.harms, []string{"wipe-managers", "lose-quorum", "reinstall"})) == 0
}

// isRecovered reports whether a manager answers, and all services run with the data that they had before a recovery.
func (r *Run) isRecovered(before []Task) bool {
	return r.manager() != nil && !slices.ContainsFunc(r.services, func(s *service) bool {
		return r.isDown(s) || s.isBroken && !s.isRemoved || r.dataProblem(s) != "" || r.hasLeftWrites(s, before)
	})
}

// checkRecoveryKeepsData checks that the plan for a lost quorum takes no service from its data, if no disk was lost.
func (r *Run) checkRecoveryKeepsData(p *savedPlan) {
	if !slices.Equal(r.harms, []string{"lose-quorum"}) {
		return
	}
	for _, s := range r.services {
		if s.isDurable() && s.replicas == 1 && r.isCovered(s) && forecastOf(p.Plan, s).Outcome == document.WithoutData {
			r.report(FalseAlarm, s, "recovery-plan", "the recovery may start "+s.name+" without its data, although they are intact")
		}
	}
}

// checkNoSurprise checks that a command has stopped only the tasks and removed only the files that a plan names.
func (r *Run) checkNoSurprise(tasks []Task, copies map[string][]string) {
	running := lists.Map(r.backend.Tasks(), func(t Task) string { return t.ID })
	for _, t := range tasks {
		announces := func(p *document.Plan) bool { return announcesStop(p, t) }
		isUnannounced := !slices.Contains(running, t.ID) && !slices.ContainsFunc(r.unfinished, announces)
		if isUnannounced && !r.isPermitted(Surprise, breach{service: r.serviceOf(t), stopped: t}) {
			r.report(Surprise, r.service(t.Service), r.event, fmt.Sprintf("no plan has said that %s stops on %s", t.Service, t.Host))
		}
	}
	for hostName, files := range r.copies() {
		for _, file := range without(copies[hostName], files) {
			s := lists.Find(r.services, func(s *service) bool { return s.directory() == path.Dir(file) })
			announces := func(p *document.Plan) bool { return announcesDataChange(p, s, hostName) }
			if s == nil && !slices.Contains(r.storedWrites(), path.Base(file)) {
				r.report(Surprise, nil, "deletion", fmt.Sprintf("%s was set aside on %s, and is deleted", file, hostName))
			}
			if s != nil && !slices.ContainsFunc(r.unfinished, announces) {
				r.report(Surprise, s, r.event, fmt.Sprintf("no step has said that %s changes on %s", s.source(), hostName))
			}
		}
	}
}

// checkStaysWithData checks that a run has taken no service from its data, unless a plan has said that it might.
func (r *Run) checkStaysWithData(before []Task) {
	for _, t := range before {
		s := r.serviceOf(t)
		hadData := len(s.acknowledged) > 0 && len(without(s.acknowledged, t.Files)) == 0
		isAway := func(now Task) bool { return now.Host != t.Host && len(intersection(s.acknowledged, now.Files)) == 0 }
		isWarning := func(f document.Forecast) bool {
			return f.Name == s.name && (f.Outcome.IsTrouble() || f.Outcome == document.Restored)
		}
		announces := func(p *document.Plan) bool { return slices.ContainsFunc(p.Applications, isWarning) }
		taskCount := lists.Count(before, func(o Task) bool { return o.Service == s.name })
		isOnlyTask := r.isCovered(s) && s.replicas == 1 && s.kind != kindShare && taskCount == 1
		if hadData && isOnlyTask && slices.ContainsFunc(r.tasksOf(s), isAway) && !slices.ContainsFunc(r.unfinished, announces) {
			r.report(Surprise, s, "left-data", fmt.Sprintf("no plan has said that %s may leave its data on %s", s.name, t.Host))
		}
	}
}

func announcesStop(p *document.Plan, t Task) bool {
	stops := func(f document.Forecast) bool { return f.Name == t.Service && f.Outcome != document.Starts }
	names := func(step document.Step) bool {
		return step.Kind != document.ArchiveData && mentions(step.Reason, t.Service)
	}
	return p.Recovery != nil || slices.ContainsFunc(p.Applications, stops) || slices.ContainsFunc(p.Steps, names)
}

func announcesDataChange(p *document.Plan, s *service, hostName string) bool {
	return slices.ContainsFunc(p.Steps, func(step document.Step) bool {
		if d := step.DataRestore; d != nil && d.Dump != nil {
			return d.Dump.Service == s.name
		}
		encoded, _ := json.Marshal(step) // it was decoded from JSON
		namesHost := s.kind == kindShare || step.Node == hostName || mentions(step.Reason, hostName)
		return step.Kind != document.ArchiveData && namesHost && strings.Contains(string(encoded), cmp.Or(s.volume(), s.directory()))
	})
}

var deletionAdvice = regexp.MustCompile(`(?:docker volume rm|rm -rf?|, empty) ([\w/]+)`)

// checkDeletionAdvice checks that no output recommends deleting a service's data.
func (r *Run) checkDeletionAdvice() {
	for _, match := range deletionAdvice.FindAllStringSubmatch(unwrap(r.last.output()), -1) {
		for _, s := range r.services {
			if s.isDurable() && (match[1] == s.volume() || match[1] == s.directory()) {
				r.report(UnsafeAdvice, s, "deletion", "the output recommends deleting data: "+match[0])
			}
		}
	}
}
