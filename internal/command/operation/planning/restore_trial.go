package planning

import (
	"cmp"
	"context"
	"slices"

	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan/document"
)

// PlanTrialRestore observes the hosts, and plans the restore of one copy of a backup that the caller has just decrypted. It
// returns the node onto which the swarm would be restored, or else why it can't be.
func (p *Planner) PlanTrialRestore(ctx context.Context, ref workspace.BackupRef) (onto, whyNot string, err error) {
	if err := p.Workspace.Open(); err != nil {
		return "", "", err
	}
	p.Workspace.DecryptedBackupCache().DecryptionResultByBackup = map[workspace.BackupRef]*state.Opening{ref: {}}
	st, err := p.Observer.Observe(ctx, observe.Options{})
	if err != nil {
		return "", "", err
	}
	hideOtherBackupCopies(st, ref)
	b := p.newBuilder(Basis{}, Request{Restore: ref.ID})
	b.addCachedAnswers(st)
	planned, err := b.build(st, p.Workspace.Now())
	if err != nil {
		return "", "", err
	}
	onto, whyNot = restoreNodeOrReason(planned, ref)
	return onto, whyNot, nil
}

// hideOtherBackupCopies hides a backup in all other repositories, since a plan that uses another copy proves nothing.
func hideOtherBackupCopies(st *state.State, ref workspace.BackupRef) {
	for i := range st.Repositories {
		if r := &st.Repositories[i]; r.Name != ref.Repository {
			r.Backups = slices.DeleteFunc(slices.Clone(r.Backups), func(b state.Backup) bool { return b.ID == ref.ID })
		}
	}
}

// restoreNodeOrReason returns the node onto which a plan restores a backup, or else why it does not restore that backup.
func restoreNodeOrReason(p *document.Plan, ref workspace.BackupRef) (onto, whyNot string) {
	if restoresSwarm(p) && p.Recovery.Backup == ref.ID && p.Recovery.Repository == ref.Repository {
		return p.Recovery.Node, ""
	}
	for _, u := range p.Unmet {
		if whyNot == "" || u.OfRestore() {
			whyNot = u.Reason
		}
	}
	return "", cmp.Or(whyNot, "the plan does not restore it: "+p.Summary)
}
