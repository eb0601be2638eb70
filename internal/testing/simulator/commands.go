package simulator

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/runfiles/planfile"
	"github.com/requeen/requeen/plan/document"
)

const acceptFlag = "-approve=" + diag.DataLeftBehind + ":"

// requeen runs a command, and checks that it has changed only what the approved plans name.
func (r *Run) requeen(fault Fault, args ...string) Result {
	tasks, copies, began := r.backend.Tasks(), r.copies(), time.Now()
	if args[0] == "apply" || args[0] == "backup" && slices.Contains(args, "run") {
		r.noteFirstSight()
	}
	r.last = r.backend.Requeen(Invocation{Args: args, StateDir: r.stateDir(), Fault: fault, BeforeStop: r.acknowledge})
	r.log("$ requeen " + strings.Join(args, " "))
	if !slices.Contains(args, "-json") {
		r.log(r.last.output())
	}
	r.hasMissedFault = r.hasMissedFault || fault.Nth > 0 && r.last.Hit == ""
	if r.last.Hit != "" {
		r.log("the fault has hit: " + r.last.Hit)
		r.harms = lists.AppendIfAbsent(r.harms, "fault")
	}
	r.log(fmt.Sprint("exit ", r.last.Status))
	r.statuses = append(r.statuses, r.last.Status)
	if r.isPlanningAgain {
		r.unfinished = append(r.unfinished, r.printedPlans()...)
	}
	r.checkExitStatus(args)
	r.checkRestarts()
	r.checkLocksAreReleased(fault)
	r.checkNoSurprise(lists.Filter(tasks, func(t Task) bool { return t.Host != fault.StopsDockerOn }), copies)
	r.checkDeletionAdvice()
	r.checkPrintedRestores(args, began)
	return r.last
}

func (r *Run) stateDir() string { return filepath.Join(r.dir, fmt.Sprint("state-", r.clones)) }

var printedDigest = regexp.MustCompile(`(?m)^Digest: sha256:(\w+)$`)

// printedPlans returns the plans that the last command has both printed and begun.
func (r *Run) printedPlans() (plans []*document.Plan) {
	for _, match := range printedDigest.FindAllStringSubmatch(r.last.Stdout, -1) {
		text, err := os.ReadFile(filepath.Join(r.stateDir(), "requeen", "sim", match[1], "plan.json"))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		r.must(err)
		p, _, err := planfile.Decode(text)
		r.must(err)
		plans = append(plans, p)
	}
	return plans
}

func (r *Run) takeFault() (fault Fault) {
	fault, r.fault = r.fault, Fault{}
	return fault
}

// savedPlan is a plan file that somebody has reviewed.
type savedPlan struct {
	*document.Plan
	file, digest, configuration string
	flags                       []string
	// backedUp is each service's field of that name, as of the review. It includes the stored WAL if all is replayed.
	backedUp     map[*service][]string
	hasSucceeded bool
	// followsRun is set if the plan has said that apply first finishes an interrupted run, and then plans again.
	followsRun bool
	// isFromBeforeRepair is set if the swarm was restored since the review, or a check has ended harmful events. The plan
	// may then be out of date.
	isFromBeforeRepair bool
	changesBefore      int // Run.changes, as of the review
}

// plan saves a plan. It returns nil if requeen has refused to make one.
func (r *Run) plan(flags []string) *savedPlan {
	p := &savedPlan{file: fmt.Sprint("plan-", r.nextNumber()), configuration: r.configuration(), flags: flags, backedUp: map[*service][]string{}}
	p.changesBefore = r.changes
	r.requeen(Fault{}, append([]string{"plan", "-out", p.file}, flags...)...)
	if r.followPermissionAdvice() {
		return r.plan(flags)
	}
	text, err := os.ReadFile(filepath.Join(r.dir, p.file))
	if err != nil {
		return nil
	}
	p.Plan, p.digest, err = planfile.Decode(text)
	r.must(err)
	p.followsRun = strings.Contains(unwrap(r.last.Stdout), "an interrupted run; see above")
	for _, s := range r.services {
		if p.backedUp[s] = s.backedUp; p.replaysAllWAL() {
			p.backedUp[s] = s.recoverable()
		}
	}
	return p
}

