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

// MeasureCopies returns what each of the directories holds, without IDs. The result is zero for one that the host
// can't read, or can't count within the limit.
func (h *Host) MeasureCopies(ctx context.Context, dirs []string, limit time.Duration) []state.LocalCopy {
	seconds := strconv.FormatFloat(limit.Seconds(), 'f', 3, 64)
	copies := make([]state.LocalCopy, len(dirs))
	for _, line := range h.linesUntil(ctx, ssh.Command{Script: scripts.LocalCopies, Args: []string{seconds}, Stdin: pathLines(dirs), Root: true}) {
		index, rest, _ := strings.Cut(line, " ")
		number, err := strconv.Atoi(index)
		if err != nil || number < 0 || number >= len(dirs) {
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
