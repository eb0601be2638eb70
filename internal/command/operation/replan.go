package operation

import (
	"context"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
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
		IsBackupUnopened: p.Recovery != nil && w.Restore != "" && !hasOpenedBackup(st),
		Accepted:         s.promised().accepted, BackupsAsOf: w.backupsAsOf}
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
	showRemovedServices(p)
}

// showRemovedServices adds them to the hazard that approves their removal, which each format of a plan shows.
func showRemovedServices(p *plan.Plan) {
	hazard := lists.Pointer(p.Hazards, func(h *plan.Hazard) bool { return h.Code == diag.StateGoesBack })
	if hazard == nil || len(p.RemovedServices) == 0 {
		return
	}
	label := " Removed: "
	if p.Request.IsBackupUnopened {
		label = " Removed unless they are in the backup, which was not opened: "
	}
	hazard.Text += label + words.List(p.RemovedServices) + "."
}

// requestOf returns the request that a plan was made for. The plans of earlier releases only have their targets.
func requestOf(p *plan.Plan) Request {
	r := p.Request
	if r == nil {
		return Request{Targets: p.Targets}
	}
	return Request{Backup: r.Backup, Create: r.Create, CutOver: r.CutOver, SkipBackup: r.SkipBackup, Restore: r.Restore,
		Onto: r.Onto, Only: r.Only, Exclude: r.Exclude, Files: r.Files, Targets: p.Targets}
}

// replan plans with the flags and the approvals that the saved plan was made with.
func (s *Session) replan(ctx context.Context, saved *plan.Plan, reviewed review.Effects) (*plan.Plan, error) {
	r, ownNoLock, ownPromises := saved.Request, s.NoLock, *s.promised()
	defer func() { s.NoLock, *s.promised(), s.inventoried = ownNoLock, ownPromises, nil }()
	s.NoLock, *s.promised() = r.NoLock, promises{accepted: r.Accepted, mayReplaceRecord: ownPromises.mayReplaceRecord}
	w := requestOf(saved)
	w.holdsLock = !ownNoLock
	if w = w.WithBackupOf(reviewed); !r.IsBackupUnopened {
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
