package apply

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/restore"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// replica is a server that shares its database with a restored one.
type replica struct {
	state.Replica
	backup   *state.Backup
	restored *plan.Step // nil where the run has not restored its own source
	failure  error
}

// rejoinStandbys makes the PostgreSQL standbys of restored servers follow their primaries, or complains. The copies
// of a pair are of two moments, so a restored standby is filled from its primary. Any other may have the newest data,
// and is only checked.
func (t *task) rejoinStandbys(ctx context.Context, watches []*restore.Watch) error {
	keeper, can := t.Recoverer.(ports.StandbyKeeper)
	if !can {
		return nil
	}
	list := t.replicasOf(watches)
	for i, r := range list {
		if r.restored == nil {
			continue
		}
		if err := t.mayAct(); err != nil {
			return err
		}
		t.emit(Event{Type: StepProgress, Text: "filling the standbys of PostgreSQL from their primaries"})
		list[i].failure = keeper.RefillStandby(ctx, t.task(*r.restored).dataRestore(), r.Name)
	}
	for _, r := range list {
		if !errors.Is(r.failure, ports.ErrNoServer) { // one that could not be filled may follow by itself
			unfilled := r.failure
			r.failure = errors.Join(eachNode(t.engineNodes(), func(_ int, node string) error { return keeper.CheckStandby(ctx, node, r.Name) })...)
			if r.failure != nil {
				r.failure = cmp.Or(unfilled, r.failure)
			}
		}
		if r.failure == nil {
			continue
		}
		remedy := "To set its data aside, and fill it from the primary"
		if r.restored != nil {
			remedy = "Once that is fixed"
		}
		command := strings.Join(lists.Map(r.backup.RestoreArguments(r.Source), words.Argument), " ")
		text := "PostgreSQL of " + r.Name + " does not follow its primary: " + words.Clause(oneText(r.failure)) + ". " + remedy + ": requeen " + command
		if err := errors.Join(ctx.Err(), t.complain(text)); err != nil {
			return err
		}
	}
	return nil
}

// replicasOf returns the replicas of the restored servers among the watches, but for groups of which one does not run.
func (t *task) replicasOf(watches []*restore.Watch) (list []replica) {
	for _, s := range t.plan.Steps {
		if !t.hasRestored(s) {
			continue
		}
		held, b := t.heldSource(s.DataRestore.Backup, sourceOf(s)), t.listedBackup(s.DataRestore.Backup)
		group := b.Replicas(held)
		watched := lists.Filter(watches, func(w *restore.Watch) bool {
			return slices.ContainsFunc(group, func(r state.Replica) bool { return r.Name == w.Name })
		})
		if len(watched) == 0 || slices.ContainsFunc(watched, func(w *restore.Watch) bool { return !w.Runs }) {
			continue
		}
		for _, member := range group {
			at := slices.IndexFunc(list, func(r replica) bool { return r.Replica == member })
			if at < 0 {
				at, list = len(list), append(list, replica{Replica: member, backup: b})
			}
			isWatched := slices.ContainsFunc(watched, func(w *restore.Watch) bool { return w.Name == member.Name })
			isJustRestored := member.Source == held.ID() && !t.journal.Outcomes[s.ID].Skipped
			if isJustRestored && isWatched && !t.restoresOlder(group, s) {
				list[at].restored = &s
			}
		}
	}
	return list
}

// restoresOlder reports whether a server of a group comes from an older backup than a step's. The step's copy has newer rows then.
func (t *task) restoresOlder(group []state.Replica, step plan.Step) bool {
	return slices.ContainsFunc(t.plan.Steps, func(s plan.Step) bool {
		isOlder := s.Kind == plan.RestoreVolume && s.DataRestore.Backup < step.DataRestore.Backup
		return isOlder && slices.ContainsFunc(group, func(r state.Replica) bool { return r.Source == sourceOf(s) })
	})
}

// listedBackup returns a backup of any repository, or an empty one.
func (t *task) listedBackup(id string) *state.Backup {
	for _, r := range t.seen.Repositories {
		if b := lists.Pointer(r.Backups, func(b *state.Backup) bool { return b.ID == id }); b != nil {
			return b
		}
	}
	return &state.Backup{ID: id}
}
