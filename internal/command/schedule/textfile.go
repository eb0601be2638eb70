package schedule

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/requeen/requeen/internal/base/atomicfile"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	statuscommand "github.com/requeen/requeen/internal/command/status"
	"github.com/requeen/requeen/schema"
)

// These files, next to a schedule's journals, say why its last backup run or WAL run could not write its metrics. The
// host's probe reads them for status.
const (
	textfileMarker    = ".textfile"
	walTextfileMarker = ".textfile-wal"
)

// writeTextfile writes metrics. For a schedule it first creates their directory, which a new host lacks until
// node_exporter is installed, and it records the outcome in a marker file.
func (s *Runner) writeTextfile(opts BackupRunOptions, marker, file, text string) error {
	if opts.Given == "" {
		return statuscommand.WriteMetricsFile(file, text)
	}
	err := makeReadableDirectory(filepath.Dir(file))
	if err == nil {
		err = statuscommand.WriteMetricsFile(file, text)
	}
	if err != nil {
		return s.recordUnwrittenTextfile(opts, marker, file, err)
	}
	s.removeMarker(marker)
	return nil
}

// recordUnwrittenTextfile writes a schedule's marker file. It returns cause, with any error of its own.
func (s *Runner) recordUnwrittenTextfile(opts BackupRunOptions, marker, file string, cause error) error {
	if opts.Given == "" {
		return cause
	}
	problem := file + ": " + diag.Hide(withoutPath(cause).Error())
	return errors.Join(cause, atomicfile.Write(filepath.Join(s.JournalRoot(), marker), []byte(problem)))
}

func (s *Runner) removeMarker(marker string) {
	if err := os.Remove(filepath.Join(s.JournalRoot(), marker)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.Warn("status may still report an earlier problem with the metrics", err)
	}
}

// withoutPath returns the cause of a file operation's error, whose path may be that of a temporary file.
func withoutPath(err error) error {
	if errno, is := errors.AsType[syscall.Errno](err); is {
		return errno
	}
	return err
}

// makeReadableDirectory creates the missing parts of a path so that node_exporter can read them, whatever the umask.
func makeReadableDirectory(dir string) error {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := makeReadableDirectory(filepath.Dir(dir)); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o755); err != nil && !errors.Is(err, fs.ErrExist) { // the other timer may have been faster
		return err
	}
	return os.Chmod(dir, 0o755)
}

// checkTextfileIsWritable returns a diagnostic if a schedule can't write its textfile. The file keeps its content, because
// metrics from the middle of an apply would report that apply as a problem.
func (s *Runner) checkTextfileIsWritable(opts BackupRunOptions, b *schema.Backup) diag.Diagnostics {
	s.removeMarker(textfileMarker)
	s.removeMarker(walTextfileMarker)
	file := b.Schedule.Textfile
	if file == "" {
		return nil
	}
	var text []byte
	if info, err := os.Stat(file); err == nil && info.Mode().IsRegular() {
		text, _ = os.ReadFile(file) // The end of the apply writes new metrics anyway.
	}
	if err := s.writeTextfile(opts, textfileMarker, file, string(text)); err != nil {
		return diag.Diagnostics{preflightProblem(b, "can't write its metrics",
			words.Sentence(fmt.Sprintf("%s: %v", file, withoutPath(err))),
			"Make that file writable for root, or change textfile in the schedule block.")}
	}
	return nil
}
