package statefile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/jsonlimit"
	"github.com/requeen/requeen/internal/base/savedtext"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/statemgr"
)

// Read reads the document at path, and converts its state record and its backups to today's form.
func Read(path string) (*Observation, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, refuse("The observation can't be read", err.Error()+".", "name a file that requeen observe -out has written")
	}
	defer f.Close()
	document, err := io.ReadAll(io.LimitReader(f, MaxSize+1))
	if err != nil {
		return nil, refuse("The observation can't be read", err.Error()+".", "name a file that requeen observe -out has written")
	}
	o, err := Decode(savedtext.ToUTF8(document))
	if err != nil {
		var d diag.Diagnostic
		if errors.As(err, &d) {
			d.Detail = path + ": " + d.Detail
			return nil, d
		}
		return nil, err
	}
	if o.Swarm != nil {
		statemgr.MigrateEntries(o.Swarm.Homes, o.Swarm.Owed)
	}
	for _, r := range o.Repositories {
		for i := range r.Backups {
			r.Backups[i].Migrate()
			r.Backups[i].IndexSources()
		}
	}
	return o, nil
}

// Decode reads a document: its version first, then every key. A key that this
// program does not know is refused, since a plan that overlooks what was seen is
// not the plan of what was seen.
func Decode(document []byte) (*Observation, error) {
	if len(document) > MaxSize {
		return nil, refuse("The observation is too large", fmt.Sprintf("It has more than %d bytes.", MaxSize), again)
	}
	if err := version(document); err != nil {
		return nil, err
	}
	if err := jsonlimit.Check[Observation](document); err != nil {
		return nil, refuse("The observation is too large", "It has too many items.", again)
	}
	dec := json.NewDecoder(bytes.NewReader(document))
	dec.DisallowUnknownFields()
	o := new(Observation)
	if err := dec.Decode(o); err != nil {
		if name, unknown := strings.CutPrefix(err.Error(), "json: unknown field "); unknown {
			return nil, refuse("The observation has an unknown field", fmt.Sprintf("The field %s is not part of format version %d.", name, FormatVersion),
				"use the same release of requeen to observe and to plan, and don't edit the file")
		}
		return nil, refuse("The observation can't be read", err.Error()+".", again)
	}
	switch {
	case dec.More():
		return nil, refuse("The observation can't be read", "There is extra data after the JSON document.", again)
	case o.ObservedAt.IsZero():
		return nil, refuse("The observation can't be read", "The file has no observed_at, which a plan needs as its current time.", again)
	}
	return o, nil
}

const again = "observe again: requeen observe -out FILE"

// version looks at nothing but the version: a newer format may have any other form.
func version(document []byte) error {
	var head struct {
		FormatVersion *int            `json:"format_version"`
		PlanDigest    json.RawMessage `json:"digest"`
	}
	err := json.NewDecoder(bytes.NewReader(document)).Decode(&head)
	switch {
	case errors.Is(err, io.EOF):
		return refuse("The observation is empty", "The file contains no JSON document.", again)
	case errors.Is(err, io.ErrUnexpectedEOF):
		return refuse("The observation is truncated", "The JSON document is incomplete.", again+", and make sure that the whole file is transferred")
	case err != nil:
		return refuse("The observation can't be read", "The file is not valid JSON: "+err.Error()+".", again)
	case head.PlanDigest != nil:
		return refuse("This is a plan file, not an observation", "-state takes a file written by requeen observe -out.", "name such a file, or view the plan with requeen show FILE")
	case head.FormatVersion == nil:
		return refuse("This file is not an observation", "It has no format_version.", again)
	case *head.FormatVersion > FormatVersion:
		return refuse("The observation was written by a newer release of requeen", fmt.Sprintf("It has format version %d; this requeen reads %d.", *head.FormatVersion, FormatVersion),
			"plan with that release or a newer one, or observe again with this release")
	case *head.FormatVersion < FormatVersion:
		return refuse("The observation has an unsupported format", fmt.Sprintf("It has format version %d; this requeen reads %d.", *head.FormatVersion, FormatVersion), again)
	}
	return nil
}

func refuse(summary, detail, remedy string) error {
	return diag.Diagnostic{Severity: diag.Error, Summary: summary, Detail: detail, Remedy: remedy}
}

// Observed is the state in the document.
func (o *Observation) Observed() *state.State { return &o.State }
