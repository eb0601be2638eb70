package planning

import (
	"context"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/approval"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// ReplanWithSavedRequest makes a new plan with the flags and the approvals that a saved plan was made with, so that the
// two can be compared. reviewed are the saved plan's effects. It returns basis.Known with its own observation, but no
// inventory.
func (p *Planner) ReplanWithSavedRequest(
	ctx context.Context, basis Basis, saved *document.Plan, reviewed review.Effects,
) (*document.Plan, observation.Knowledge, error) {
	mayReplaceRecord := basis.Approvals.MayOverwriteUnusableStateRecord()
	basis.Approvals = approval.Given{AcceptedCurrentCopyDataIDs: saved.Request.Accepted}
	if mayReplaceRecord {
		basis.Approvals.Codes = []string{diag.RecordUnusable}
	}
	request := requestOf(saved).WithReviewedBackupChoice(reviewed)
	request.holdsClusterLock, request.IsQuiet = !p.Workspace.NoLock, true
	b := p.newBuilder(basis, request)
	b.noLock = saved.Request.NoLock
	planAgain := b.planUnlessInterrupted
	if saved.Request.IsBackupUnopened {
		planAgain = b.planWithoutDecrypting
	}
	current, err := planAgain(ctx)
	return current, b.tracker.WithoutInventory(), err
}

// planWithoutDecrypting plans as a machine without the backup's keys would.
func (b *builder) planWithoutDecrypting(ctx context.Context) (*document.Plan, error) {
	st, err := b.tracker.ObserveWith(ctx, observe.Options{Containers: true, Storage: true})
	if err != nil {
		return nil, err
	}
	return b.build(st, b.ws.Now())
}

// WithReviewedBackupChoice returns the request for a plan that restores from the same backups as a reviewed one, and that
// reboots no node that has rebooted since.
func (r Request) WithReviewedBackupChoice(reviewed review.Effects) Request {
	r.hideBackupsStoredAfter, r.reviewedBackupID = reviewed.BackupsAsOf, reviewed.Backup
	r.ReviewedBoots = reviewed.Boots
	if _, isTime := state.ParseBackupCutoffTime(r.Restore, time.Time{}); isTime && reviewed.Backup != "" {
		r.Restore = reviewed.Backup // a value such as 12h names another backup by now
		if !reviewed.ReplayTarget.IsZero() {
			r.Restore = reviewed.ReplayTarget.UTC().Format("2006-01-02 15:04:05.999999 UTC")
		}
	}
	return r
}

// withoutOwnLockAndLaterBackups returns a copy of an observation without what the request's plan must not see: the
// command's own lock, and the backups that were stored after the review.
func (r Request) withoutOwnLockAndLaterBackups(st *state.State) *state.State {
	visible := *st
	if r.holdsClusterLock && st.Swarm != nil {
		visible.Swarm = new(*st.Swarm)
		visible.Swarm.Lock = nil
	}
	if !r.hideBackupsStoredAfter.IsZero() {
		wasStored := func(b state.Backup) bool {
			return b.ID == r.reviewedBackupID || !b.UploadedAt.Truncate(time.Second).After(r.hideBackupsStoredAfter)
		}
		visible.Repositories = lists.Map(st.Repositories, func(repo state.Repository) state.Repository {
			repo.Backups = lists.Filter(repo.Backups, wasStored)
			return repo
		})
	}
	return &visible
}

// addReplanInputsToPlan adds to a plan what a later apply needs to plan again, and to compare the two plans.
func (b *builder) addReplanInputsToPlan(p *document.Plan, st *state.State) {
	r := b.request
	p.Request = &document.Request{Backup: r.Backup, Create: r.CreateSwarm,
		CutOver: r.CutOver, SkipBackup: r.SkipBackupBeforeRestore,
		NoLock: b.noLock, Restore: r.Restore, Onto: r.Onto, Only: r.Only, Exclude: r.Exclude, Files: r.Files,
		IsBackupUnopened: p.Recovery != nil && r.Restore != "" && !hasDecryptedBackup(st),
		Accepted:         b.basis.Approvals.AcceptedCurrentCopyDataIDs, BackupsAsOf: r.hideBackupsStoredAfter, Reboot: r.Reboot,
		EndedBoots: r.endedBoots(st), ReplaceCredentials: r.ReplaceCredentials}
	if st.Swarm == nil {
		return
	}
	p.Request.Generation = st.Swarm.Record.Applied.Generation
	for _, a := range st.Swarm.Applications {
		isInBackup := slices.ContainsFunc(p.Services, func(f document.ServiceForecast) bool { return f.Name == a.Name })
		if restoresSwarm(p) && !isInBackup {
			p.RemovedServices = append(p.RemovedServices, a.Name)
		}
	}
	addRemovedServicesToHazard(p)
}

// restoresSwarm reports whether a plan replaces the swarm with the one in a backup.
func restoresSwarm(p *document.Plan) bool {
	return p.Recovery != nil && p.Recovery.Rung == document.RungRestore
}

func hasDecryptedBackup(st *state.State) bool {
	return slices.ContainsFunc(st.Repositories, func(r state.Repository) bool {
		return slices.ContainsFunc(r.Backups, func(b state.Backup) bool { return b.Opening != nil })
	})
}

// addRemovedServicesToHazard adds the removed services to the hazard that approves their removal, which every format shows.
func addRemovedServicesToHazard(p *document.Plan) {
	hazard := lists.FindPointer(p.Hazards, func(h *document.Hazard) bool { return h.Code == diag.StateGoesBack })
	if hazard == nil || len(p.RemovedServices) == 0 {
		return
	}
	label := " Removed: "
	if p.Request.IsBackupUnopened {
		label = " Removed unless they are in the backup, which was not decrypted: "
	}
	hazard.Text += label + words.List(p.RemovedServices) + "."
}

// requestOf returns the request that a plan was made for. The plans of earlier releases record only their targets.
func requestOf(p *document.Plan) Request {
	r := p.Request
	if r == nil {
		return Request{Targets: p.Targets}
	}
	return Request{Backup: r.Backup, CreateSwarm: r.Create, CutOver: r.CutOver,
		SkipBackupBeforeRestore: r.SkipBackup, Restore: r.Restore,
		Onto: r.Onto, Only: r.Only, Exclude: r.Exclude, Files: r.Files, Targets: p.Targets,
		Reboot: r.Reboot, ReviewedBoots: p.Boots(), ReplaceCredentials: r.ReplaceCredentials}
}

// RemainingRequest returns what is left of an interrupted run's request. The hosts and the swarm record what is left of a
// recovery or of a volume's restore, and every plan continues that. Asking for it again would restore it a second time.
func RemainingRequest(run workspace.InterruptedRun) Request {
	left := lists.Filter(run.Plan.Steps, func(s document.Step) bool { return !slices.Contains(run.Done, s.ID) })
	restores := func(s document.Step) bool { return s.OfRecovery() || s.RestoresData() || s.BringsObjects() }
	isRecorded := func(s document.Step) bool {
		stopsForRestore := s.Kind == document.Quiesce && s.RestoresData()
		return s.OfRecovery() || stopsForRestore && slices.Contains(run.Intended, s.ID)
	}
	r := requestOf(run.Plan)
	r.ReplaceCredentials = false // this shell may have other credentials than those that were approved
	r.Backup = r.Backup && slices.ContainsFunc(left, func(s document.Step) bool { return s.Kind == document.Verify })
	switch {
	case !slices.ContainsFunc(left, restores):
		r.Exclude = nil
	case slices.ContainsFunc(run.Plan.Steps, isRecorded):
		r.Exclude = lists.Filter(r.Exclude, func(part string) bool { return part != plan.PartSwarm && !plan.IsObject(part) })
	default:
		return r.WithReviewedBackupChoice(review.EffectsOf(run.Plan))
	}
	r.SkipBackupBeforeRestore = false
	return r.WithoutRestore()
}
