package restic

import (
	"encoding/json"
	"strings"
	"syscall"
)

// Report collects the lines of restic backup --json.
type Report struct {
	Progress func(bytes int64) // is told how much was passed; may be nil

	Content int64    // the size of the files
	Unread  []Unread // the files that are not in the snapshot
	Failure string   // the error with which restic has ended
}

// Unread is a file that restic could not read.
type Unread struct {
	Path  string
	Cause string // "" where restic does not say it, as before 0.17
}

// HasVanished reports whether restic says that the file was removed.
func (u Unread) HasVanished() bool { return strings.HasSuffix(u.Cause, syscall.ENOENT.Error()) }

// Incomplete is the status of a restic that has made a snapshot without some files.
const Incomplete = 3

type message struct {
	Type   string `json:"message_type"`
	Item   string `json:"item"`
	During string `json:"during"`
	Text   string `json:"message"`
	Error  struct {
		Err     json.RawMessage // of restic before 0.17: the number of a system's error
		Message string          `json:"message"`
	} `json:"error"`
	Code      int   `json:"code"`
	BytesDone int64 `json:"bytes_done"`
	Bytes     int64 `json:"total_bytes_processed"`
}

// Line reads a line, and reports whether it was one of the report.
func (r *Report) Line(line string) bool {
	var m message
	if json.Unmarshal([]byte(line), &m) != nil {
		return false
	}
	switch m.Type {
	case "status":
		if r.Progress != nil {
			r.Progress(m.BytesDone)
		}
	case "summary":
		r.Content = m.Bytes
	case "exit_error":
		if m.Code != Incomplete {
			r.Failure = "restic has failed: " + m.Text
		}
	case "error":
		if m.During != "scan" { // which only counts, for the progress
			r.note(m)
		}
	default:
		return false
	}
	return true
}

func (r *Report) note(m message) {
	cause, number := m.Error.Message, syscall.Errno(0)
	if json.Unmarshal(m.Error.Err, &number) == nil {
		cause = number.Error()
	}
	r.Unread = append(r.Unread, Unread{m.Item, cause})
}
