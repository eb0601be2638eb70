package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// memberReplicationStatus is a member of a replicated store, with the replication status that it reported after a restore.
type memberReplicationStatus struct {
	state.Membership // Membership is the member's role at the time of the backup.
	node             string
	sourceIDs        []string // sourceIDs are the IDs of the member's data on its node.
	isRestored       bool     // isRestored is set if the plan restores this member.
	current          database.Standing
	err              error
	reseedErr        error // reseedErr is the error from reseeding the member from its primary, or nil.
}

// isUnverifiable reports whether the member's status can't be verified: the query failed, and either it failed at the
// backup too or requeen has no client for this kind of store.
func (m memberReplicationStatus) isUnverifiable() bool {
	isNeverAnswered := m.Role == "" && m.reseedErr == nil
	return m.err != nil && (isNeverAnswered || errors.Is(m.err, ports.ErrNotAskable))
}

// isSecondaryWithoutReplication reports whether a former secondary is no longer configured to replicate from another member.
func (m memberReplicationStatus) isSecondaryWithoutReplication() bool {
	return m.Role == database.Secondary && m.current.IsAlone
}

// replicationSetupTimeout is how long a starting secondary may take to set up its replication.
const replicationSetupTimeout = time.Minute

// isWaitingFutile reports whether further waiting can't improve the member's status.
func (m memberReplicationStatus) isWaitingFutile(waited time.Duration) bool {
	hasNoServer := m.err != nil && errors.Is(m.reseedErr, ports.ErrNoServer)
	staysDetached := m.isSecondaryWithoutReplication() && waited > replicationSetupTimeout
	return m.current.IsFinal || hasNoServer || staysDetached
}

