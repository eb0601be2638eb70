package putback

import (
	"encoding/json"
	"fmt"
	"io"

	"github.com/requeen/requeen/internal/world/helper/fill"
)

// Operation names the operation that a Request asks for.
type Operation string

// Begin creates the staging directory, and the caller then unpacks the files into it. Finish moves the files into the
// restore target.
const (
	Begin              Operation = "begin"
	Finish             Operation = "finish"
	DiscardStagedFiles Operation = "drop" // DiscardStagedFiles removes the staging directory without restoring anything.
)

// Request is the JSON document that "host-helper put-back" reads from its standard input. The caller must hold the
// host's lock.
type Request struct {
	Act     Operation
	Dir     string // Dir is requeen's state directory on the host.
	ID      string // ID identifies the restore, and names its record on the host.
	Cluster string
	Attempt string
	Place   string // Place is the path of the volume or directory to restore files into.
	// Volume and Witness are set if a container keeps the volume mounted for the restore. Volume is its name, and
	// Witness is a path that leads to the same directory as Place only while the volume is mounted.
	Volume, Witness string
	Paths           []string // Paths lists the files and directories to restore, relative to Place.
	Bytes           int64    // Bytes is the disk space that the files need.
}

// Answer is the result of a Request, which the helper prints as its last line.
type Answer struct {
	Stage string // Stage is the directory into which the caller must unpack the files. Only Begin sets it.
	// Added, Replaced and Unchanged count the files by their outcome. Directories are not counted.
	Added, Replaced, Unchanged int
	// Asides lists the directories that hold the replaced files, including those of earlier attempts.
	Asides []string
	// Database names a file of a SQLite database that the restore would have changed. If it is set, the restore has
	// moved nothing.
	Database string
	Failure  string
}

// Serve reads one Request, executes it, and writes the Answer as one line of JSON.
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
	_, _ = fmt.Fprintln(out) // A login shell may have printed an unterminated line.
	return json.NewEncoder(out).Encode(answer)
}

// Do executes the request. After an error, the answer still describes what was done before the error.
func (q Request) Do(mounts fill.Mounts) (a Answer, err error) {
	p, err := openRestoreTarget(q, mounts)
	if err != nil {
		return a, err
	}
	defer p.close()
	switch q.Act {
	case Begin:
		a.Stage, err = p.recreateStagingDir()
		return a, err
	case Finish:
		a, err = p.mergeStagedFiles()
	case DiscardStagedFiles:
	default:
		return a, fmt.Errorf("%q is not a stage of a restore", q.Act)
	}
	asides, endErr := p.cleanUpAndListAsideDirs()
	a.Asides = asides
	if err == nil {
		err = endErr
	}
	return a, err
}