// apply plans a request, and applies the plan with every approval that it needs.
func (r *Run) apply(flags ...string) Result {
	approvals := lists.Filter(flags, func(flag string) bool { return strings.HasPrefix(flag, "-approve=") })
	p := r.plan(without(flags, approvals))
	if p != nil && len(flags) > 0 && p.hidesRequest() { // apply would close that run, and show the real plan
		r.requeen(Fault{}, "abandon", "-auto-approve")
		p = r.plan(without(flags, approvals))
	}
	if p == nil {
		if len(flags) == 0 {
			r.expectNoAlarm(r.last, r.last.output(), nil)
		}
		return r.last
	}
	if len(flags) == 0 {
		r.checkNeedsNoApproval(p)
		r.checkRecoveryKeepsData(p)
	}
	return r.applyPlan(p, approvals)
}

// hidesRequest reports whether a plan has no steps until an earlier run is closed.
func (p *savedPlan) hidesRequest() bool {
	return isBlockedByRun(p.Plan) || len(p.Steps) == 0 && p.followsRun
}

// isBlockedByRun reports whether a plan has no steps because an earlier run still seems to be at work.
func isBlockedByRun(p *document.Plan) bool {
	return len(p.Steps) == 0 && slices.ContainsFunc(p.Unmet, func(u cluster.Unmet) bool { return u.Code == diag.RunInProgress })
}

func (r *Run) applyPlan(p *savedPlan, approvals []string) Result {
	args := []string{"apply", "-digest", p.digest, p.file}
	continuesOthers := len(approvals) > 0 || len(r.unfinished) > 0 && p != r.saved // a plan file continues no other run
	if continuesOthers {
		args = slices.Concat([]string{"apply", "-auto-approve"}, p.flags, approvals)
		for _, approved := range append(r.unfinished, p.Plan) {
			args = lists.AppendIfAbsent(args, lists.Map(document.CodesNeedingApproval(approved), func(code string) string { return "-approve=" + code })...)
		}
	}
	r.unfinished = append(r.unfinished, p.Plan)
	before := map[*service][]string{}
	for _, s := range r.services {
		before[s] = s.acknowledged
	}
	tasks := r.backend.Tasks()
	r.isPlanningAgain = continuesOthers && (p.followsRun || isBlockedByRun(p.Plan))
	result := r.requeen(r.takeFault(), args...)
	if !r.findsDamage(result) {
		r.checkPrediction(p, r.isPlanningAgain || len(approvals) > 0, result)
	}
	r.isPlanningAgain, r.changes = false, r.changes+1
	if result.Hit == "" {
		r.checkStaysWithData(tasks)
	}
	for _, s := range r.services {
		r.checkExclusionGivesNothingUp(p, s, tasks, approvals)
		r.noteApprovedChanges(p, s, before[s], result)
		if acceptsDataOf(approvals, s) || r.acceptsHostOf(approvals, s) {
			r.noteAcceptedCopy(s, tasks, result)
		}
	}
	r.checkApply(p, result, tasks)
	if result.Status == 0 {
		r.noteSuccess(p, result)
	}
	if r.saved != nil && r.saved != p && p.Recovery.MakesCluster() {
		r.saved.isFromBeforeRepair = true
	}
	if result.Status == 0 {
		isEnded := func(approved *document.Plan) bool { return continuesOthers || approved == p.Plan }
		p.hasSucceeded, r.unfinished = true, slices.DeleteFunc(r.unfinished, isEnded)
	} else if len(p.Steps) > 0 {
		r.harm()
	}
	return result
}

// acceptsDataOf reports whether one of the -approve flags accepts the data that a service has.
func acceptsDataOf(approvals []string, s *service) bool {
	return slices.ContainsFunc(approvals, func(flag string) bool {
		codes := strings.Split(strings.TrimPrefix(flag, "-approve="), ",")
		accepts := func(id string) bool {
			return slices.Contains(codes, diag.DataLeftBehind+":"+id) || slices.Contains(codes, diag.DataShrunk+":"+id)
		}
		return accepts(s.source()) || accepts(s.homeID())
	})
}

// noteSuccess updates the model after an apply has exited 0.
func (r *Run) noteSuccess(p *savedPlan, result Result) {
	for _, s := range r.services {
		_, wasPlannedFor := p.backedUp[s]
		s.isKnown = s.isKnown || wasPlannedFor && len(r.tasksOf(s)) > 0 && result.Hit == ""
	}
	if r.event == "restore" && p.Recovery != nil && slices.ContainsFunc(r.hosts, func(h *host) bool { return h.isDrained }) {
		r.harm() // the backup's availability is drift
	}
}

