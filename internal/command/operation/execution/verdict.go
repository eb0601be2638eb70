package execution

import (
	"context"
	"slices"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/assessment"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
)

// protectionVerdict judges the applications' protection with a run's backups.
func (a *activeRun) protectionVerdict(result apply.Result) assessment.Verdict {
	backups := assessment.NewBackups{Made: result.Backups, MissingSourcesByBackupID: result.LeftOut}
	return a.assessor.VerdictInput(a.tracker.Knowledge, a.prior.DataIDsWithAbandonedCopies, backups).Verdict()
}

// observeHostDataIfOutdated observes the hosts' data, unless the plan's own observation is still valid.
func (a *activeRun) observeHostDataIfOutdated(ctx context.Context) {
	if a.tracker.ObservationWithHostData() == nil && ctx.Err() == nil {
		_, _ = a.tracker.ObserveStorage(ctx) // without it the verdict rests on the backups alone
	}
}

// describeBackupGaps returns a sentence for each application that a run's backups lack although no step has failed. It
// implements apply.Request.Unprotected.
func (a *activeRun) describeBackupGaps(ctx context.Context, result apply.Result) (texts []string) {
	made := lists.Filter(result.Backups, func(b state.Backup) bool {
		return b.Kind == state.KindRegular || b.Kind == state.KindQuick
	})
	if len(made) == 0 || a.job.Plan.Recovery != nil {
		return nil
	}
	a.observeHostDataIfOutdated(ctx)
	for _, f := range a.protectionVerdict(result).Flaws {
		if f.ConcernsUnreachableData() &&
			slices.ContainsFunc(made, func(b state.Backup) bool { return f.IsRelevantToBackup(b.Backup, b.Only) }) {
			texts = lists.AppendIfAbsent(texts, f.Text()+". "+words.Sentence(f.Remedy()))
		}
	}
	return texts
}

// printVerdictIfBackedUp prints how well the applications are protected, if the run has made a regular backup. It
// returns the names of those at risk, and reports whether it has printed a verdict.
func (a *activeRun) printVerdictIfBackedUp(ctx context.Context, result apply.Result) (atRisk []string, isPrinted bool) {
	var blocks []string
	for _, b := range result.Backups {
		if b.Kind == state.KindRegular {
			blocks = append(blocks, b.Backup)
		}
	}
	if len(blocks) == 0 {
		return nil, false
	}
	// A notification or a drill may use the inventory and the names later, even if nothing is printed.
	a.observeHostDataIfOutdated(ctx)
	observation.DecryptTableNamesForAlarms(ctx, a.ws, a.tracker.ObservationWithHostData(), result.Backups)
	if a.ws.JSON || a.job.Plan.Recovery != nil {
		return nil, false
	}
	v := a.protectionVerdict(result)
	if !v.Cluster.Quorum.IsSwarmUsable() { // the backups alone show no undeclared node
		a.ws.PrintfWrappedUnlessJSON(
			"\nThe swarm could not be observed after the backup, so it is not known whether all applications " +
				"are protected. To check: requeen status\n")
		return nil, false
	}
	flaws := lists.Filter(slices.Concat(v.Flaws, v.NewDataLossNotices()), func(f verdict.Flaw) bool {
		return slices.Contains(blocks, f.BackupBlockName)
	})
	alarming := lists.Filter(v.Applications, verdict.Application.IsAlarming)
	a.ws.Screen(a.ws.Out).WriteProtectionSummary(v.Applications, flaws)
	return lists.Map(alarming, func(app verdict.Application) string { return app.Name }), true
}
