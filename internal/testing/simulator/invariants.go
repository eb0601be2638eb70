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
	"github.com/requeen/requeen/plan"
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

// checkSuccess checks invariants 1 and 5 for a command that has exited 0. A configuration that backs up no data
// promises nothing about data.
func (r *Run) checkSuccess(command string) {
	invariant := FalseSuccess
	if r.isRepeating {
		invariant = ClearedProblem
	}
	for _, s := range r.services {
		if r.isSecondCopyOff(s) {
			continue
		}
		if problem := r.dataProblem(s); problem != "" && r.backsUpData && s.isKnown {
			r.report(invariant, s, r.causeOfProblem(s), command+" exits 0, but "+problem)
		} else if len(r.tasksOf(s)) > 0 && s.isDurable() && !r.awaitsRestore(s) {
			r.acceptCurrentData(s)
		}
	}
}

// isSecondCopyOff reports whether a service's only problem is a copy on a host that is switched off. No command can
// report that copy until the host is back.
func (r *Run) isSecondCopyOff(s *service) bool {
	if len(s.diverged) == 0 || !slices.ContainsFunc(r.hosts, func(h *host) bool { return h.isOff }) {
		return false
	}
	return r.causeOfProblem(s) == unreportedCopy && len(intersection(s.diverged, r.storedWrites())) == 0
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
	if result.Status != 0 {
		r.report(FalseAlarm, r.mentionedIn(result.Stderr), codePattern.FindString(result.Stderr), "the command fails: "+result.Stderr)
	}
}

// expectNoAlarm checks invariant 2, and notes which services a justified alarm has named.
func (r *Run) expectNoAlarm(result Result, alarm string) {
	if result.Status == 0 {
		return
	}
	if len(r.harms) == 0 {
		r.report(FalseAlarm, r.mentionedIn(alarm), codePattern.FindString(alarm), "an alarm follows harmless events: "+alarm)
	}
	r.noteReported(alarm)
}

// noteReported notes the services of whose second copies an alarm has told.
func (r *Run) noteReported(alarm string) {
	for _, s := range r.services {
		s.wasReported = s.wasReported || len(s.diverged) > 0 && mentions(alarm, s.name)
	}
}

// isPrecaution reports whether a finding truthfully warns of a service's definition, and not of an accident.
func (r *Run) isPrecaution(f finding) bool {
	s := r.mentionedIn(f.Text)
	if s == nil || s.directory() == "" {
		return false
	}
	return strings.Contains(f.Text, "can leave its data") || strings.Contains(f.Text, "start-first")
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
	if result.Status == 0 {
		r.checkSuccess("apply")
		for _, s := range r.services {
			_, wasPlannedFor := p.backedUp[s]
			s.isKnown = s.isKnown || wasPlannedFor && len(r.tasksOf(s)) > 0 && result.Hit == ""
		}
		if r.event == "restore" && p.Recovery != nil && slices.ContainsFunc(r.hosts, func(h *host) bool { return h.isDrained }) {
			r.harm() // the backup's availability is drift
		}
		return
	}
	if isRefusal := len(p.flags) > 0 && len(p.Steps) == 0; isRefusal {
		_, problems, _ := strings.Cut(result.Stdout, "Not as planned:")
		r.noteReported(problems)
		return
	}
	isKeptFromData := func(f document.Forecast) bool { // by a drain, or by the constraints of the requested backup
		s := r.serviceOf(Task{Service: f.Name})
		ranAway := func(h plan.Hazard) bool { return strings.Contains(h.Text, "the service of "+s.source()+" ran on") }
		getsData := replacesData(p.Plan, s) && !slices.ContainsFunc(p.Hazards, ranAway)
		// A service whose data no backup block covers does not wait for a home that was drained in the backup.
		mayNotStay := func(t Task) bool { return t.Service == f.Name && !slices.Contains(f.After, t.Host) }
		isHomeDrained := !r.backsUpData && slices.ContainsFunc(before, mayNotStay)
		startsElsewhere := len(f.After) == 1 || isHomeDrained
		isKept := f.Outcome == document.Waits || f.Outcome == document.WithoutData && startsElsewhere && !getsData
		return isKept && mentions(alarm, f.Name)
	}
	staysDown := func(h plan.Hazard) bool { // it had no task before, and no node fulfils the restored constraints
		s := r.mentionedIn(h.Text)
		hadTask := slices.ContainsFunc(before, func(t Task) bool { return r.serviceOf(t) == s })
		return s != nil && !hadTask && strings.Contains(h.Text, "will not start") && mentions(alarm, s.name)
	}
	spreadsReplicas := func(h plan.Hazard) bool { // the backup has more of them than nodes have the data
		s := r.mentionedIn(h.Text)
		isWarning := strings.Contains(h.Text, "may start on another node")
		return s != nil && isWarning && s.replicas > 1 && r.dataProblem(s) != "" && mentions(alarm, s.name)
	}
	isAnnounced := slices.ContainsFunc(p.Applications, isKeptFromData) || slices.ContainsFunc(p.Hazards, staysDown) ||
		slices.ContainsFunc(p.Hazards, spreadsReplicas)
	if r.event == "restore" && isAnnounced {
		r.harm()
	}
	r.expectNoAlarm(result, alarm)
	isComplete := r.manager() != nil && !slices.ContainsFunc(r.services, func(s *service) bool {
		isInTrouble := func(f document.Forecast) bool { return f.Name == s.name && f.Outcome.IsTrouble() }
		isDownAsAnnounced := len(r.tasksOf(s)) == 0 && slices.ContainsFunc(p.Applications, isInTrouble) // at the backup's scale
		mayBeFormerService := s.isAfresh && len(s.backedUp) == 0
		isDown := r.isDown(s) || isDownAsAnnounced || s.isBroken && !s.isRemoved
		mayLackChoice := s.wasMovedByHand || s.hasNewApproval
		hasOpenChoice := mayLackChoice && strings.Contains(alarm, diag.DataLeftBehind) && mentions(alarm, s.name)
		return isDown || r.dataProblem(s) != "" || mayBeFormerService || hasOpenChoice || r.hasLeftWrites(s, before)
	})
	if p.Recovery != nil && p != r.saved && isComplete && len(without(r.harms, []string{"wipe-managers", "reinstall"})) == 0 {
		r.report(FalseAlarm, r.mentionedIn(alarm), "recovery", "a complete recovery fails: "+alarm)
	}
}

