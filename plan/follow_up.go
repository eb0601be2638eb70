package plan

import (
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/plan/document"
)

// markFollowUpGoals sets IsFollowUp on the unmet goals that do not fail a recovery or a restore. Such a run is judged only
// by the quorum and the applications. Backups, nodes and settings are left to status and the next apply.
func (p *planner) markFollowUpGoals() {
	staysWithoutLeader := slices.ContainsFunc(p.Plan.Unmet, func(u cluster.Unmet) bool { return u.About == p.LeaderGoal() })
	if staysWithoutLeader || !p.recoversOrRestores() {
		return
	}
	for i, u := range p.Plan.Unmet {
		isAskedFor := p.In.Backup && (u.About.Aspect == cluster.Stored || u.About.Aspect == cluster.Read)
		p.Plan.Unmet[i].IsFollowUp = !u.Fails && !isAskedFor && isBackupNodeOrSettingsGoal(u)
	}
}

func (p *planner) recoversOrRestores() bool {
	if len(p.Plan.Steps) == 0 {
		return p.In.HasRecovered
	}
	awaitsAll := slices.ContainsFunc(p.Plan.Steps, func(s document.Step) bool { return s.Await != nil && s.Await.All })
	finishesRecovery := p.In.HasRecovered || awaitsAll && p.restores.UnfinishedRecoveryBackup() != nil
	return p.recovery.StepsRestoreLeader() || p.In.Restore != "" || finishesRecovery
}

// isBackupNodeOrSettingsGoal reports whether the unmet goal u concerns a backup, a node or the swarm's settings, and not the
// recovery itself.
func isBackupNodeOrSettingsGoal(u cluster.Unmet) bool {
	switch u.About.Aspect {
	case cluster.KnownSwarm, cluster.Led, cluster.Restored:
		return false
	case cluster.Anything:
		isOfNode := u.Node != "" && u.About == cluster.GoalManager(u.Node)
		return isOfNode || slices.Contains([]string{diag.NodeDiffers, diag.NodeUndeclared, diag.SwarmDiffers}, u.Code)
	}
	return true
}
