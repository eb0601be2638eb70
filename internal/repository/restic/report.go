package restic

import (
	"encoding/json"
	"strings"
	"syscall"
)

// BackupReport accumulates the result of restic backup --json from its output lines.
type BackupReport struct {
	OnBytesProcessed func(bytes int64) // called with the bytes processed so far; may be nil

	ContentBytes      int64            // the total size in bytes of the files that were processed
	UnreadableFiles   []UnreadableFile // the files that restic could not read and has left out of the snapshot
	FatalErrorMessage string           // the message of restic's fatal error, or "" if there was none
}

// UnreadableFile is a file that restic could not read.
type UnreadableFile struct {
	Path  string
	Cause string // the error message, or "" if restic reports none, as can happen before 0.17
}

// HasVanished reports whether the file could not be read because it no longer existed.
func (u UnreadableFile) HasVanished() bool { return strings.HasSuffix(u.Cause, syscall.ENOENT.Error()) }

// ExitCodeIncomplete is restic's exit status after it has created a snapshot that lacks some unreadable files.
const ExitCodeIncomplete = 3

// backupOutputLine is one line of the output of restic backup --json.
type backupOutputLine struct {
	Type   string `json:"message_type"`
	Item   string `json:"item"`
	During string `json:"during"`
	Text   string `json:"message"`
	Error  struct {
		Err     json.RawMessage // the errno, which restic reports instead of a message before 0.17
		Message string          `json:"message"`
	} `json:"error"`
	Code      int   `json:"code"`
	BytesDone int64 `json:"bytes_done"`
	Bytes     int64 `json:"total_bytes_processed"`
}

// ParseLine adds one line of restic's output to the report. It returns false if the line is not a known JSON message.
func (r *BackupReport) ParseLine(line string) bool {
	var m backupOutputLine
	if json.Unmarshal([]byte(line), &m) != nil {
		return false
	}
	switch m.Type {
	case "status":
		if r.OnBytesProcessed != nil {
			r.OnBytesProcessed(m.BytesDone)
		}
	case "summary":
		r.ContentBytes = m.Bytes
	case "exit_error":
		if m.Code != ExitCodeIncomplete {
			r.FatalErrorMessage = "restic has failed: " + m.Text
		}
	case "error":
		if m.During != "scan" { // the scan only counts files for the progress display
			r.addUnreadFile(m)
		}
	default:
		return false
	}
	return true
}

// addUnreadFile adds the file that an error message names to the unreadable files.
func (r *BackupReport) addUnreadFile(m backupOutputLine) {
	cause, number := m.Error.Message, syscall.Errno(0)
	if json.Unmarshal(m.Error.Err, &number) == nil {
		cause = number.Error()
	}
	r.UnreadableFiles = append(r.UnreadableFiles, UnreadableFile{m.Item, cause})
}