// noteAcceptedCopy updates the model after an approval of the data that a service has, given the tasks from before it.
func (r *Run) noteAcceptedCopy(s *service, before []Task, result Result) {
	r.acceptCurrentData(s)
	s.hasNewApproval = true
	if s.mirror == mirrorReported && result.Status == 0 {
		s.mirror = mirrorKnown
	}
	last := lists.Find(before, func(t Task) bool { return t.Service == s.name })
	if hasStopped := last.ID != "" && len(r.tasksOf(s)) == 0; hasStopped {
		s.acknowledged, s.backedUp, s.diverged = last.writes(), intersection(s.backedUp, last.Files), nil
	} else if isCrashing := s.isBroken && len(r.tasksOf(s)) == 0; isCrashing {
		s.acknowledged, s.backedUp = intersection(s.acknowledged, s.lastSeen), intersection(s.backedUp, s.lastSeen)
		s.diverged = nil
	}
}

// forecastOf returns what a plan does to a service. Its outcome is empty if the plan does not affect the service.
func forecastOf(p *document.Plan, s *service) document.Forecast {
	return lists.Find(p.Applications, func(f document.Forecast) bool { return f.Name == s.name })
}

// hasHazard reports whether a plan has a hazard with a code that names a service or its data.
func hasHazard(p *document.Plan, code string, s *service) bool {
	return slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool { return h.Code == code && mentions(h.Text, s.name) })
}

// replacesData reports whether a plan has a step that restores all of a service's data from a backup.
func replacesData(p *document.Plan, s *service) bool {
	return p.Move == nil && s.isDurable() && slices.ContainsFunc(p.Steps, func(step document.Step) bool {
		d := step.DataRestore
		if step.Kind != document.RestoreVolume || d == nil {
			return false
		}
		loadsDump := d.Dump != nil && d.Dump.Service == s.name
		return loadsDump || s.volume() != "" && d.Volume == s.volume() || d.Path == s.directory()
	})
}

// startsWithoutData reports whether a plan needs an approval because it starts a service without its data.
func startsWithoutData(p *document.Plan, s *service) bool {
	f := forecastOf(p, s)
	isAnnounced := f.Outcome == document.WithoutData && !f.Refused && len(f.Before) == 0
	return isAnnounced && slices.Contains(document.CodesNeedingApproval(p), diag.DataLeftBehind)
}

// noteApprovedChanges updates the model after a plan has run. To approve a restore gives up the writes since its
// backup, and no others.
func (r *Run) noteApprovedChanges(p *savedPlan, s *service, before []string, result Result) {
	requested := flagValue(p.flags, "-restore=")
	if requested != "" && s.isRemoved {
		r.giveUpDeletedWrites(s)
	}
	leavesWrites := func(h document.Hazard) bool {
		return h.Code == diag.LeftAsItIs && h.Node != "" && r.mentionedIn(h.Text) == s
	}
	if left := lists.Find(p.Hazards, leavesWrites).Node; left != "" && result.Status == 0 {
		r.giveUpWritesOn(s, left)
	}
	restoresDefinitions := func(approved *document.Plan) bool { return approved.Recovery != nil || len(approved.Asked) > 0 }
	if requested != "" || slices.ContainsFunc(r.unfinished, restoresDefinitions) {
		r.followDefinition(s)
	}
	if mayCrashAgain := requested != "" && affects(p.Plan, s) && s.isBroken && !s.isRemoved; mayCrashAgain {
		r.harm() // even if it had no replicas before
	}
	if p.Recovery != nil && s.kind == kindShare { // the plan says to save what only the containers have, as below a mount
		isOwn := func(e document.Ending) bool { return e.Service == s.name && e.Running }
		s.wasReported = s.wasReported || slices.ContainsFunc(p.Recovery.Containers, isOwn)
	}
	dropsWrites := hasHazard(p.Plan, diag.DataLeftBehind, s) && forecastOf(p.Plan, s).Outcome != document.WithoutData
	s.wasReported = s.wasReported || s.kind == kindShare && dropsWrites
	// Writes that died with their host, and that no backup has, are given up by a recovery or an approved empty start.
	if p.Recovery != nil && r.backsUpData || startsWithoutData(p.Plan, s) {
		s.acknowledged = without(s.acknowledged, without(r.destroyed, s.recoverable()))
	}
	if replacesData(p.Plan, s) && !p.hasSucceeded {
		r.noteReplacedData(p, s, before, result)
	}
}

