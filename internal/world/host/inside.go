package host

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// Inside returns the mounts with their faults, as the containers' own processes have them. It needs no program in an image.
func (h *Host) Inside(ctx context.Context, machineID string, mounts []state.LiveMount) ([]state.LiveMount, error) {
	mounts = lists.Filter(mounts, func(m state.LiveMount) bool { return !strings.ContainsAny(m.Target+m.Path, "\x00\n\r") })
	var input strings.Builder
	for _, m := range mounts {
		fmt.Fprintf(&input, "%d\n%s\n%s\n%d\n", m.Process, m.Target, m.Path, m.StartedAt.Unix())
	}
	out, err := h.Output(ctx, ssh.Command{Script: scripts.Inside, Args: []string{machineID}, Stdin: strings.NewReader(input.String()), Root: true})
	if err != nil {
		return nil, h.refused(err)
	}
	for line := range strings.Lines(out) {
		var number int
		if _, err := fmt.Sscanf(line, "unreadable %d", &number); err == nil && number >= 0 && number < len(mounts) {
			mounts[number].IsUnreadable = true
			continue
		}
		var inside, outside string
		var owner, firstInside, first, count int64
		var changed float64
		var hasFiles bool
		if _, err := fmt.Sscan(line, &number, &inside, &owner, &changed, &outside, &owner, &changed, &firstInside, &first, &count, &hasFiles); err != nil || number < 0 || number >= len(mounts) {
			return nil, fmt.Errorf("%s: unexpected answer about a mount: %q", h.Target().Name, line)
		}
		m := &mounts[number]
		m.IsOutdated, m.HostOwner, m.UserOffset = inside != outside, owner, first-firstInside
		m.Seen, m.ChangedAt = &state.MountedPlace{Owner: owner - m.UserOffset, HasFiles: hasFiles}, time.UnixMilli(int64(changed*1000))
		if owner < first || owner-first >= count {
			m.Seen.Owner = state.ForeignOwner
		}
	}
	return mounts, nil
}