// verifyReplicatedStores waits until the members of each restored replicated store have rejoined it and serve, and
// journals a complaint for those that do not. It skips a store with a service that does not run, which has a complaint
// already.
func (t *awaitTask) verifyReplicatedStores(ctx context.Context, findings []health.Finding) error {
	for _, s := range t.Plan.Stores {
		own := lists.Filter(findings, func(f health.Finding) bool {
			return slices.Contains(document.MemberServices(s.Returning), f.Name)
		})
		if len(own) == 0 || len(health.FindingsThatFailApply(own)) > 0 {
			continue
		}
		if err := t.verifyReplicatedStore(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

func (t *awaitTask) verifyReplicatedStore(ctx context.Context, s document.StoreReturn) error {
	unfilled, err := t.reseedSecondaries(ctx, s)
	if err != nil {
		return err
	}
	deadline := t.Deadline
	if least := t.Clock.Now().Add(replicationSetupTimeout); len(unfilled) > 0 && least.After(deadline) {
		deadline = least // Reseeding may have used up the step's time.
	}
	var members []memberReplicationStatus
	var faults []state.Debt
	began := t.Clock.Now()
	isFinal := func(m memberReplicationStatus) bool { return m.isWaitingFutile(t.Clock.Now().Sub(began)) }
	err = health.PollUntilSteady(ctx, t.Clock, deadline, time.Second, func() (bool, error) {
		if members = t.queryMemberReplicationStatus(ctx, s, unfilled); t.IsStopRequested() {
			return false, runerr.ErrInterrupted
		}
		if faults = t.pendingChecksForFailedMembers(s, members); len(faults) > 0 && !slices.ContainsFunc(members, isFinal) {
			t.Emit(ports.Event{Type: ports.StepProgress, Text: "waiting for the members of " + s.Store})
			return false, errors.Join(t.Locks.MayAct(), t.ObserveSwarm(ctx))
		}
		return true, ctx.Err()
	})
	if err != nil {
		return err
	}
	if unchecked := lists.Filter(members, memberReplicationStatus.isUnverifiable); len(unchecked) > 0 {
		t.Note(t.Step, "the members of %s could not be checked: %s", s.Store,
			diag.Hide(runerr.OneText(unchecked[0].err)))
	} else if serving := lists.Count(members, func(m memberReplicationStatus) bool {
		return !m.current.IsAlone
	}); len(faults) == 0 && serving > 0 {
		t.Note(t.Step, "%s of %s %s", words.Count(serving, "member", "members"), s.Store,
			words.Plural(serving, "is working", "are working"))
	}
	for _, d := range append(faults, t.checksForMembersLosingWrites(s, members)...) {
		t.recordDifferenceFromBackup(ctx, d)
		if err := t.Record(journal.Record{Type: journal.Complain, Text: diag.Hide(d.Fault), Member: d.Name}); err != nil {
			return err
		}
	}
	return nil
}

// reseedSecondaries reseeds the just-restored secondaries from their primary, if the kind of store supports that, and
// returns the result for each. A secondary that was not restored, or whose backup is newer than another member's, may
// have the newest data and is left unchanged.
func (t *awaitTask) reseedSecondaries(ctx context.Context, s document.StoreReturn) (map[replicaMemberKey]error, error) {
	reloads := s.ReloadsReplicas && t.Request.Drill == nil
	if !database.RestoreRebuildsSecondaries(s.Kind) && !reloads {
		return nil, nil
	}
	stepOf := func(m document.StoreMember) document.Step {
		// an earlier run has restored the member, or it stays empty
		none := document.Step{DataRestore: &document.DataRestore{Backup: s.Backup}}
		return lists.Find(slices.Concat(t.Plan.Steps, t.Plan.StepsDoneEarlier(), []document.Step{none}), func(step document.Step) bool {
			return step.Kind == "" || step.Kind == document.RestoreVolume && RestoredSourceID(step) == m.Source
		})
	}
	unfilled := map[replicaMemberKey]error{}
	for _, m := range s.Returning {
		step := stepOf(m)
		hasNewerCopy := slices.ContainsFunc(s.Returning, func(o document.StoreMember) bool {
			return stepOf(o).DataRestore.Backup < step.DataRestore.Backup && o.Member.Role != database.Secondary
		})
		isJustRestored := t.runner.hasRestoredData(step) && !t.Journal.Outcomes[step.ID].Skipped
		if reloads && !isJustRestored { // A reload can be repeated, so it also follows a step of an earlier run.
			isJustRestored = step.ID == 0 && step.Kind == document.RestoreVolume
		}
		isAwaited := slices.ContainsFunc(t.pendingChecks, func(d state.Debt) bool { return d.Name == m.Member.Service })
		key := replicaMemberKey{m.Member.Service, m.Node}
		if !isJustRestored || !isAwaited || hasNewerCopy || reloads && m.Member.Role != database.Secondary {
			continue
		}
		if err := t.Locks.MayAct(); err != nil {
			return nil, err
		}
		if reloads {
			primary := lists.Find(s.Members(), func(o document.StoreMember) bool { return o.Member.Role == database.Primary })
			t.Emit(ports.Event{Type: ports.StepProgress, Text: "loading " + m.Member.Service + " from " + primary.Member.Service})
			unfilled[key] = t.runner.Recoverer.ReloadReplica(ctx,
				ports.MemberAt{Node: m.Node, Member: m.Member}, ports.MemberAt{Node: primary.Node, Member: primary.Member})
			continue
		}
		t.Emit(ports.Event{Type: ports.StepProgress, Text: "reseeding the standbys of " + s.Store + " from their primary"})
		unfilled[key] = t.runner.Recoverer.RefillStandby(ctx, t.runner.task(step).restoreRequest(), m.Member.Service)
	}
	return unfilled, nil
}

// replicaMemberKey identifies a member of a replicated store by its service and node.
type replicaMemberKey struct{ service, node string }

// queryMemberReplicationStatus queries the replication status of each task of a store's services, and of its standalone
// containers.
func (t *awaitTask) queryMemberReplicationStatus(
	ctx context.Context,
	s document.StoreReturn,
	unfilled map[replicaMemberKey]error,
) (list []memberReplicationStatus) {
	all := s.Members()
	for _, service := range document.MemberServices(all) {
		own := lists.Filter(all, func(m document.StoreMember) bool { return m.Member.Service == service })
		a := t.observedServiceOrEmpty(service)
		for _, h := range t.LatestObservation.Hosts {
			at := slices.IndexFunc(own, func(m document.StoreMember) bool { return m.Node == h.Name })
			runsThere := slices.ContainsFunc(a.Tasks, func(task state.PlannedTask) bool {
				return task.Running && h.IsNode(task.NodeID)
			})
			isContainer := a.Name == "" && t.wasStandaloneContainer(s, own[0])
			isBetweenTasks := a.IsToRun() && !a.Ran()
			isExpectedThere := at >= 0 && (isContainer || isBetweenTasks)
			if !runsThere && !isExpectedThere {
				continue
			}
			list = append(list, memberReplicationStatus{
				Membership: own[max(at, 0)].Member,
				node:       h.Name,
				reseedErr:  unfilled[replicaMemberKey{service, h.Name}],
				sourceIDs:  sourcesOn(own, h.Name),
				isRestored: len(sourcesOn(s.Returning, h.Name)) > 0 &&
					slices.Contains(document.MemberServices(s.Returning), service),
			})
		}
	}
	parallel.EachIndex(len(list), parallel.Unlimited, func(i int) {
		list[i].current, list[i].err = t.runner.Recoverer.AskMember(ctx, list[i].node, list[i].Membership)
	})
	hasOldPrimary := slices.ContainsFunc(list, func(m memberReplicationStatus) bool {
		return m.isRestored && m.current.Role == database.Primary
	})
	for i, m := range list {
		isLivingSecondary := !m.isRestored && m.current.Role == database.Secondary
		if hasOldPrimary && isLivingSecondary && database.SecondariesMayDivergeSilently(s.Kind) {
			list[i].current.Fault, list[i].current.IsFinal = "it may have rows that its restored primary lacks", true
		}
	}
	return list
}

// wasStandaloneContainer reports whether a store's member ran as a standalone container when its backup was made.
func (t *awaitTask) wasStandaloneContainer(s document.StoreReturn, m document.StoreMember) bool {
	return slices.ContainsFunc(t.runner.backupOrStubByID(s.Backup).Containers, func(c state.BackupContainer) bool {
		return c.Name == m.Member.Service
	})
}

// observedServiceOrEmpty returns the named service as last observed, or an empty value if it is unknown.
func (t *awaitTask) observedServiceOrEmpty(name string) *state.Application {
	if t.LatestObservation.Swarm == nil || t.LatestObservation.Swarm.Application(name) == nil {
		return &state.Application{}
	}
	return t.LatestObservation.Swarm.Application(name)
}

// pendingChecksForFailedMembers returns a pending check, with the cause and remedy, for each member that has not
// rejoined its replicated store or does not serve.
func (t *awaitTask) pendingChecksForFailedMembers(
	s document.StoreReturn, members []memberReplicationStatus,
) (faults []state.Debt) {
	hadSecondary := slices.ContainsFunc(members, func(m memberReplicationStatus) bool { return m.Role == database.Secondary })
	expectsSecondary := slices.ContainsFunc(members, func(m memberReplicationStatus) bool {
		return m.Role != database.Primary && !m.isSecondaryWithoutReplication() && !m.isUnverifiable()
	})
	lacksPrimary := slices.ContainsFunc(members, func(m memberReplicationStatus) bool { return m.Role == database.Primary }) &&
		!slices.ContainsFunc(members, func(m memberReplicationStatus) bool { return m.current.Role != database.Secondary })
	primaries := lists.Count(members, func(m memberReplicationStatus) bool {
		return m.current.Role == database.Primary && !m.current.IsAlone
	})
	hasFurtherPrimary := hadSecondary && primaries > max(lists.Count(members, func(m memberReplicationStatus) bool {
		return m.Role == database.Primary
	}), 1)
	for _, m := range members {
		isOfOtherGroup := func(o memberReplicationStatus) bool {
			if m.Group == "" || o.Group != m.Group {
				return false
			}
			return o.current.Group != "" && m.current.Group != "" && o.current.Group != m.current.Group
		}
		// The primary is checked too, because a secondary may still consider an old connection alive.
		wasPrimaryWithPeers := expectsSecondary && m.Role == database.Primary && !m.IsAlone
		hadPeers := m.Group != "" || wasPrimaryWithPeers
		why := m.current.Fault
		switch {
		case m.isUnverifiable():
			continue
		case m.reseedErr != nil && (m.err != nil || why != "" || m.isSecondaryWithoutReplication()):
			why = "it can't be filled from its primary (" + runerr.OneText(m.reseedErr) + ")"
		case m.err != nil:
			why = "it does not answer (" + runerr.OneText(m.err) + ")"
		case why != "":
		case m.isSecondaryWithoutReplication():
			why = "it has no replication settings"
		case m.current.IsAlone && hadPeers:
			why = "it runs without its peers"
		case m.current.IsAlone:
			continue
		case hasFurtherPrimary && m.current.Role == database.Primary:
			why = "it is one of several primaries"
		case m.isRestored && lacksPrimary:
			why = "no member is the primary"
		case m.isRestored && slices.ContainsFunc(members, isOfOtherGroup):
			why = "it is in another cluster than other members"
		default:
			continue
		}
		text := fmt.Sprintf("Member %s on %s does not serve in %s, with %s: %s. %s",
			m.Service, m.node, s.Store, cmp.Or(words.List(m.sourceIDs), "no data of its own"), words.Clause(why),
			t.memberRejoinInstructions(s, m))
		d := state.Debt{Name: m.Service}.WithFaults(state.Fault{
			Kind:    state.FaultMember,
			Sources: m.sourceIDs,
			Node:    m.node,
			Text:    text,
		})
		if t.observedServiceOrEmpty(m.Service).Name == "" {
			d.Node = m.node
		}
		faults = append(faults, d)
	}
	return faults
}

// memberRejoinInstructions returns the instructions for bringing a member back into its replicated store.
func (t *awaitTask) memberRejoinInstructions(s document.StoreReturn, m memberReplicationStatus) string {
	switch {
	case database.ReplacementMemberStartsEmpty(s.Kind):
		return "Stop it, and rename its data directory to keep the files. " +
			"Then remove it from the store, and add it again empty, as the store's manual says"
	case database.SecondariesMayDivergeSilently(s.Kind) && m.current.Role == database.Peer:
		return "Make it join its cluster again. " +
			"If no member serves, bootstrap the one with the newest data first, as the store's manual says"
	case t.isRepairedByRestore(s, m):
		return "To set its data aside, and fill it from the primary: " +
			t.runner.backupOrStubByID(s.Backup).RestoreOf(m.sourceIDs...).String()
	case database.SecondariesMayDivergeSilently(s.Kind) && m.Role == database.Secondary:
		return database.ReplicaReloadInstructions(s.Kind)
	}
	return "To see why: docker service logs " + m.Service
}

// isRepairedByRestore reports whether a restore of only this member would fill it from its primary, and has not just
// failed to.
func (t *awaitTask) isRepairedByRestore(s document.StoreReturn, m memberReplicationStatus) bool {
	if m.current.Fault == "" || len(m.sourceIDs) == 0 {
		return false
	}
	held := t.runner.manifestEntryForSource(s.Backup, m.sourceIDs[0])
	return database.RestoreRebuildsSecondaries(s.Kind) || !m.isRestored && held.LacksReplicationSettings()
}

func sourcesOn(members []document.StoreMember, node string) []string {
	return lists.Map(lists.Filter(members, func(m document.StoreMember) bool { return m.Node == node }),
		func(m document.StoreMember) string { return m.Source })
}

// checksForMembersLosingWrites returns a fault for each member that was not restored, and whose replication position is
// now behind its position in the backup taken before the restore.
func (t *awaitTask) checksForMembersLosingWrites(
	s document.StoreReturn, members []memberReplicationStatus,
) (faults []state.Debt) {
	for _, living := range s.Living {
		now := lists.Find(members, func(m memberReplicationStatus) bool {
			return m.Service == living.Member.Service && m.node == living.Node
		})
		b, saved := t.preRestoreBackup(living)
		hasAnswered := now.err == nil && now.current.Role != ""
		if b == nil || !hasAnswered || now.current.Position >= saved.Member.Position {
			continue
		}
		text := fmt.Sprintf("Member %s on %s has lost writes to an older member of %s. Backup %s has them. "+
			"Stop the older member, and then: %s",
			now.Service, now.node, s.Store, b.ID, cmdline.PlanRestore(b.ID, saved.ID()))
		fault := state.Fault{Kind: state.FaultLostWrites, Sources: []string{saved.ID()}, Node: now.node, Text: text}
		faults = append(faults, state.Debt{Name: now.Service}.WithFaults(fault))
	}
	return faults
}

// preRestoreBackup returns the backup that was pinned before the restore began, and the member's data in that backup.
// Both are nil if there is no such backup.
func (t *awaitTask) preRestoreBackup(m document.StoreMember) (*state.Backup, *state.BackupData) {
	for _, r := range t.LatestObservation.Repositories {
		for i := range r.Backups {
			b := &r.Backups[i]
			d := m.CopyIn(b)
			if d == nil || d.Member == nil {
				continue
			}
			if b.Pinned != nil && !b.Pinned.At.Before(t.Plan.PlannedAt.Truncate(time.Second)) {
				return b, d
			}
		}
	}
	return nil, nil
}
