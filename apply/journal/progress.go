package journal

import (
	"slices"
	"time"

	"github.com/requeen/requeen/apply/ports"
)

// Progress is what the records say, replayed.
type Progress struct {
	Unfinished bool      // begun, and neither finished nor closed
	FinishedAt time.Time // when a try first came to the end; zero: none has
	BeganAt    time.Time // of the try that is open, or was last
	LastAt     time.Time // of the newest record
	Intents    map[int]Record
	replaces   map[int]bool   // by step: see Replaces
	Tried      map[int]Record // by step: its newest intent, even if it begins again
	Outcomes   map[int]Record
	Again      map[int]bool    // by step: it failed, and its run is to be started over
	Stored     map[string]bool // by backup's ID
	EverActed  bool
	Rested     map[string]string                   // by service: see Rested
	Data       map[int]map[string]ports.StoredData // by the step that reads, and the source's ID
	Complaints map[int][]Record                    // by step
	GivenUp    []GivenUp
}

func newProgress() *Progress {
	p := &Progress{Stored: map[string]bool{}}
	p.reset()
	return p
}

func (p *Progress) reset() {
	p.Intents, p.Outcomes, p.Again, p.replaces = map[int]Record{}, map[int]Record{}, map[int]bool{}, map[int]bool{}
	p.Data = map[int]map[string]ports.StoredData{}
	p.Complaints = map[int][]Record{}
	p.Tried = map[int]Record{}
	p.EverActed, p.GivenUp = false, nil
	p.Rested = map[string]string{}
}

// take replays one record. A restart names the steps that begin again; for one that
// does not, since an older requeen wrote it, forget tells them.
func (p *Progress) take(r Record, forget func(stop int) []int) {
	if r.At.After(p.LastAt) {
		p.LastAt = r.At
	}
	switch r.Type {
	case Begin:
		p.reset()
		p.Unfinished, p.BeganAt = true, r.At
	case Intent:
		p.Intents[r.Step] = r
		p.Tried[r.Step] = r
		p.EverActed = true
	case Rested:
		p.Rested[r.Service] = r.Text
	case Replaces:
		p.replaces[r.Step] = true
	case Stored:
		p.Stored[r.Run] = true
	case Outcome:
		p.Outcomes[r.Step] = r
	case Data:
		if p.Data[r.Of] == nil {
			p.Data[r.Of] = map[string]ports.StoredData{}
		}
		p.Data[r.Of][r.Data.Data.ID()] = *r.Data
	case Complain:
		p.Complaints[r.Step] = append(p.Complaints[r.Step], r)
	case Failed:
		if r.GivenUp != nil {
			p.GivenUp = append(p.GivenUp, *r.GivenUp)
		}
		if r.Again {
			p.Again[r.Step] = true
		}
	case Restart:
		steps := r.Steps
		if len(steps) == 0 {
			steps = forget(r.Step)
			p.GivenUp = slices.DeleteFunc(p.GivenUp, func(g GivenUp) bool { return g.Restore == r.Restore })
		}
		for _, id := range steps {
			delete(p.Intents, id)
			delete(p.replaces, id)
			delete(p.Outcomes, id)
			delete(p.Again, id)
			delete(p.Data, id)
			delete(p.Complaints, id)
		}
	case Finished:
		p.Unfinished = false
		if p.FinishedAt.IsZero() {
			p.FinishedAt = r.At
		}
	case Closed:
		p.Unfinished = false
	}
}

func (p *Progress) Done(step int) bool { _, ok := p.Outcomes[step]; return ok }

func (p *Progress) Intended(step int) bool { _, ok := p.Intents[step]; return ok }

// Effective tells whether a step may have changed what it is for. One that only unpacks beside it has
// not yet.
func (p *Progress) Effective(step int) bool {
	in, ok := p.Intents[step]
	isCarriedOut := p.Done(step) && !p.Outcomes[step].LeftOut
	return ok && (!in.Announces || p.replaces[step] || isCarriedOut)
}
