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

// verdict judges the applications' protection with a run's backups.
func (a *activeRun) verdict(result apply.Result) assessment.Verdict {
	backups := assessment.NewBackups{Made: result.Backups, LeftOut: result.LeftOut}
	return a.assessor.Outcome(a.tracker.Knowledge, a.prior.GivenUp, backups).Verdict()
}

// ensureInventory observes the hosts' data, unless the plan's own observation is still valid.
func (a *activeRun) ensureInventory(ctx context.Context) {
	if a.tracker.Inventory() == nil && ctx.Err() == nil {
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
	a.ensureInventory(ctx)
	for _, f := range a.verdict(result).Flaws {
		if f.IsBackupGap() && slices.ContainsFunc(made, func(b state.Backup) bool { return f.Concerns(b.Backup, b.Only) }) {
			texts = lists.AppendNew(texts, f.Text()+". "+words.Sentence(f.Remedy()))
		}
	}
	return texts
}

// printVerdict prints how well the applications are protected, if the run has made a regular backup. It returns the names
// of those at risk, and reports whether it has printed a verdict.
func (a *activeRun) printVerdict(ctx context.Context, result apply.Result) (atRisk []string, isPrinted bool) {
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
	a.ensureInventory(ctx)
	observation.AddReportedTableNames(ctx, a.ws, a.tracker.Inventory(), result.Backups)
	if a.ws.JSON || a.job.Plan.Recovery != nil {
		return nil, false
	}
	v := a.verdict(result)
	if !v.Cluster.Quorum.IsSwarmUsable() { // the backups alone show no undeclared node
		a.ws.Sayf("\nThe swarm could not be observed after the backup, so it is not known whether all applications " +
			"are protected. To check: requeen status\n")
		return nil, false
	}
	dir := a.ws.Chdir
	if a.ws.ScheduledOn != "" { // a schedule's copy of the configuration has no identity, so it can't restore
		dir = ""
	}
	flaws := lists.Filter(slices.Concat(v.Flaws, v.NewChanges()), func(f verdict.Flaw) bool {
		return slices.Contains(blocks, f.Block)
	})
	alarming := lists.Filter(v.Applications, verdict.Application.IsAlarming)
	a.ws.Screen(a.ws.Out).Verdict(v.Applications, flaws, dir)
	return lists.Map(alarming, func(app verdict.Application) string { return app.Name }), true
}
