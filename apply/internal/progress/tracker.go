package progress

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/plan/document"
)

// Tracker answers how far the run of a plan has come.
type Tracker struct {
	*Sequences
	plan    *document.Plan
	journal *journal.File
}

// Track follows a plan by its journal.
func Track(p *document.Plan, of *Sequences, by *journal.File) *Tracker { return &Tracker{of, p, by} }

// Begun tells whether a step of the sequence was intended.
func (t *Tracker) Begun(q *Sequence) bool {
	return slices.ContainsFunc(q.Steps, func(s document.Step) bool { return t.journal.Intended(s.ID) })
}

// Open tells whether a sequence was begun and is not at its end.
func (t *Tracker) Open(q *Sequence) bool {
	return t.Begun(q) && !t.journal.Done(q.Last().ID)
}

// AnyOpen tells whether something is begun that nobody else ends: a backup, what a recovery holds, and
// services that wait for their data.
func (t *Tracker) AnyOpen() bool {
	_, replaces := t.Replacing()
	waits := false
	for _, s := range t.plan.Steps {
		if s.OfRecovery() && t.journal.EverActed && !t.journal.Done(s.ID) {
			return true // what it holds is let go by going on, or by giving it up
		}
		if s.RestoresData() && !replaces {
			waits = waits || t.journal.Intended(s.ID)
			if waits && !t.journal.Done(s.ID) {
				return true // its services run again once it is given up
			}
		}
	}
	return slices.ContainsFunc(t.Backups, t.Open)
}

// MayBeDown tells whether a manager that this plan stops, or services that it brings to
// rest, may not be back.
func (t *Tracker) MayBeDown() bool {
	return slices.ContainsFunc(t.plan.Steps, func(s document.Step) bool {
		q := t.ByStep[s.ID]
		return (q.Own || q.OnData) && t.Open(q)
	})
}

// HasStopped tells whether a step of the recovery has stopped a manager.
func (t *Tracker) HasStopped(s document.Step) bool {
	return s.Kind.HoldsEngine() && t.journal.Done(s.ID)
}

// HasBegunToStopEngines reports whether a recovery may have stopped a manager. Its swarm can't be backed up any more.
func (t *Tracker) HasBegunToStopEngines() bool {
	return slices.ContainsFunc(t.plan.Steps, func(s document.Step) bool { return s.Kind.HoldsEngine() && t.journal.Intended(s.ID) })
}

// Replacing is the first step that was begun and replaces or destroys something.
func (t *Tracker) Replacing() (document.Step, bool) {
	for _, s := range t.plan.Steps {
		if s.Replaces() && t.journal.Effective(s.ID) {
			return s, true
		}
	}
	return document.Step{}, false
}

// LetsRun tells whether a step has withheld services for a restore that is the run's own.
func (t *Tracker) LetsRun(s document.Step) bool {
	return s.RestoresData() && s.Kind == document.Quiesce && t.journal.Intended(s.ID) && t.plan.Opened(s.DataRestore.ID)
}

// AllDone tells that the journal has every step's outcome.
func (t *Tracker) AllDone() bool {
	return !slices.ContainsFunc(t.plan.Steps, func(s document.Step) bool { return !t.IsDone(s) })
}

// MadeFor is the backup that a sequence of this plan has stored where a step copies
// from, "" where somebody else has made it.
func (t *Tracker) MadeFor(s document.Step) string {
	for _, q := range t.Backups {
		if first := q.First(); q.Own && !q.Met && first.Backup == s.Backup && first.Repository == s.Copy.From {
			return q.ID
		}
	}
	return ""
}

// DataOf gives what a backup holds beside the swarm, in the order of the plan's steps.
func (t *Tracker) DataOf(q *Sequence) []ports.StoredData {
	var list []ports.StoredData
	for _, d := range q.Data {
		for _, s := range d.Steps {
			if s.Kind != document.ArchiveData {
				continue
			}
			for _, source := range s.Data.Sources {
				if stored, ok := t.journal.Data[s.ID][source.ID()]; ok {
					list = append(list, stored)
				}
			}
		}
	}
	return slices.Clip(list)
}

// LeftBehind tells whether the run goes on without the step's host already.
func (t *Tracker) LeftBehind(s document.Step) bool {
	return t.plan.LetsBack(s) && slices.Contains(t.Behind(), s.Node)
}

// Behind are the hosts without which the run goes on.
func (t *Tracker) Behind() (names []string) {
	for _, s := range t.plan.Steps {
		if t.plan.LetsBack(s) && len(t.journal.Complaints[s.ID]) > 0 && !slices.Contains(names, s.Node) {
			names = append(names, s.Node)
		}
	}
	return names
}

// WhyBehind is why the run goes on without a host.
func (t *Tracker) WhyBehind(name string) string {
	for _, s := range t.plan.Steps {
		if list := t.journal.Complaints[s.ID]; s.Node == name && t.plan.LetsBack(s) && len(list) > 0 {
			return list[0].Text
		}
	}
	return ""
}

// RecallIDs gives the plan's own backups the IDs that an earlier try gave them.
func (t *Tracker) RecallIDs() {
	for _, q := range t.Backups {
		if in, ok := t.journal.Intents[q.First().ID]; ok && q.Own {
			q.ID = in.Run
			if in.Facts != nil {
				q.Facts = *in.Facts
			}
		}
		t.recallID(q)
	}
}

