package journal

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/plan/document"
)

// Format is the version of the journal that this program writes. One without a
// number, of before it was written, is of version 1.
const Format = 1

// The types of journal records.
const (
	Begin    = "begin"    // a try starts from nothing
	Resume   = "resume"   // a later try goes on
	Omitted  = "omitted"  // no try may begin the step, and Text says why
	Intent   = "intent"   // a step's effect is about to be had
	Rested   = "rested"   // a service has no tasks any more, and Text is the scale that it is to have again
	Replaces = "replaces" // a step that announces it is about to replace what is there
	Stored   = "stored"   // the backup is in the repository
	Outcome  = "outcome"  // a step is done
	Data     = "data"     // a volume or directory is read and stored, or left out
	Complain = "complain" // something failed that ends nothing, and is told at the run's end
	Failed   = "failed"   // a step failed; Again tells that its run is started over
	Restart  = "restart"  // the run of a stop step is forgotten: its steps begin again
	Finished = "finished" // every step is done
	Closed   = "closed"   // nothing of it is left to finish
)

// Record is a line of the journal. Nothing secret is in it.
type Record struct {
	Type string        `json:"type"`
	At   time.Time     `json:"at"`
	Step int           `json:"step,omitempty"`
	Kind document.Kind `json:"kind,omitempty"`
	Node string        `json:"node,omitempty"`
	Run  string        `json:"run,omitempty"` // the backup's ID, or the recovery's

	// Of begin and resume.
	Cluster     string `json:"cluster,omitempty"`
	PlanDigest  string `json:"plan_digest,omitempty"`
	Owner       string `json:"owner,omitempty"`
	ToolVersion string `json:"tool_version,omitempty"`
	Format      int    `json:"format_version,omitempty"` // see Format

	// Of a stop's intent: what was seen just before it.
	Facts *Facts `json:"facts,omitempty"`

	// Of rested: the service. Of complain: the one whose tasks had not come yet, "" where it is something else.
	Service string `json:"service,omitempty"`

	// Of complain: the service or container that does not run.
	Down Workload `json:"down,omitzero"`
	// Of complain: the service or container that runs, and does not serve as a member of its store.
	Member string `json:"member,omitempty"`
	// Of complain: the step was allowed to restore a copy that has lost files.
	IsIncomplete bool `json:"is_incomplete,omitempty"`
	// Of outcome: the step has restored nothing, because its place holds data.
	Kept bool `json:"kept,omitempty"`

	// Of data: the step that reads it, and what became of it.
	Of   int               `json:"of,omitempty"`
	Data *ports.StoredData `json:"data,omitempty"`

	// Of failed: the applications that the run continues without.
	GivenUp *GivenUp `json:"given_up,omitempty"`

	// Of restart: the steps that begin again.
	Steps []int `json:"steps,omitempty"`

	// Of intent: what the step replaces is as it was until a replaces record says otherwise.
	Announces bool `json:"announces,omitempty"`
	// Restore is the ID of the restore of data that the step belongs to, or "objects".
	Restore string `json:"restore,omitempty"`

	Skipped bool `json:"skipped,omitempty"`
	// LeftOut tells of an Outcome that its step was left out, as somebody asked for or with its application.
	LeftOut bool   `json:"left_out,omitempty"`
	Again   bool   `json:"again,omitempty"`
	Text    string `json:"text,omitempty"`
}

// Workload is a service, or a container on a node.
type Workload struct {
	Name string `json:"name"`
	Node string `json:"node,omitempty"`
}

// GivenUp is the applications that one failure takes out of a restore.
type GivenUp struct {
	Restore string `json:"restore"` // its ID
	// Parts are the applications with their services, containers and sources, as -only names them.
	Parts []string `json:"parts"`
	// Stopped reports that they wait for a later run, and Untouched that this one does not stop them. With neither,
	// they start again on the data that they had.
	Stopped   bool   `json:"stopped,omitempty"`
	Untouched bool   `json:"untouched,omitempty"`
	Cause     string `json:"cause"`
	Remedy    string `json:"remedy,omitempty"`
}

// Facts is what verify needs to know of the moment before the stop.
type Facts struct {
	MinIndex      uint64 `json:"min_index"`
	EngineVersion string `json:"engine_version"`
	Address       string `json:"address"`
	// SeenAt is when it was noted, by the operator's clock: all that was acknowledged before is in the copy.
	SeenAt time.Time `json:"seen_at,omitzero"`
}

// parseRecords gives the whole lines' records and how many bytes they take.
func parseRecords(data []byte) ([]Record, int, error) {
	var records []Record
	whole := 0
	for {
		line, _, ended := bytes.Cut(data[whole:], []byte("\n"))
		if !ended {
			return records, whole, nil
		}
		var r Record
		if err := json.Unmarshal(line, &r); err != nil {
			return nil, 0, fmt.Errorf("line %d is damaged: %w", len(records)+1, err)
		}
		if r.Type == Data && r.Data == nil {
			return nil, 0, fmt.Errorf("line %d is damaged: it is a data record without data", len(records)+1)
		}
		if r.Format > Format {
			return nil, 0, &newerError{r.Format, r.ToolVersion}
		}
		r.fillFieldsFromLegacyText()
		records = append(records, r)
		whole += len(line) + 1
	}
}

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
	Omitted    map[int]string  // by step: why it must not begin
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
	p.Omitted = map[int]string{}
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
	case Omitted:
		p.Omitted[r.Step] = r.Text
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
