package journal

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
)

// Earlier is what the journal of another run says.
type Earlier struct {
	*Progress
	PlanBytes []byte // the plan file as it was read then
	Running   bool   // a process on this machine is at work on it
}

// Read reads a journal without its lock. found is false where there is none, or nothing of it is left
// to finish.
func Read(dir string) (e Earlier, found bool, err error) {
	file, err := os.Open(filepath.Join(dir, journalName))
	if errors.Is(err, fs.ErrNotExist) {
		return e, false, nil
	}
	if err != nil {
		return e, false, &Error{dir, err}
	}
	defer file.Close()
	data, err := os.ReadFile(file.Name())
	if err != nil {
		return e, false, &Error{dir, err}
	}
	records, _, err := parseRecords(data)
	if err != nil {
		return e, false, &Error{dir, err}
	}
	e.Progress = newProgress()
	for _, r := range records {
		e.take(r, func(int) []int { return nil })
	}
	if !e.Unfinished {
		return e, false, nil
	}
	e.Running = errors.Is(syscall.Flock(int(file.Fd()), syscall.LOCK_SH|syscall.LOCK_NB), syscall.EWOULDBLOCK)
	e.PlanBytes, err = os.ReadFile(filepath.Join(dir, planName))
	if err != nil {
		return e, false, &Error{dir, err}
	}
	return e, true, nil
}

// Written is a journal as its file shows it.
type Written struct {
	Dir string
	At  time.Time // when its newest record was written
}

// List lists the journals of a cluster, sorted by their directories. One that can't be looked at is
// left out.
func List(root, cluster string) (list []Written) {
	dirs, _ := filepath.Glob(filepath.Join(root, cluster, "*"))
	for _, dir := range dirs {
		if info, err := os.Stat(filepath.Join(dir, journalName)); err == nil {
			list = append(list, Written{dir, info.ModTime()})
		}
	}
	return list
}

// Records gives the records of a journal, and none where it can't be read.
func Records(dir string) []Record {
	data, err := os.ReadFile(filepath.Join(dir, journalName))
	if err != nil {
		return nil
	}
	records, _, _ := parseRecords(data)
	return records
}

// Error is a journal that can't be read or written.
type Error struct {
	Dir string
	Err error
}

// Diagnostic is the error with its remedy.
func (e *Error) Diagnostic() diag.Diagnostic {
	var newer *newerError
	if errors.As(e.Err, &newer) {
		return diag.Diagnostic{Severity: diag.Error, Summary: "This run was started by a newer version of requeen",
			Detail: fmt.Sprintf("%s: %v. Nothing was changed.", e.Dir, e.Err), Remedy: "Finish it with that version."}
	}
	return diag.Diagnostic{
		Severity: diag.Error,
		Summary:  "requeen can't read or write the run's journal",
		Detail:   fmt.Sprintf("%s: %v. Without a journal, an interrupted run could not be finished safely, so requeen starts nothing more.", e.Dir, e.Err),
		Remedy:   "Free some space or repair the directory, or use another one with -journal. Then run requeen apply again.",
	}
}

func (e *Error) Error() string { return e.Diagnostic().Error() }

// Unwrap gives the diagnostic and the cause.
func (e *Error) Unwrap() []error { return []error{e.Diagnostic(), e.Err} }

// newerError is of a journal that this program could misread.
type newerError struct {
	format int
	tool   string // the version of requeen that wrote it
}

func (e *newerError) Error() string {
	return fmt.Sprintf("requeen %s wrote it in format %d, and this one reads up to %d", e.tool, e.format, Format)
}

// BusyError says that another process on this machine runs the same plan.
type BusyError struct{ Journal string }

// Diagnostic is the error with its remedy.
func (e *BusyError) Diagnostic() diag.Diagnostic {
	return diag.Diagnostic{
		Severity: diag.Error, Code: diag.LockHeld,
		Summary: "Another process on this machine is running this plan",
		Detail:  "It uses the journal " + e.Journal + ". Nothing was changed.",
		Remedy:  "Wait until it has finished.",
	}
}

func (e *BusyError) Error() string { return e.Diagnostic().Error() }

// Unwrap gives the diagnostic.
func (e *BusyError) Unwrap() error { return e.Diagnostic() }
