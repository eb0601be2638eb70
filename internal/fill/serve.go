package fill

import (
	"encoding/json"
	"fmt"
	"io"
)

// Act is one of the three stages.
type Act string

// The acts, by the methods of Host.
const (
	Begin Act = "begin"
	Lay   Act = "lay"
	Fill  Act = "fill"
)

// Request is the standard input of "host-helper fill".
type Request struct {
	Act     Act
	Dir     string // of requeen's records
	Attempt string
	Places  []Place
	Whole   []string // for Lay
}

// Serve carries out one request, and answers with the places that have passed its stage, as one line of JSON.
func Serve(in io.Reader, out io.Writer) (err error) {
	var q Request
	if err := json.NewDecoder(in).Decode(&q); err != nil {
		return err
	}
	h := Host{Dir: q.Dir}
	if q.Act != Lay {
		if h.Mounts, err = ReadMounts(); err != nil {
			return fmt.Errorf("the host's mounts are not known: %w", err)
		}
	}
	var passed []Place
	switch q.Act {
	case Begin:
		passed, err = h.Begin(q.Attempt, q.Places)
	case Lay:
		passed, err = h.Lay(q.Attempt, q.Places, q.Whole)
	case Fill:
		passed, err = h.Fill(q.Places)
	default:
		err = fmt.Errorf("%q is no stage of a restore", q.Act)
	}
	if err != nil {
		return err
	}
	_, _ = fmt.Fprintln(out) // a login shell may have printed half a line
	return json.NewEncoder(out).Encode(passed)
}