// noteReplacedData updates the model after a plan that restores all of a service's data has run.
func (r *Run) noteReplacedData(p *savedPlan, s *service, before []string, result Result) {
	requested, hasWAL := cmdline.CutWAL(flagValue(p.flags, "-restore="))
	restored, undone := p.backedUp[s], r.writesAfterBackup(requested, before)
	at, isTime := p.requestedTime(s)
	if isTime {
		restored, undone = s.writesAt(at)
	} else if hasWAL && s.storesWAL {
		undone = nil
	} else if requested != "" && requested != "latest" {
		restored = r.backupNamed(requested).holds[s]
	}
	lacksOnlyBackup := result.Status != 0 && failedBackup.Matches(result.Hit) && r.hasUndone(s, undone)
	if lacksOnlyBackup {
		r.lackingOnlyBackup = append(r.lackingOnlyBackup, p.Plan)
	}
	isDone := result.Status == 0 || lacksOnlyBackup
	s.acknowledged, s.diverged, s.cause = intersection(s.acknowledged, restored), nil, r.event
	if isTime && isDone { // that time may lie on a timeline which an earlier restore has left
		s.acknowledged = restored
	}
	s.backedUp, s.goodBackupsInARow = intersection(s.backedUp, s.acknowledged), 0
	if requested != "" {
		s.discarded = nil
	}
	// No backup follows the restore of a removed service's volume. A recovery brings that service back as it last ran.
	undoesWrites := r.event == "restore" && !slices.Contains(p.flags, "-only=missing") && !s.isRemoved
	isUndisturbed := len(r.harms) == 0 || lacksOnlyBackup && slices.Equal(r.harms, []string{"fault"})
	if isDone && (undoesWrites && isUndisturbed || isTime && !s.isRemoved) {
		s.discarded = undone
	}
	if len(r.tasksOf(s)) == 0 || r.dataProblem(s) != "" || !isDone {
		return
	}
	r.acceptCurrentData(s)
	if requested != "" && isUndisturbed {
		s.discarded = lists.AppendIfAbsent(s.discarded, without(before, s.acknowledged)...)
	}
}

// hasUndone reports whether a service runs again, without some writes that a restore was to remove.
func (r *Run) hasUndone(s *service, writes []string) bool {
	tasks := r.tasksOf(s)
	return len(writes) > 0 && len(tasks) > 0 && len(intersection(writes, tasks[0].Files)) == 0
}

// writesAfterBackup returns writes that a requested backup can't hold, so that its restore must remove them.
func (r *Run) writesAfterBackup(requested string, writes []string) []string {
	last := r.backupNamed(requested).lastWrite
	return lists.Filter(writes, func(name string) bool { return name > writeName(last) })
}

// followDefinition takes over that a restore has brought a service back, removed it, or changed its scale or release.
func (r *Run) followDefinition(s *service) {
	if manager := r.manager(); manager != nil {
		s.isRemoved = r.backend.Docker(manager.name, "service", "inspect", s.name) != nil
	}
	if count := len(r.tasksOf(s)); count > 0 {
		mayHaveRestored := func(p *document.Plan) bool { return p.Recovery != nil || affects(p, s) }
		// A paused update leaves tasks of the former release running.
		s.replicas, s.isBroken = count, s.isBroken && !slices.ContainsFunc(r.unfinished, mayHaveRestored)
	}
}

// affects reports whether a plan's impact names a service.
func affects(p *document.Plan, s *service) bool { return forecastOf(p, s).Outcome != "" }

// finding is a problem or a note of status -json.
type finding struct {
	Severity, Code, Text, Remedy string
	IsUntied                     bool `json:"is_untied"`
}

// isPrecaution reports whether a finding warns of a service's definition, and not of an accident.
func (f finding) isPrecaution() bool { return f.IsUntied || f.Code == diag.DatabaseStartsFirst }

// status runs status, and returns the problems. A precaution is a true problem, but is left out: to follow its
// remedy would prevent most of the accidents that scripts are about.
func (r *Run) status() (problems []finding) {
	result := r.requeen(Fault{}, "status", "-json")
	var report struct{ Findings []finding }
	r.must(json.Unmarshal([]byte(result.Stdout), &report))
	r.notes = report.Findings
	var text string
	for _, f := range report.Findings {
		r.log(fmt.Sprintf("  %s %s: %s -> %s", f.Severity, f.Code, f.Text, f.Remedy))
		if result.Status != 0 && f.Severity != "note" && !f.isPrecaution() {
			problems, text = append(problems, f), text+f.Code+" "+f.Text+"\n"
		}
	}
	if len(problems) > 0 {
		r.expectNoAlarm(result, text, nil)
	} else {
		r.checkSuccess("status")
	}
	return problems
}
