package restore

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/rules/restored"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// Once the applications run again, the run checks that each restored database has the rows of its backup.

// rowCountPatience is how long the check waits for a server that does not answer, if its restore is in doubt.
const rowCountPatience = time.Minute

// rowCheck is the check of the databases in one restored source.
type rowCheck struct {
	step     document.Step
	request  ports.DataRequest
	expected []restored.Expectation
	now      state.BackupData // now has only the current counts.
	err      error
}

// uncounted returns the databases that have not been counted.
func (c *rowCheck) uncounted() []restored.Expectation {
	return lists.Filter(c.expected, func(e restored.Expectation) bool { return c.now.ContentsLike(e.Restored) == nil })
}

func (c *rowCheck) isWorthRepeating() bool {
	return slices.ContainsFunc(c.uncounted(), restored.Expectation.MayBeUndone)
}

// verifyRestoredRows journals a complaint for each database that lacks the rows that were restored. A drill has its own
// comparison, and a move carries current data.
func (t *awaitTask) verifyRestoredRows(ctx context.Context, findings []health.Finding) error {
	if t.Request.Drill != nil || t.Plan.Move != nil {
		return nil
	}
	checks := t.rowChecks(findings)
	pending := checks
	err := health.PollUntilSteady(ctx, t.Clock, t.Clock.Now().Add(rowCountPatience), time.Second, func() (bool, error) {
		byNode := words.GroupBy(pending, func(c *rowCheck) string { return c.request.Source.Node })
		parallel.EachIndex(len(byNode), parallel.Unlimited, func(i int) {
			for _, c := range byNode[i] {
				c.now.Contents, c.err = t.runner.Recoverer.CountRows(ctx, c.request)
			}
		})
		if pending = lists.Filter(pending, (*rowCheck).isWorthRepeating); len(pending) > 0 && t.IsStopRequested() {
			return false, runerr.ErrInterrupted
		}
		return len(pending) == 0, ctx.Err()
	})
	for _, c := range checks {
		if err == nil {
			err = t.reportRowCheck(ctx, c)
		}
	}
	return err
}

// rowChecks returns the checks of the restored databases that this step has seen running. It leaves out data that are
// meant to differ from their backup's counts.
func (t *awaitTask) rowChecks(findings []health.Finding) (checks []*rowCheck) {
	for _, s := range slices.Concat(t.Plan.StepsDoneEarlier(), lists.Filter(t.Plan.Steps, t.runner.hasRestoredData)) {
		r := s.DataRestore
		held := t.runner.manifestEntryForSource(r.Backup, RestoredSourceID(s))
		hasPeers := t.followsUnrestoredPeer(held)
		mayCatchUp := hasPeers && (r.Gone || !r.Replace)
		if mayCatchUp || len(r.Replays)+len(r.Scripts) > 0 {
			continue
		}
		c := &rowCheck{step: s, request: ports.DataRequest{Source: held, Host: t.LastObservedHost(s.Node)}}
		c.request.Source.Node, c.request.Source.Volume, c.request.Source.Path = s.Node, r.Volume, r.Path
		c.now.Databases = held.Databases
		isRefilled := hasPeers && (held.AsMember().IsRefilled() || held.LacksReplicationSettings()) // as the plan has said
		for _, counts := range held.Contents {
			own := lists.Filter(findings, func(f health.Finding) bool { return f.Name == counts.Name })
			if counts.Rows > 0 && len(own) > 0 && len(health.FindingsThatFailApply(own)) == 0 {
				c.expected = append(c.expected, restored.Expectation{
					Restored: counts, Alarmed: t.copyWithLostRows(r.Backup, held.ID()), HasUnrestoredPeers: hasPeers && !isRefilled,
				})
			}
		}
		if len(c.expected) > 0 {
			checks = append(checks, c)
		}
	}
	return checks
}

// followsUnrestoredPeer reports whether a source's server may take data from one that the plan does not restore. That
// includes a peer which no backup lists.
func (t *awaitTask) followsUnrestoredPeer(held state.BackupData) bool {
	m := held.AsMember()
	if m == nil || m.Role == database.Primary && !database.ReplacementMemberStartsEmpty(m.Kind) {
		return false
	}
	isOwn := func(o document.StoreMember) bool { return o.Source == held.ID() }
	store := lists.Find(t.Plan.Stores, func(s document.StoreReturn) bool { return slices.ContainsFunc(s.Returning, isOwn) })
	if len(store.Members()) <= 1 {
		return m.Role == database.Secondary || m.Role == database.Peer
	}
	return slices.ContainsFunc(slices.Concat(store.Living, store.Unaffected), func(o document.StoreMember) bool {
		isSibling := m.Role == database.Secondary && o.Member.Role == database.Secondary
		return o.Member.Shard == m.Shard && !isSibling
	})
}

// copyWithLostRows returns a source's newest regular copy if that is newer than a backup and reports lost rows, or nil.
func (t *awaitTask) copyWithLostRows(backup, source string) (found *state.BackupData) {
	newest := backup // The IDs begin with their times.
	for _, repo := range t.LatestObservation.Repositories {
		for _, b := range repo.Backups {
			if b.ID > newest && b.Kind == state.KindRegular && b.Problem == nil && b.Holds(source) {
				newest, found = b.ID, b.Source(source)
			}
		}
	}
	if found == nil || !found.HasLostRows() {
		return nil
	}
	return found
}

// reportRowCheck records a fault for each database that lacks restored rows, and notes those that were not counted.
func (t *awaitTask) reportRowCheck(ctx context.Context, c *rowCheck) error {
	id := RestoredSourceID(c.step)
	for _, e := range c.expected {
		now := c.now.ContentsLike(e.Restored)
		if now == nil {
			if c.err != nil || e.MayBeUndone() {
				t.Note(t.Step, "%s could not be compared with its backup: %s", e.Restored.Words(),
					diag.Hide(runerr.OneText(cmp.Or(c.err, ports.ErrNoServer))))
			}
			continue
		}
		lack := e.Lack(*now)
		if lack == "" {
			continue
		}
		b := t.runner.backupOrStubByID(c.step.DataRestore.Backup)
		fault := state.NewNotRestoredFault(lack+" Stop whatever has removed or replaced them, and then restore again: "+
			b.RestoreOf(b.WithPeers(id)...).String(), id)
		debt := state.Debt{Name: e.Restored.Name}
		if t.observedServiceOrEmpty(debt.Name).Name == "" {
			debt.Node = c.step.Node
		}
		t.recordDifferenceFromBackup(ctx, debt.WithFaults(fault))
		if err := t.JournalDeferredFailure(fault.Text); err != nil {
			return err
		}
	}
	return nil
}
