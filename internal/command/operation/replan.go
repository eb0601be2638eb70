package operation

import (
	"context"
	"slices"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/stale"
)

// WithBackupOf returns the request for a plan that restores from the same backups as a reviewed one.
func (w Request) WithBackupOf(reviewed review.Effects) Request {
	w.backupsAsOf, w.reviewedBackup = reviewed.BackupsAsOf, reviewed.Backup
	if _, isTime := state.TimeNamed(w.Restore, time.Time{}); isTime && reviewed.Backup != "" { // 12h means another one by now
		w.Restore = reviewed.Backup
	}
	return w
}

// visible returns an observation as the plan of a request sees it.
func (w Request) visible(st *state.State) *state.State {
	view := *st
	if w.holdsLock && st.Swarm != nil {
		view.Swarm = new(*st.Swarm)
		view.Swarm.Lock = nil
	}
	if !w.backupsAsOf.IsZero() {
		wasStored := func(b state.Backup) bool {
			return b.ID == w.reviewedBackup || !b.UploadedAt.Truncate(time.Second).After(w.backupsAsOf)
		}
		view.Repositories = lists.Map(st.Repositories, func(r state.Repository) state.Repository {
			r.Backups = lists.Filter(r.Backups, wasStored)
			return r
		})
	}
	return &view
}

// addRequest adds to a plan what a later apply needs to plan again, and to compare the two.
func (s *Session) addRequest(p *plan.Plan, w Request, st *state.State) {
	p.Request = &document.Request{Backup: w.Backup, Create: w.Create, CutOver: w.CutOver, SkipBackup: w.SkipBackup,
		NoLock: s.NoLock, Restore: w.Restore, Onto: w.Onto, Only: w.Only, Exclude: w.Exclude, Files: w.Files,
		FromState: p.Recovery != nil && w.Restore != "" && !hasOpenedBackup(st),
		Accepted:  s.promised().accepted, BackupsAsOf: w.backupsAsOf}
	if st.Swarm == nil {
		return
	}
	p.Request.Generation = st.Swarm.Record.Applied.Generation
	for _, a := range st.Swarm.Applications {
		isInBackup := slices.ContainsFunc(p.Services, func(f document.ServiceForecast) bool { return f.Name == a.Name })
		if p.Recovery != nil && p.Recovery.Rung == plan.RungRestore && !isInBackup {
			p.RemovedServices = append(p.RemovedServices, a.Name)
		}
	}
}

// confirmSaved plans the request of a saved plan again, and refuses the saved plan unless its approval covers the new
// one. Nothing can be deployed to a swarm that does not answer, so there the guards on hosts and raft logs decide.
// They also decide for the files of earlier releases, which have no request.
func (s *Session) confirmSaved(ctx context.Context, saved *plan.Plan, digest string, seen *state.State) error {
	if err := checkNotSuperseded(saved, seen); err != nil {
		return err
	}
	if seen.Swarm == nil || saved.Request == nil || review.HasOnlyRoutineSteps(saved) {
		return nil
	}
	reviewed := review.Of(saved)
	current, err := s.replan(ctx, saved, reviewed)
	if err != nil {
		return err
	}
	now := review.Of(current)
	isRerun := seen.Swarm.Record.Applied.Plan == digest
	if isRerun {
		now = review.Continued(reviewed, now)
	}
	if differences := review.Compare(reviewed, now); len(differences) > 0 {
		return &apply.StaleError{Changes: lists.Map(differences, func(text string) plan.Change {
			return plan.Change{Kind: stale.EffectsChanged, Text: text, Remedy: diag.Remedy(diag.PlanStale)}
		})}
	}
	if !isRerun && saved.Fingerprint.Placed != nil && current.Fingerprint.Placed != nil {
		// The guard of the first step on a node compares from here.
		saved.Fingerprint.Placed = current.Fingerprint.Placed
	}
	return nil
}

// replan plans with the flags and the approvals that the saved plan was made with.
func (s *Session) replan(ctx context.Context, saved *plan.Plan, reviewed review.Effects) (*plan.Plan, error) {
	r, ownNoLock, ownPromises := saved.Request, s.NoLock, *s.promised()
	defer func() { s.NoLock, *s.promised(), s.inventoried = ownNoLock, ownPromises, nil }()
	s.NoLock, *s.promised() = r.NoLock, promises{accepted: r.Accepted}
	w := Request{Backup: r.Backup, Create: r.Create, CutOver: r.CutOver, SkipBackup: r.SkipBackup, Restore: r.Restore,
		Onto: r.Onto, Only: r.Only, Exclude: r.Exclude, Files: r.Files, Targets: saved.Targets, holdsLock: !ownNoLock}
	if w = w.WithBackupOf(reviewed); !r.FromState {
		return s.PlanToRun(ctx, w, true)
	}
	st, err := s.ObserveWith(ctx, observe.Options{Containers: true, Storage: true})
	if err != nil {
		return nil, err
	}
	return s.planned(st, s.Now(), w) // without opening the backup, which the saved plan could not do either
}

func hasOpenedBackup(st *state.State) bool {
	return slices.ContainsFunc(st.Repositories, func(r state.Repository) bool {
		return slices.ContainsFunc(r.Backups, func(b state.Backup) bool { return b.Opening != nil })
	})
}
