package journal

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/requeen/requeen/internal/base/atomicfile"
)

// The files of a journal directory.
const (
	journalName = "journal"
	planName    = "plan.json"
)

// Fault is called around each journal write: "before" nothing is written,
// "torn" when half the line is, "written" when all of it is. An error stands
// for one of the disk's.
type Fault func(stage, recordType string) error

// Sync puts a file on the disk; a test that makes a thousand journals need
// not wait for it.
var Sync = (*os.File).Sync

// File is an append-only file of records, locked for one process.
type File struct {
	*Progress
	Dir string
	// Fault is nil but in tests.
	Fault Fault

	file   *os.File
	size   int64
	broken error
	forget func(stop int) []int
}

// Open opens or makes the journal of one plan and takes its lock. forget names the steps that begin
// again with the one that stops a manager. The error is an *Error, or a *BusyError.
func Open(root, cluster, digest string, planBytes []byte, forget func(stop int) []int) (*File, error) {
	dir := directory(root, cluster, digest)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, &Error{dir, err}
	}
	file, err := os.OpenFile(filepath.Join(dir, journalName), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, &Error{dir, err}
	}
	j := &File{Dir: dir, file: file, Progress: newProgress(), forget: forget}
	if err := j.prepare(planBytes); err != nil {
		file.Close()
		return nil, err
	}
	return j, nil
}

func (j *File) prepare(planBytes []byte) error {
	if err := lockFile(j.file); err != nil {
		if errors.Is(err, syscall.EWOULDBLOCK) {
			return &BusyError{Journal: j.Dir}
		}
		return j.failed(err)
	}
	if err := j.replay(); err != nil {
		return err
	}
	if err := keepFile(filepath.Join(j.Dir, planName), planBytes); err != nil {
		return j.failed(err)
	}
	for _, dir := range []string{j.Dir, filepath.Dir(j.Dir), filepath.Dir(filepath.Dir(j.Dir))} {
		if err := atomicfile.SyncDir(dir, Sync); err != nil {
			return j.failed(err)
		}
	}
	return nil
}

// lockFile locks a journal for this process. Unfinished holds the lock for a
// moment to see whether anybody does, so one refusal says nothing.
func lockFile(f *os.File) error {
	err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	for range 3 {
		if !errors.Is(err, syscall.EWOULDBLOCK) {
			break
		}
		time.Sleep(20 * time.Millisecond)
		err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	}
	return err
}

// replay reads the records and cuts off a line that a crash left half written.
func (j *File) replay() error {
	data, err := io.ReadAll(j.file)
	if err != nil {
		return j.failed(err)
	}
	records, whole, err := parseRecords(data)
	if err != nil {
		return j.failed(err)
	}
	for _, r := range records {
		j.take(r, j.forget)
	}
	j.size = int64(whole)
	if whole < len(data) {
		if err := j.file.Truncate(j.size); err != nil {
			return j.failed(err)
		}
	}
	return nil
}

// Append writes one record and returns when it is on the disk. After an error
// the record counts as not written.
func (j *File) Append(r Record) error {
	if j.broken != nil {
		return j.failed(j.broken)
	}
	if r.Type == Restart && len(r.Steps) == 0 {
		r.Steps = j.forget(r.Step)
	}
	line, err := json.Marshal(r)
	if err != nil {
		return j.failed(err)
	}
	line = append(line, '\n')
	if err := j.write(line, r.Type); err != nil {
		if cut := j.file.Truncate(j.size); cut != nil {
			j.broken = errors.Join(err, cut)
		}
		return j.failed(err)
	}
	j.size += int64(len(line))
	j.take(r, j.forget)
	return nil
}

func (j *File) write(line []byte, kind string) error {
	if err := j.at("before", kind); err != nil {
		return err
	}
	half := len(line) / 2
	if j.Fault == nil {
		half = len(line)
	}
	if _, err := j.file.WriteAt(line[:half], j.size); err != nil {
		return err
	}
	if half < len(line) {
		if err := j.at("torn", kind); err != nil {
			return err
		}
		if _, err := j.file.WriteAt(line[half:], j.size+int64(half)); err != nil {
			return err
		}
	}
	if err := Sync(j.file); err != nil {
		return err
	}
	return j.at("written", kind)
}

func (j *File) at(stage, kind string) error {
	if j.Fault == nil {
		return nil
	}
	return j.Fault(stage, kind)
}

func (j *File) failed(err error) error { return &Error{j.Dir, err} }

// Close gives up the journal's lock.
func (j *File) Close() { j.file.Close() }

// keepFile writes a file as a whole, unless it holds the bytes already.
func keepFile(path string, data []byte) error {
	if old, err := os.ReadFile(path); err == nil && bytes.Equal(old, data) {
		return nil
	}
	f, err := os.CreateTemp(filepath.Dir(path), ".plan-*")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	if _, err = f.Write(data); err == nil {
		err = Sync(f)
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}

func directory(root, cluster, digest string) string {
	return filepath.Join(root, cluster, strings.TrimPrefix(digest, "sha256:"))
}

// HasFinished reports whether a run of a plan has come to its end on this machine. A run that was closed has not.
func HasFinished(root, cluster, digest string) bool {
	data, _ := os.ReadFile(filepath.Join(directory(root, cluster, digest), journalName)) // without one there is no record
	records, _, _ := parseRecords(data)
	return slices.ContainsFunc(records, func(r Record) bool { return r.Type == Finished })
}
