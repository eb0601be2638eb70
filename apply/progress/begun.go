package progress

import (
	"slices"

	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/plan"
)

// Tracker answers how far the run of a plan has come.
type Tracker struct {
	*Sequences
	plan    *plan.Plan
	journal *journal.File
}

// Track follows a plan by its journal.
func Track(p *plan.Plan, of *Sequences, by *journal.File) *Tracker { return &Tracker{of, p, by} }

// Begun tells whether a step of the sequence was intended.
func (t *Tracker) Begun(q *Sequence) bool {
	return slices.ContainsFunc(q.Steps, func(s plan.Step) bool { return t.journal.Intended(s.ID) })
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
	return slices.ContainsFunc(t.plan.Steps, func(s plan.Step) bool {
		q := t.ByStep[s.ID]
		return (q.Own || q.OnData) && t.Open(q)
	})
}

// HasStopped tells whether a step of the recovery has stopped a manager.
func (t *Tracker) HasStopped(s plan.Step) bool {
	return s.Kind.HoldsEngine() && t.journal.Done(s.ID)
}

// Replacing is the first step that was begun and replaces or destroys something.
func (t *Tracker) Replacing() (plan.Step, bool) {
	for _, s := range t.plan.Steps {
		if s.Replaces() && t.journal.Effective(s.ID) {
			return s, true
		}
	}
	return plan.Step{}, false
}

// LetsRun tells whether a step has withheld services for a restore that is the run's own.
func (t *Tracker) LetsRun(s plan.Step) bool {
	return s.RestoresData() && s.Kind == plan.Quiesce && t.journal.Intended(s.ID) && t.plan.Opened(s.DataRestore.ID)
}

// AllDone tells that the journal has every step's outcome.
func (t *Tracker) AllDone() bool {
	return !slices.ContainsFunc(t.plan.Steps, func(s plan.Step) bool { return !t.IsDone(s) })
}

// MadeFor is the backup that a sequence of this plan has stored where a step copies
// from, "" where somebody else has made it.
func (t *Tracker) MadeFor(s plan.Step) string {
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
			if s.Kind != plan.ArchiveData {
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
func (t *Tracker) LeftBehind(s plan.Step) bool {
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
