package restic

import (
	"encoding/json"
	"fmt"
	"strings"
	"syscall"
)

// entrySize is what an entry adds to a tar archive on average: its headers, and half a block of padding.
const entrySize = 1792

// Report collects the lines of restic backup --json.
type Report struct {
	Progress func(bytes int64) // is told how much of the source was passed; may be nil

	Files int64 // directories among them
	// Bytes is the size that a tar archive of the source would have, so that it compares with those of earlier backups.
	Bytes    int64
	Content  int64  // the size of its files alone
	Vanished string // the first file that was removed while the source was read
	Failure  string // the first other error, or the one with which restic has ended
}

type message struct {
	Type   string `json:"message_type"`
	Item   string `json:"item"`
	During string `json:"during"`
	Text   string `json:"message"`
	Error  struct {
		Err     json.RawMessage // of restic before 0.17: the number of a system's error
		Message string          `json:"message"`
	} `json:"error"`
	BytesDone      int64 `json:"bytes_done"`
	Files          int64 `json:"total_files_processed"`
	Bytes          int64 `json:"total_bytes_processed"`
	DirsNew        int64 `json:"dirs_new"`
	DirsChanged    int64 `json:"dirs_changed"`
	DirsUnmodified int64 `json:"dirs_unmodified"`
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
		r.Files = m.Files + m.DirsNew + m.DirsChanged + m.DirsUnmodified
		r.Bytes, r.Content = m.Bytes+r.Files*entrySize, m.Bytes
	case "exit_error":
		r.Failure = "restic has failed: " + m.Text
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
	if hasVanished := strings.HasSuffix(cause, syscall.ENOENT.Error()); hasVanished && r.Vanished == "" {
		r.Vanished = m.Item
	} else if !hasVanished && r.Failure == "" {
		r.Failure = strings.TrimSuffix(fmt.Sprintf("restic can't read %s: %s", m.Item, cause), ": ")
	}
}
