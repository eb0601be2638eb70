package progress

import (
	"fmt"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/plan/document"
)

// Sequence is the steps of a plan that share one run on a host: stop, archive, start,
// unlock and verify of a backup, or what an earlier run left.
type Sequence struct {
	Own bool // of this plan; false: an earlier run's
	// Purpose is what its steps are for. Those that are not for a backup stand by themselves:
	// such sequences are in no list of those to settle or to bring back.
	Purpose document.Purpose
	// OnData tells that its steps are on the applications' data; Of is the backup that
	// they belong to, nil where they only bring services back. Data are those of a backup.
	OnData bool
	Of     *Sequence
	Data   []*Sequence
	// catchStepID is the ID of the step that catches the last changes of an undo, or 0.
	catchStepID int

	Steps []document.Step
	ID    string // the backup's ID; "" until an own sequence's stop is intended
	Facts journal.Facts

	Met     bool // its goal was reached before it began: by somebody else, or a recovery's by an earlier try
	OnHost  bool // an earlier try's run is on the host
	Gone    bool // stored, and the host has nothing of it any more
	Refused bool // the host did not take it over: nothing was stopped
	Lost    bool // its host gives no answer, and is not waited for
	Unready bool // its host is made ready only right before the stop, after a recovery
}

// Sequences are those of a plan.
type Sequences struct {
	// Backups are those that have to be settled after a cut, in the plan's order.
	Backups []*Sequence
	ByStep  map[int]*Sequence

	data []*Sequence // they are in no list of those to settle: data is read anew after a cut
	open *Sequence   // of them, the one to which the next step may belong
}

// Group finds out which steps of a plan belong together.
func Group(p *document.Plan) (*Sequences, error) {
	g := &Sequences{ByStep: map[int]*Sequence{}}
	for _, s := range p.Steps {
		q, err := g.add(s)
		if err != nil {
			return nil, err
		}
		g.ByStep[s.ID] = q
	}
	return g, g.link()
}

// add finds the step's sequence, or begins one. A step that is not for a backup stands by
// itself.
func (g *Sequences) add(s document.Step) (*Sequence, error) {
	if before := g.ByStep[s.ID-1]; s.Maintains() && before != nil && before.Last().Maintains() && before.Last().Node == s.Node {
		before.Steps = append(before.Steps, s) // the maintenance of one node is one sequence
		return before, nil
	}
	if s.Kind == document.CatchChanges && len(g.Backups) > 0 {
		g.Backups[len(g.Backups)-1].catchStepID = s.ID
	}
	if of := s.Purpose(); of != document.ForBackup {
		alone := &Sequence{Purpose: of, Steps: []document.Step{s}}
		if of == document.ForRecovery {
			alone.ID = s.Recovery
		}
		return alone, nil
	}
	if s.Kind.OnData() {
		return g.addData(s), nil
	}
	q := g.find(s)
	if q == nil {
		if s.Run == "" && !s.BeginsBackup() {
			return nil, fmt.Errorf("step %d (%s %s): nothing begins its backup before it", s.ID, s.Kind, s.Node)
		}
		q = &Sequence{Purpose: document.ForBackup, Own: s.Run == "", ID: s.Run}
		g.Backups = append(g.Backups, q)
	}
	q.Steps = append(q.Steps, s)
	return q, nil
}

// find finds the latest sequence that the step belongs to.
func (g *Sequences) find(s document.Step) *Sequence {
	if s.BeginsBackup() {
		return nil
	}
	for i := len(g.Backups) - 1; i >= 0; i-- {
		q := g.Backups[i]
		if q.First().Node != s.Node {
			continue
		}
		if s.Run != "" && q.ID == s.Run || s.Run == "" && q.Own && q.First().Backup == s.Backup {
			return q
		}
	}
	return nil
}

// addData does so for a step on data: a quiesce step goes with what follows up to its resume
// step, and a reading stands alone where nothing is brought to rest.
func (g *Sequences) addData(s document.Step) *Sequence {
	if g.open == nil || s.Kind == document.Quiesce || s.Backup != g.open.First().Backup || s.Kind == document.ArchiveData && g.open.Reading() != 0 {
		g.open = &Sequence{Purpose: document.ForBackup, OnData: true}
		g.data = append(g.data, g.open)
	}
	q := g.open
	q.Steps = append(q.Steps, s)
	if s.Kind == document.Resume {
		g.open = nil
	}
	return q
}

// link joins the sequences on data to the backups that they belong to.
func (g *Sequences) link() error {
	for _, q := range g.data {
		if q.First().Backup == "" {
			continue
		}
		for _, b := range g.Backups {
			if b.Own && b.First().Backup == q.First().Backup && b.First().Undoes == q.First().Undoes {
				q.Of, b.Data = b, append(b.Data, q)
			}
		}
		if q.Of == nil {
			return fmt.Errorf("step %d (%s): no backup %s follows", q.First().ID, q.First().Kind, q.First().Backup)
		}
	}
	return nil
}

// StepsFrom are the steps of the sequence that begins with a step, in order: they are forgotten
// together where that one begins anew.
func (g *Sequences) StepsFrom(first int) []int {
	for _, q := range g.Backups {
		for _, d := range q.Data {
			if d.First().ID == first {
				return d.ids()
			}
		}
		if q.First().ID != first {
			continue
		}
		ids := q.ids()
		for _, d := range q.Data {
			ids = append(ids, d.ids()...)
		}
		if q.catchStepID != 0 {
			ids = append(ids, q.catchStepID)
		}
		return ids
	}
	return nil
}

func (q *Sequence) ids() []int {
	return lists.Map(q.Steps, func(s document.Step) int { return s.ID })
}

// First is the step that begins the sequence.
func (q *Sequence) First() document.Step { return q.Steps[0] }

// Last is the step that ends it.
func (q *Sequence) Last() document.Step { return q.Steps[len(q.Steps)-1] }

// Step is the sequence's step of a kind.
func (q *Sequence) Step(k document.Kind) (document.Step, bool) {
	for _, s := range q.Steps {
		if s.Kind == k {
			return s, true
		}
	}
	return document.Step{}, false
}

// Reading is the ID of the step that reads data, 0 where there is none.
func (q *Sequence) Reading() int {
	s, _ := q.Step(document.ArchiveData)
	return s.ID
}

// ShareID gives the data of a backup the backup's ID.
func (q *Sequence) ShareID() {
	for _, d := range q.Data {
		d.ID = q.ID
	}
}

// MetBy says how the goal of a sequence was reached before it began.
func (q *Sequence) MetBy() string {
	switch q.Purpose {
	case document.ForData:
		return "the data is already restored"
	case document.ForRecovery:
		return "This recovery has already finished, and its swarm answers"
	case document.ForBackup, document.ForShape, document.ForKeeping, document.ForSchedule, document.ForObjects, document.ForMove,
		document.ForMaintenance, document.ForWAL, document.ForCopy, document.ForUndo:
	}
	if q.First().IsForUndo() {
		return "another run has already replaced the data"
	}
	return "the repository already has a recent enough backup"
}