// recallID takes the ID of a backup of which no more than data was read before a cut.
func (t *Tracker) recallID(q *Sequence) {
	for _, d := range q.Data {
		for _, s := range d.Steps {
			if in, ok := t.journal.Intents[s.ID]; ok && q.ID == "" {
				q.ID = in.Run
			}
		}
	}
	q.ShareID()
}

// IsDone reports whether the journal has a step's outcome.
func (t *Tracker) IsDone(s document.Step) bool { return t.journal.Done(s.ID) }

// Remains reports whether a step is still to be done: it has no outcome, and its goal is not met.
func (t *Tracker) Remains(s document.Step) bool { return !t.IsDone(s) && !t.ByStep[s.ID].Met }

// Next is the first step that is still to be done.
func (t *Tracker) Next() (s document.Step, left bool) {
	for _, s = range t.plan.Steps {
		if t.Remains(s) {
			return s, true
		}
	}
	return s, false
}

// KindOf is the kind of a step by its ID, "" where the plan has none of it.
func (t *Tracker) KindOf(step int) document.Kind {
	return lists.Find(t.plan.Steps, func(s document.Step) bool { return s.ID == step }).Kind
}

// BackupOf is the backup that a step is for, nil where something else may rest on the step.
func (t *Tracker) BackupOf(s document.Step) *Sequence {
	q := t.ByStep[s.ID]
	if q.OnData {
		q = q.Of
	}
	if q == nil || s.Backup == "" || !slices.Contains(t.Backups, q) || !q.Own && s.Kind != document.Verify && s.Kind != document.CleanUp {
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
	return slices.ContainsFunc(t.plan.Steps, func(s document.Step) bool {
		return t.Remains(s) && !s.Kind.Judges() && (s.Purpose() == document.ForRecovery || s.Purpose() == document.ForData)
	})
}

// Shapes tells whether a step that changes the cluster's shape is still to be done.
func (t *Tracker) Shapes() bool {
	return slices.ContainsFunc(t.plan.Steps, func(s document.Step) bool { return s.Shapes() && !t.IsDone(s) })
}

// Shaped tells whether the plan has such steps at all.
func (t *Tracker) Shaped() bool { return slices.ContainsFunc(t.plan.Steps, document.Step.Shapes) }

// OnlyBacksUp tells whether the run is about backups alone by now: what else was begun has to be gone
// on with, or given up.
func (t *Tracker) OnlyBacksUp() bool { return !t.Restores() && !t.Shapes() }

// OnlyOnRepositories tells that nothing is left but steps on repositories: the next plan finds
// by itself what is to be copied and removed there, and no later backup is to wait for a
// repository that is away.
func (t *Tracker) OnlyOnRepositories() bool {
	left := slices.DeleteFunc(slices.Clone(t.plan.Steps), func(s document.Step) bool { return !t.Remains(s) })
	return len(left) > 0 && !slices.ContainsFunc(left, func(s document.Step) bool { return !s.OnRepository() })
}

// MakesRoom tells whether all that is left to do in a repository is to remove backups.
func (t *Tracker) MakesRoom(name string) bool {
	return !slices.ContainsFunc(t.plan.Steps, func(s document.Step) bool {
		return s.Repository == name && !isPrune(s) && !t.journal.Done(s.ID)
	})
}

// StoresNothing tells whether all that is left to do in a repository is to read backups, or to
// remove them: that needs no room there.
func (t *Tracker) StoresNothing(name string) bool {
	return !slices.ContainsFunc(t.plan.Steps, func(s document.Step) bool {
		addsToRepository := s.Repository == name && writesToRepository(s) && !isPrune(s)
		return addsToRepository && !t.journal.Done(s.ID)
	})
}

// ReadsOnly tells whether all that is left to do in a repository is to read backups.
func (t *Tracker) ReadsOnly(name string) bool {
	return !slices.ContainsFunc(t.plan.Steps, func(s document.Step) bool {
		return s.Repository == name && writesToRepository(s) && !t.journal.Done(s.ID)
	})
}

// writesToRepository reports whether a step changes its repository. A clean-up only removes files from a host.
func writesToRepository(s document.Step) bool { return s.Writes() && s.Kind != document.CleanUp }

// OldCopy tells whether a step is for what a backup left that was cut before a recovery.
func (t *Tracker) OldCopy(s document.Step) bool {
	return t.plan.Recovery != nil && s.Run != "" && (s.Kind == document.Verify || s.Kind == document.CleanUp)
}

// SkipsData tells of a step on data that its backup was made by somebody else meanwhile;
// what was brought to rest is brought back all the same.
func (t *Tracker) SkipsData(q *Sequence, s document.Step) bool {
	return q.Of != nil && q.Of.Met && (s.Kind != document.Resume || !t.Begun(q))
}

// CommandsLeft names the commands that come after data and that may not have run. Only the
// journal knows of them: once it is closed nobody runs them.
func (t *Tracker) CommandsLeft() (texts []string) {
	for _, s := range t.plan.Steps {
		if q := t.ByStep[s.ID]; s.Kind != document.Resume || !q.OnData || !t.Begun(q) || t.journal.Done(s.ID) {
			continue
		}
		for _, c := range s.Data.Commands {
			where := "on " + c.Node
			if c.Service != "" {
				where = "in a container of " + c.Service + " on " + c.Node
			}
			texts = append(texts, fmt.Sprintf("the command %q, which follows the backup of %s, may not have run. "+
				"Run it by hand %s", strings.Join(c.Args, " "), c.Source, where))
		}
	}
	return texts
}

func isPrune(s document.Step) bool {
	return s.Kind == document.PruneBackups || s.Kind == document.PruneWAL
}
