package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/database"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/health"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/parallel"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
)

// askedMember is a member that runs, with its answer.
type askedMember struct {
	state.Membership // as at the backup
	node             string
	standing         database.Standing
	err              error
}

// isUnchecked reports whether the member has given no answer, and gave none at the backup either.
func (m askedMember) isUnchecked() bool {
	return m.err != nil && (m.Role == "" || errors.Is(m.err, ports.ErrNotAskable))
}

// judgeStores waits until each member of the stores that the run has restored belongs and serves, or complains. It
// leaves out a store with a service that does not run, which has a complaint already.
func (t *awaitTask) judgeStores(ctx context.Context, findings []health.Finding) error {
	asker, canAsk := t.room.Recoverer.(ports.MemberAsker)
	for _, s := range t.Plan.Stores {
		own := lists.Filter(findings, func(f health.Finding) bool { return slices.Contains(document.MemberServices(s.Returning), f.Name) })
		if !canAsk || len(own) == 0 || len(health.Failing(own)) > 0 {
			continue
		}
		var members []askedMember
		var faults []state.Debt
		err := health.Poll(ctx, t.Clock, t.Deadline, time.Second, func() (bool, error) {
			if members = t.askMembers(ctx, asker, s); t.StopAsked() {
				return false, runerr.ErrInterrupted
			}
			if faults = storeFaults(s, members); len(faults) > 0 {
				t.Emit(ports.Event{Type: ports.StepProgress, Text: "waiting for the members of " + s.Store})
				return false, errors.Join(t.Locks.MayAct(), t.ObserveSwarm(ctx))
			}
			return true, nil
		})
		if err != nil {
			return err
		}
		if unchecked := lists.Filter(members, askedMember.isUnchecked); len(unchecked) > 0 {
			t.Note(t.Step, "it is not checked whether the members of %s serve: %s", s.Store, diag.Hide(runerr.OneText(unchecked[0].err)))
		} else if len(faults) == 0 {
			t.Note(t.Step, "%s of %s %s", words.Count(len(members), "member", "members"), s.Store, words.Plural(len(members), "serves", "serve"))
		}
		for _, d := range append(faults, t.lostWrites(s, members)...) {
			d.IsFaultOfData = true
			t.oweFault(ctx, d)
			if err := t.Complain(diag.Hide(d.Fault)); err != nil {
				return err
			}
		}
	}
	return nil
}

// askMembers asks each running task of a store's services.
func (t *awaitTask) askMembers(ctx context.Context, asker ports.MemberAsker, s document.StoreReturn) (list []askedMember) {
	all := slices.Concat(s.Returning, s.Living)
	for _, service := range document.MemberServices(all) {
		own := lists.Filter(all, func(m document.StoreMember) bool { return m.Member.Service == service })
		a := t.application(service)
		for _, h := range t.Seen.Hosts {
			at := slices.IndexFunc(own, func(m document.StoreMember) bool { return m.Node == h.Name })
			runsThere := slices.ContainsFunc(a.Tasks, func(task state.PlannedTask) bool { return task.Running && h.IsNode(task.NodeID) })
			if runsThere || at >= 0 && a.IsToRun() && !a.Ran() {
				list = append(list, askedMember{Membership: own[max(at, 0)].Member, node: h.Name})
			}
		}
	}
	parallel.Indexes(len(list), parallel.All, func(i int) { list[i].standing, list[i].err = asker.AskMember(ctx, list[i].node, list[i].Membership) })
	return list
}

// application returns a service as it was last observed, or an empty one.
func (t *awaitTask) application(name string) *state.Application {
	if t.Seen.Swarm == nil || t.Seen.Swarm.Application(name) == nil {
		return &state.Application{}
	}
	return t.Seen.Swarm.Application(name)
}

// storeFaults returns why members do not belong to their store, or do not serve.
func storeFaults(s document.StoreReturn, members []askedMember) (faults []state.Debt) {
	hadSecondary := slices.ContainsFunc(members, func(m askedMember) bool { return m.Role == database.Secondary })
	primaries := lists.Count(members, func(m askedMember) bool { return m.err == nil && m.standing.Role == database.Primary })
	hasFurtherPrimary := hadSecondary && primaries > max(lists.Count(members, func(m askedMember) bool { return m.Role == database.Primary }), 1)
	for _, m := range members {
		isOfOtherGroup := func(o askedMember) bool {
			return m.Group != "" && o.Group == m.Group && o.standing.Group != "" && m.standing.Group != "" && o.standing.Group != m.standing.Group
		}
		why := m.standing.Fault
		switch {
		case m.isUnchecked():
			continue
		case m.err != nil:
			why = "it does not answer (" + runerr.OneText(m.err) + ")"
		case why != "":
		case m.standing.IsAlone && m.Group != "":
			why = "it runs without its peers"
		case hasFurtherPrimary && m.standing.Role == database.Primary:
			why = "it is one of several primaries"
		case slices.ContainsFunc(members, isOfOtherGroup):
			why = "it is in another cluster than other members"
		default:
			continue
		}
		remedy := "Remove it from the store, and add it again empty, as the store's manual says"
		if !database.JoinsEmpty(s.Kind) {
			remedy = "To see why: docker service logs " + m.Service
		}
		faults = append(faults, state.Debt{Name: m.Service, Fault: fmt.Sprintf("%s on %s does not serve as a member of %s, with %s: %s. %s",
			m.Service, m.node, s.Store, words.List(sourcesOf(s, m.Service)), why, remedy)})
	}
	return faults
}

func sourcesOf(s document.StoreReturn, service string) []string {
	own := lists.Filter(slices.Concat(s.Returning, s.Living), func(m document.StoreMember) bool { return m.Member.Service == service })
	return lists.Map(own, func(m document.StoreMember) string { return m.Source })
}

// lostWrites returns the faults of the living members that are behind their place in the backup which came first.
func (t *awaitTask) lostWrites(s document.StoreReturn, members []askedMember) (faults []state.Debt) {
	for _, living := range s.Living {
		now := lists.Find(members, func(m askedMember) bool { return m.Service == living.Member.Service && m.node == living.Node })
		b, saved := t.savedFirst(living)
		if b == nil || now.err != nil || now.standing.Role == "" || now.standing.Position >= saved.Member.Position {
			continue
		}
		faults = append(faults, state.Debt{Name: now.Service, Fault: fmt.Sprintf("%s on %s has lost writes to an older member of %s. Backup %s has them. Stop the older member, and then: requeen plan -restore=%[4]s -only=%s",
			now.Service, now.node, s.Store, b.ID, words.Argument(saved.ID()))})
	}
	return faults
}

// savedFirst returns the backup of a living member that was pinned before the first step, and the member's copy. Both are
// nil for none.
func (t *awaitTask) savedFirst(m document.StoreMember) (*state.Backup, *state.BackupData) {
	for _, r := range t.Seen.Repositories {
		for i := range r.Backups {
			b := &r.Backups[i]
			if d := m.CopyIn(b); d != nil && d.Member != nil && b.Pinned != nil && !b.Pinned.At.Before(t.Plan.PlannedAt.Truncate(time.Second)) {
				return b, d
			}
		}
	}
	return nil, nil
}
