package notify

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/drill"
	"github.com/requeen/requeen/internal/command/operation/assessment"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
)

// buildRunResult returns the problems and warnings of a backup block at the end of a run, from the block's last event
// and the run's outcome.
func (s *Notifier) buildRunResult(e hookEvent, outcome assessment.VerdictInput) (r verdict.BackupRunResult) {
	if e.drilled != "" {
		outcome.Made = e.others
	}
	v := outcome.Verdict()
	r = verdict.BackupRunResult{
		Cluster: e.Cluster, Block: e.Backup, Report: v.Report, ScheduledOn: s.ScheduleNodeName, Now: s.Now(),
	}
	newest := lists.FindPointer(outcome.Made, func(b *state.Backup) bool {
		return b.Backup == e.Backup && b.Kind == state.KindRegular && len(b.Suspect) == 0
	})
	switch {
	case e.drilled != "":
		r.MadeNoBackup = true
		r.Flaws = []verdict.Flaw{verdict.NewFlawWithoutApplications("drill",
			e.Backup, "the drill on "+e.where+" failed: "+failureCause(e),
			remedyForNotification(e.Remedy))}
		return r
	case e.Event == eventFailed && newest == nil:
		failure, isUnreached := v.UnreachableManagersFlaw(v.Cluster.Membership, e.Backup)
		if !isUnreached {
			failure = v.FailedRunFlaw(e.Backup, failureCause(e), remedyForNotification(e.Remedy))
			failure.Code, failure.Node = e.Code, e.where
		}
		r.MadeNoBackup = true
		r.Flaws = append([]verdict.Flaw{failure}, damageFlaws(outcome, e.Backup, false)...)
		vanished := lists.Filter(v.AlarmingFlaws(e.Backup), func(f verdict.Flaw) bool { return f.Kind == verdict.Vanished })
		r.Flaws = append(r.Flaws, vanished...)
		return r
	}
	r.Flaws = v.AlarmingFlaws(e.Backup)
	r.MadeNoBackup = s.Config().Backup(e.Backup).Applications != nil && !v.Cluster.Quorum.IsSwarmUsable()
	r.OneTimeWarnings = slices.Concat(s.WarningsForNextMessage,
		v.DataLossWarnings(e.Backup), v.SetupWarnings(e.Backup), v.Cluster.Sources.StartFirstWarnings())
	if e.Event == eventFailed && !alarmsExplainFailure(r, e.Code) {
		r.Flaws = append(r.Flaws, verdict.NewFlawWithoutApplications("run "+e.Code, e.Backup,
			"the backup was made, but its run failed: "+failureCause(e), remedyForNotification(e.Remedy)))
	}
	r.Flaws = append(r.Flaws, damageFlaws(outcome, e.Backup, e.Event == eventSucceeded && r.ShouldSendHeartbeat())...)
	if newest == nil {
		newest, r.IsSkippedForFreshBackup = &s.RecentBackupThatSkippedRun, true
	}
	r.Flaws = append(r.Flaws, s.incompleteDrillFlaws(newest)...)
	if outcome.LatestObservation != nil && outcome.LatestObservation.Swarm != nil && !s.wereAllManagersUpAtPlan {
		r.Flaws = append(r.Flaws, flawsIfQuorumAtRisk(e.Backup, outcome.LatestObservation.Swarm.Nodes)...)
	}
	return r
}

// alarmsExplainFailure reports whether the alarms in a run's result already describe the failure with the given RQ code.
func alarmsExplainFailure(r verdict.BackupRunResult, code string) bool {
	switch code {
	case diag.SourcesFailed:
		return !r.ShouldSendHeartbeat()
	case diag.HostForked:
		return slices.ContainsFunc(r.Flaws, func(f verdict.Flaw) bool { return f.Kind == verdict.Forked })
	case diag.DataLeftBehind:
		return slices.ContainsFunc(r.Flaws, func(f verdict.Flaw) bool {
			return f.Kind == verdict.Misplaced || f.Kind == verdict.Suspect
		})
	}
	return false
}