// checkNoSurprise checks invariant 3, given the tasks and the files from before a command.
func (r *Run) checkNoSurprise(tasks []Task, copies map[string][]string) {
	running := lists.Map(r.backend.Tasks(), func(t Task) string { return t.ID })
	for _, t := range tasks {
		announces := func(p *plan.Plan) bool { return announcesStop(p, t) }
		stopsManager := !r.backsUpData && r.host(t.Host).isManager // as the configuration asks of each backup
		if !slices.Contains(running, t.ID) && !slices.ContainsFunc(r.unfinished, announces) && !stopsManager {
			r.report(Surprise, r.service(t.Service), r.event, fmt.Sprintf("no plan has said that %s stops on %s", t.Service, t.Host))
		}
	}
	for hostName, files := range r.copies() {
		for _, file := range without(copies[hostName], files) {
			s := lists.Find(r.services, func(s *service) bool { return s.directory() == path.Dir(file) })
			announces := func(p *plan.Plan) bool { return announcesDataChange(p, s, hostName) }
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
		announces := func(p *plan.Plan) bool { return slices.ContainsFunc(p.Applications, isWarning) }
		taskCount := lists.Count(before, func(o Task) bool { return o.Service == s.name })
		isOnlyTask := s.replicas == 1 && s.kind != kindShare && taskCount == 1
		if hadData && isOnlyTask && slices.ContainsFunc(r.tasksOf(s), isAway) && !slices.ContainsFunc(r.unfinished, announces) {
			r.report(Surprise, s, "left-data", fmt.Sprintf("no plan has said that %s may leave its data on %s", s.name, t.Host))
		}
	}
}

func announcesStop(p *plan.Plan, t Task) bool {
	stops := func(f document.Forecast) bool { return f.Name == t.Service && f.Outcome != document.Starts }
	names := func(step plan.Step) bool { return step.Kind != plan.ArchiveData && mentions(step.Reason, t.Service) }
	return p.Recovery != nil || slices.ContainsFunc(p.Applications, stops) || slices.ContainsFunc(p.Steps, names)
}

func announcesDataChange(p *plan.Plan, s *service, hostName string) bool {
	return slices.ContainsFunc(p.Steps, func(step plan.Step) bool {
		encoded, _ := json.Marshal(step) // it was decoded from JSON
		namesHost := s.kind == kindShare || step.Node == hostName || mentions(step.Reason, hostName)
		return step.Kind != plan.ArchiveData && namesHost && strings.Contains(string(encoded), cmp.Or(s.volume(), s.directory()))
	})
}

var deletionAdvice = regexp.MustCompile(`(?:docker volume rm|rm -rf?|, empty) ([\w/]+)`)

// checkDeletionAdvice checks the part of invariant 4 that needs no command to be typed.
func (r *Run) checkDeletionAdvice() {
	for _, match := range deletionAdvice.FindAllStringSubmatch(unwrap(r.last.output()), -1) {
		for _, s := range r.services {
			if s.isDurable() && (match[1] == s.volume() || match[1] == s.directory()) {
				r.report(UnsafeAdvice, s, "deletion", "the output recommends deleting data: "+match[0])
			}
		}
	}
}
