package progress

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/plan"
)

// IsDone reports whether the journal has a step's outcome.
func (t *Tracker) IsDone(s plan.Step) bool { return t.journal.Done(s.ID) }

// Remains reports whether a step is still to be done: it has no outcome, and its goal is not met.
func (t *Tracker) Remains(s plan.Step) bool { return !t.IsDone(s) && !t.ByStep[s.ID].Met }

// Next is the first step that is still to be done.
func (t *Tracker) Next() (s plan.Step, left bool) {
	for _, s = range t.plan.Steps {
		if t.Remains(s) {
			return s, true
		}
	}
	return s, false
}

// KindOf is the kind of a step by its ID, "" where the plan has none of it.
func (t *Tracker) KindOf(step int) plan.Kind {
	return lists.Find(t.plan.Steps, func(s plan.Step) bool { return s.ID == step }).Kind
}

// BackupOf is the backup that a step is for, nil where something else may rest on the step.
func (t *Tracker) BackupOf(s plan.Step) *Sequence {
	q := t.ByStep[s.ID]
	if q.OnData {
		q = q.Of
	}
	if q == nil || s.Backup == "" || !slices.Contains(t.Backups, q) || !q.Own && s.Kind != plan.Verify && s.Kind != plan.CleanUp {
		return nil
	}
	return q
}

// BackupLeft tells whether a backup of the plan's own is still to be made.
func (t *Tracker) BackupLeft() bool {
	return slices.ContainsFunc(t.Backups, func(q *Sequence) bool { return q.Own && !q.Met })
}

// Restores tells whether a swarm or data are still to be brought back. One that only has to prove
// itself by a command is back, and needs a backup.
func (t *Tracker) Restores() bool {
	return slices.ContainsFunc(t.plan.Steps, func(s plan.Step) bool {
		return t.Remains(s) && !s.Kind.Judges() && (s.Purpose() == plan.ForRecovery || s.Purpose() == plan.ForData)
	})
}

// Shapes tells whether a step that changes the cluster's shape is still to be done.
func (t *Tracker) Shapes() bool {
	return slices.ContainsFunc(t.plan.Steps, func(s plan.Step) bool { return s.Shapes() && !t.IsDone(s) })
}

// Shaped tells whether the plan has such steps at all.
func (t *Tracker) Shaped() bool { return slices.ContainsFunc(t.plan.Steps, plan.Step.Shapes) }

// OnlyBacksUp tells whether the run is about backups alone by now: what else was begun has to be gone
// on with, or given up.
func (t *Tracker) OnlyBacksUp() bool { return !t.Restores() && !t.Shapes() }

// OnlyOnRepositories tells that nothing is left but steps on repositories: the next plan finds
// by itself what is to be copied and removed there, and no later backup is to wait for a
// repository that is away.
func (t *Tracker) OnlyOnRepositories() bool {
	left := slices.DeleteFunc(slices.Clone(t.plan.Steps), func(s plan.Step) bool { return !t.Remains(s) })
	return len(left) > 0 && !slices.ContainsFunc(left, func(s plan.Step) bool { return !s.OnRepository() })
}

// MakesRoom tells whether all that is left to do in a repository is to remove backups.
func (t *Tracker) MakesRoom(name string) bool {
	return !slices.ContainsFunc(t.plan.Steps, func(s plan.Step) bool {
		return s.Repository == name && s.Kind != plan.PruneBackups && !t.journal.Done(s.ID)
	})
}

// StoresNothing tells whether all that is left to do in a repository is to read backups, or to
// remove them: that needs no room there.
func (t *Tracker) StoresNothing(name string) bool {
	return !slices.ContainsFunc(t.plan.Steps, func(s plan.Step) bool {
		return s.Repository == name && s.Writes() && s.Kind != plan.PruneBackups && !t.journal.Done(s.ID)
	})
}

// ReadsOnly tells whether all that is left to do in a repository is to read backups.
func (t *Tracker) ReadsOnly(name string) bool {
	return !slices.ContainsFunc(t.plan.Steps, func(s plan.Step) bool {
		return s.Repository == name && s.Writes() && !t.journal.Done(s.ID)
	})
}

// OldCopy tells whether a step is for what a backup left that was cut before a recovery.
func (t *Tracker) OldCopy(s plan.Step) bool {
	return t.plan.Recovery != nil && s.Run != "" && (s.Kind == plan.Verify || s.Kind == plan.CleanUp)
}

// SkipsData tells of a step on data that its backup was made by somebody else meanwhile;
// what was brought to rest is brought back all the same.
func (t *Tracker) SkipsData(q *Sequence, s plan.Step) bool {
	return q.Of != nil && q.Of.Met && (s.Kind != plan.Resume || !t.Begun(q))
}

// CommandsLeft names the commands that come after data and that may not have run. Only the
// journal knows of them: once it is closed nobody runs them.
func (t *Tracker) CommandsLeft() (texts []string) {
	for _, s := range t.plan.Steps {
		if q := t.ByStep[s.ID]; s.Kind != plan.Resume || !q.OnData || !t.Begun(q) || t.journal.Done(s.ID) {
			continue
		}
		for _, c := range s.Data.Commands {
			where := "on " + c.Node
			if c.Service != "" {
				where = "in a container of " + c.Service + " on " + c.Node
			}
			texts = append(texts, fmt.Sprintf("the command %q, which comes after %s, may not have run: run it by hand %s", strings.Join(c.Args, " "), c.Source, where))
		}
	}
	return texts
}
