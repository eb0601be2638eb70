package putback

import (
	"encoding/json"
	"fmt"
	"io"

	"github.com/requeen/requeen/internal/world/helper/fill"
)

// Act is what the helper is asked to do.
type Act string

// The acts. Between Begin and Finish the files are unpacked into the stage.
const (
	Begin  Act = "begin"
	Finish Act = "finish"
	Drop   Act = "drop" // removes the stage
)

// Request is the standard input of "host-helper put-back". The caller holds the host's lock.
type Request struct {
	Act     Act
	Dir     string // of requeen's records
	ID      string // of the restore's record
	Cluster string
	Attempt string
	Place   string // the directory of the source
	// Volume and Witness are set for a volume that a container holds mounted.
	Volume, Witness string
	Paths           []string // relative to the place
	Bytes           int64
}

// Answer is the helper's last line.
type Answer struct {
	Stage string // of Begin: the directory into which the files are to be unpacked
	// Added, Replaced and Unchanged count the files, without directories.
	Added, Replaced, Unchanged int
	Asides                     []string // the directories with what was replaced, also by earlier attempts
	// Database is a file of a SQLite database that would have changed. Nothing was moved then.
	Database string
	Failure  string
}

// Serve carries out one request, and answers with one line of JSON.
func Serve(in io.Reader, out io.Writer) error {
	var q Request
	if err := json.NewDecoder(in).Decode(&q); err != nil {
		return err
	}
	mounts, err := fill.ReadMounts()
	if err != nil {
		return fmt.Errorf("the host's mounts are not known: %w", err)
	}
	answer, err := q.Do(mounts)
	if err != nil {
		answer.Failure = err.Error()
	}
	_, _ = fmt.Fprintln(out) // a login shell may have printed half a line
	return json.NewEncoder(out).Encode(answer)
}

// Do carries out the request. The answer also says what was done before an error.
func (q Request) Do(mounts fill.Mounts) (a Answer, err error) {
	p, err := openPlace(q, mounts)
	if err != nil {
		return a, err
	}
	defer p.close()
	switch q.Act {
	case Begin:
		a.Stage, err = p.begin()
		return a, err
	case Finish:
		a, err = p.finish()
	case Drop:
	default:
		return a, fmt.Errorf("%q is no stage of a restore", q.Act)
	}
	asides, endErr := p.end()
	if a.Asides = asides; err == nil {
		err = endErr
	}
	return a, err
}
