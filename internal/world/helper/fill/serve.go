package fill

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
)

// Act is one of the three stages, or an act on the copies of a move.
type Act string

// The acts, by the methods of Host.
const (
	Begin Act = "begin"
	Lay   Act = "lay"
	Fill  Act = "fill"

	KeepCopies    Act = "keep-copies"
	PrepareCopies Act = "prepare-copies"
	BuildCopy     Act = "build-copy" // the protocol of package staging follows the request
	FinishCopies  Act = "finish-copies"
	AdoptCopies   Act = "adopt-copies"
)

// Request is the standard input of "host-helper fill".
type Request struct {
	Act     Act
	Dir     string // of requeen's records
	Attempt string
	Places  []Place
	Whole   []string // for Lay
	Cluster string   // whose Copies these are
	Copies  []Copy
	IsLast  bool // for PrepareCopies
}

// Serve carries out one request, and answers with the places or the copies that have passed its stage, as one line of JSON.
func Serve(in io.Reader, out io.Writer) (err error) {
	var q Request
	if err := json.NewDecoder(in).Decode(&q); err != nil {
		return err
	}
	h := Host{Dir: q.Dir}
	if slices.Contains([]Act{Begin, Fill, PrepareCopies, AdoptCopies}, q.Act) {
		if h.Mounts, err = ReadMounts(); err != nil {
			return fmt.Errorf("the host's mounts are not known: %w", err)
		}
	}
	var passed any
	switch copies := (Copies{Host: h, Cluster: q.Cluster}); q.Act {
	case Begin:
		passed, err = h.Begin(q.Attempt, q.Places)
	case Lay:
		passed, err = h.Lay(q.Attempt, q.Places, q.Whole)
	case Fill:
		passed, err = h.Fill(q.Places)
	case KeepCopies:
		err = copies.Keep(q.Copies)
	case PrepareCopies:
		passed, err = copies.Prepare(q.Attempt, q.Copies, q.IsLast)
	case BuildCopy:
		return copies.Build(q.Copies[0], in, out)
	case FinishCopies:
		err = copies.Finish(q.Copies)
	case AdoptCopies:
		passed, err = copies.Adopt(q.Copies)
	default:
		err = fmt.Errorf("%q is no stage of a restore", q.Act)
	}
	if err != nil {
		return err
	}
	_, _ = fmt.Fprintln(out) // a login shell may have printed half a line
	return json.NewEncoder(out).Encode(passed)
}
