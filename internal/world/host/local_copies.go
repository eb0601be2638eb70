package host

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// MeasureDirectories returns the size and the newest modification time of the files in each directory, in the order of dirs.
// It leaves the IDs empty. The entry is zero for a directory that the host can't read, or can't measure within limit.
func (h *Host) MeasureDirectories(ctx context.Context, dirs []string, limit time.Duration) []state.LocalCopy {
	seconds := strconv.FormatFloat(limit.Seconds(), 'f', 3, 64)
	copies := make([]state.LocalCopy, len(dirs))
	command := ssh.Command{
		Script: scripts.MeasureDirectories, Args: []string{seconds}, Stdin: pathsAsInputLines(dirs), Root: true,
	}
	for _, line := range h.outputLinesIgnoringErrors(ctx, command) {
		index, rest, _ := strings.Cut(line, " ")
		number, ok := parseIndex(index, len(dirs))
		if !ok {
			continue
		}
		c := &copies[number]
		size, changed, _ := strings.Cut(rest, " ")
		c.IsEmpty = rest == "empty"
		if bytes, err := strconv.ParseInt(size, 10, 64); err == nil && changed != "0" {
			c.Bytes, c.ChangedAt = bytes, unixTime(changed)
		}
	}
	return copies
}
