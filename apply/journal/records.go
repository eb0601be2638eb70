package journal

import (
	"bytes"
	"encoding/json"
	"fmt"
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
			return nil, 0, fmt.Errorf("line %d is damaged: it tells of data, and not which", len(records)+1)
		}
		if r.Format > Format {
			return nil, 0, &newerError{r.Format, r.ToolVersion}
		}
		r.decodeReleased()
		records = append(records, r)
		whole += len(line) + 1
	}
}
