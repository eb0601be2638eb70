package workflow

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/interrupt"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// ProtectRunningDatabaseMembers handles a job that returns an old member to a replicated database. It refuses the job if that
// member could erase the living ones, and otherwise backs those up.
func (r *Runner) ProtectRunningDatabaseMembers(
	ctx context.Context, progress execution.Progress, job execution.Job,
) (execution.Progress, error) {
	ws := r.Workspace
	stores := lists.Filter(job.Plan.Stores, func(s document.StoreReturn) bool { return len(s.Living) > 0 })
	if len(stores) == 0 {
		return progress, nil
	}
	if err := job.CheckApproval(); err != nil {
		return progress, err
	}
	defer ws.SwitchRepositoriesToAsOf("")()
	for _, s := range stores {
		if err := checkMembersSurviveOldPrimary(ctx, ws, s); err != nil &&
			!slices.Contains(job.Approval.Codes, diag.ReplicaErased) {
			return progress, err
		}
	}
	begun, err := ws.FindInterruptedRun(job.Digest)
	if err != nil || begun != nil {
		return progress, err
	}
	withBlock := lists.Filter(stores, func(s document.StoreReturn) bool { return s.BackupBlock != "" })
	for _, ofBlock := range words.GroupBy(withBlock, func(s document.StoreReturn) string { return s.BackupBlock }) {
		if progress, err = r.backUpRunningDatabaseMembers(ctx, progress, ofBlock); err != nil {
			return progress, err
		}
	}
	return progress, r.Interrupts.Err()
}

// checkMembersSurviveOldPrimary returns an error unless each living member of a database is known to keep its data when an older
// primary returns: it is a primary itself, or follows a living one.
func checkMembersSurviveOldPrimary(ctx context.Context, ws *workspace.Workspace, s document.StoreReturn) error {
	if !database.SecondariesResyncFromOlderPrimary(s.Kind) {
		return nil
	}
	askMember := func(m document.StoreMember) (database.Standing, error) {
		return ws.NewEffectsWithSharedCache(ws.EffectsOptions()).Restores.AskMember(ctx, m.Node, m.Member)
	}
	standings, errs := parallel.MapWithErrors(s.Living, parallel.Unlimited, askMember)
	returning := words.List(document.MemberServices(s.Returning))
	for i, m := range s.Living {
		isItsPrimary := func(o database.Standing) bool {
			return o.Role == database.Primary && o.Group == standings[i].Group && o.Shard == standings[i].Shard
		}
		cause := fmt.Sprintf("%s is a replica in %s. It would replicate the old data of %s, and drop all newer keys.",
			m.Member.Service, s.Store, returning)
		switch {
		case errs[i] != nil:
			cause = fmt.Sprintf("It is not known whether %s would replicate from %s, and drop all newer keys: %s.",
				m.Member.Service, returning, words.Clause(diag.Hide(errs[i].Error())))
		case standings[i].Role != database.Secondary || slices.ContainsFunc(standings, isItsPrimary):
			continue
		}
		promote := fmt.Sprintf("make %s the master and %s its replica in the stack file, deploy the stack",
			m.Member.Service, returning)
		if standings[i].Shard != "" {
			promote = "promote " + m.Member.Service + " with CLUSTER FAILOVER"
		}
		return diag.Diagnostic{Severity: diag.Error, Code: diag.ReplicaErased,
			Summary: "An old master could erase the keys of its running replica", Detail: cause + " Nothing was changed.",
			Remedy: fmt.Sprintf("To keep the keys, %s, and apply again. To continue at the risk of losing them, "+
				"add: %s", promote, cmdline.Approve(diag.ReplicaErased))}
	}
	return nil
}

// backUpRunningDatabaseMembers makes and pins a backup of the running database members of some databases, which share a
// backup block.
func (r *Runner) backUpRunningDatabaseMembers(
	ctx context.Context, progress execution.Progress, stores []document.StoreReturn,
) (execution.Progress, error) {
	ws := r.Workspace
	var living []document.StoreMember
	for _, s := range stores {
		living = append(living, s.Living...)
	}
	block, names := stores[0].BackupBlock, words.Some(document.MemberServices(living))
	only := lists.SortedUnique(lists.Map(living, func(m document.StoreMember) string { return "application." + m.Application }))
	if slices.Contains(only, "application.") || ws.Config().Backup(block).Applications == nil {
		only = nil
	}
	request := safetyBackupRequest(block, only)
	request.IsQuiet = true
	backupPlan, progress, err := r.Plan(ctx, progress, request)
	if err != nil {
		return progress, err
	}

	ws.PrintfWrappedUnlessJSON("\nBacking up the newest data first, from %s.\n", names)
	made, progress, err := r.executeBackupWithoutReporting(ctx, progress, backupPlan, block)
	switch {
	case interrupt.IsInterruptError(err), made == nil && locking.IsRetryable(err):
		return progress, err
	case made == nil:
		return progress, memberBackupError(err)
	}
	for _, m := range living {
		if m.CopyIn(made) == nil {
			return progress, memberBackupError(fmt.Errorf("backup %s does not contain %s", made.ID, m.Source))
		}
	}
	if err := pinSafetyBackup(ctx, ws, made, state.Pin{Reason: "has " + names + " before an old member returned"}); err != nil {
		return progress, memberBackupError(err)
	}
	ws.PrintfWrappedUnlessJSON("\nBackup %s is kept for %s.\n", made.ID, words.Span(safetyBackupPinDuration))
	return progress, nil
}

func memberBackupError(cause error) error {
	return diag.Diagnostic{Severity: diag.Error, Code: diag.OldMemberReturns,
		Summary: "The backup of the running database members failed",
		Detail: words.Sentence(words.Capital(strings.TrimSpace(workspace.DescribeErrorWithoutRemedy(cause)))) +
			" Nothing was restored.",
		Remedy: "Run the command again once a backup can be made"}
}