// incompleteDrillFlaws returns a flaw if the backup's drill could not run or could not check all data, and otherwise
// nil.
func (s *Notifier) incompleteDrillFlaws(b *state.Backup) []verdict.Flaw {
	if b.Checked == nil || b.Checked.Drill == nil {
		return nil
	}
	d := b.Checked.Drill.Public()
	if d.Untried != "" {
		return []verdict.Flaw{verdict.NewFlawWithoutApplications("drill", b.Backup,
			"the drill on "+d.Node+" could not run: "+words.Clause(d.Untried), "requeen status")}
	}
	d.Data = lists.Map(d.Data, func(data state.DrillData) state.DrillData {
		data.Databases = nil // package verdict already reports the databases
		return data
	})
	if ds := diag.From(drill.Failure(s.Config(), *b, d)); len(ds) > 0 {
		return []verdict.Flaw{verdict.NewFlawWithoutApplications("drill", b.Backup, "in the drill on "+d.Node+", "+ds[0].Summary,
			"requeen status")}
	}
	return nil
}

// flawsIfQuorumAtRisk returns a flaw that names the unreachable managers if the swarm would lose its quorum with one more
// failure. It returns nil if all managers are up, however few there are.
func flawsIfQuorumAtRisk(block string, nodes []state.SwarmNode) []verdict.Flaw {
	var down []string
	voters := 0
	for i := range nodes {
		if n := &nodes[i]; n.Votes() {
			voters++
			if !n.Reachable() {
				down = append(down, cmp.Or(n.Hostname, n.ID))
			}
		}
	}
	if len(down) == 0 || voters-len(down) > voters/2+1 {
		return nil
	}
	text := fmt.Sprintf("%s %s down. If one more fails, the swarm loses its quorum",
		words.Plural(len(down), "manager ", "managers ")+words.List(down), words.Plural(len(down), "is", "are"))
	return []verdict.Flaw{verdict.NewFlawWithoutApplications("managers", block, text, "requeen status")}
}

// failureCause returns why a run has failed, without a full stop.
func failureCause(e hookEvent) string {
	cause := words.Clause(strings.TrimSpace(diag.Diagnostic{Summary: e.Error}.Hidden().Summary))
	names := strings.FieldsFunc(cause, func(r rune) bool { return !words.IsNameRune(r, 0) })
	if e.where != "" && e.drilled == "" && !slices.Contains(names, e.where) {
		cause = "on " + e.where + ": " + cause
	}
	return cause
}

// maxRemedyLength is the length of the longest remedy that fits a notification on a phone. A longer one is replaced,
// because a truncated command is worse than none.
const maxRemedyLength = 450

// remedyForNotification returns remedy without secrets and with a command to run. It returns "requeen status" if remedy
// is empty or too long.
func remedyForNotification(remedy string) string {
	if remedy == "" || len(remedy) > maxRemedyLength {
		return "requeen status"
	}
	remedy = diag.Diagnostic{Remedy: remedy}.Hidden().Remedy
	if !strings.Contains(remedy, "requeen ") {
		return words.Sentence(remedy) + " Then: requeen status"
	}
	return remedy
}

// damageFlaws converts the damage that a run has found in the repositories to flaws for its notification. Similar
// findings share one flaw.
func damageFlaws(outcome assessment.VerdictInput, block string, isNewBackupWhole bool) (list []verdict.Flaw) {
	remedy := diag.Remedy(diag.SourcesDamaged)
	if isNewBackupWhole {
		remedy = "The new backup is intact. " + remedy
	}
	for _, alike := range words.GroupBy(outcome.Damage, assessment.DamageSummary) {
		f := alike[len(alike)-1]
		name := string(verdict.NewDamage) + " " + f.ResticName + " " + f.Node
		list = append(list,
			verdict.NewFlawWithoutApplications(name, block, assessment.DamageSummary(f)+". "+assessment.DamageDetail(f), remedy))
	}
	for _, d := range outcome.WALDamage {
		name := string(verdict.NewDamage) + " " + d.Repository + " WAL of " + d.Database
		list = append(list, verdict.NewFlawWithoutApplications(name, block, d.Summary()+". "+d.Detail(), assessment.WALDamageRemedy))
	}
	return list
}
