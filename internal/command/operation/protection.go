package operation

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/rules/protection"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

const recordTimeout = 30 * time.Second

// recordProtection leaves the configuration's protection on the managers after a plan was applied, for later plans to
// compare with. A partial plan shows no changes, so it records none.
func (s *Session) recordProtection(ctx context.Context, p *plan.Plan) {
	if isUnobserved := s.seen == nil && len(p.Protection) > 0; isUnobserved { // a saved plan without steps
		if _, err := s.Observe(ctx); err != nil {
			s.reportUnrecorded("the managers", err)
		}
	}
	if s.seen == nil || s.NoLock || s.mayBeSuperseded(p, s.seen) {
		return
	}
	record := state.AppliedProtection{At: s.Now().UTC()}
	for i := range s.cfg.Backups {
		record.Blocks = append(record.Blocks, *protection.Of(s.cfg, &s.cfg.Backups[i]))
	}
	isCurrent := func(have *state.AppliedProtection) bool {
		return have != nil && slices.EqualFunc(have.Blocks, record.Blocks, protection.Equal)
	}
	last := s.seen.AppliedProtection()
	if len(p.Protection) == 0 && s.mayHideChange(p, last) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, recordTimeout)
	defer cancel()
	failures := parallel.Map(s.seen.Hosts, len(s.seen.Hosts), func(seen state.Host) error {
		n := s.cfg.Node(seen.Name)
		isManager := n != nil && n.Role == schema.RoleManager && seen.Looked == state.Present
		h, isConnected := s.Host(seen.Name)
		if !isManager || !isConnected || isCurrent(seen.Protection) && isCurrent(last) {
			return nil
		}
		return h.RecordProtection(ctx, p.Cluster, seen.MachineID, record)
	})
	for i, err := range failures {
		if err != nil && len(p.Protection) > 0 {
			s.reportUnrecorded(s.seen.Hosts[i].Name, err)
		}
	}
}

// mayHideChange reports whether the protection may differ from the recorded one, although a plan has listed no change.
// Without a record, only the plan of a recovery or of a whole backup has compared it.
func (s *Session) mayHideChange(p *plan.Plan, last *state.AppliedProtection) bool {
	if last == nil {
		backsUp := slices.ContainsFunc(p.Steps, func(step plan.Step) bool { return step.Kind == plan.Verify })
		return len(p.Targets) > 0 || p.Recovery == nil && !p.Creates() && (!backsUp || slices.ContainsFunc(p.Steps, plan.Step.RestoresData))
	}
	isRemoved := func(old state.Protection) bool { return s.cfg.Backup(old.Backup) == nil }
	return slices.ContainsFunc(last.Blocks, isRemoved) || slices.ContainsFunc(s.cfg.Backups, func(b schema.Backup) bool {
		old := lists.Pointer(last.Blocks, func(old *state.Protection) bool { return old.Backup == b.Name })
		return len(protection.Compare(cmp.Or(old, protection.OfOtherBlocks(&b, last.Blocks), &state.Protection{}), s.cfg, &b)) > 0
	})
}

func (s *Session) reportUnrecorded(where string, err error) {
	s.Noticef("The protection was not recorded on %s, so the next plan may show its changes again: %s\n", where, diag.Hide(err.Error()))
}
