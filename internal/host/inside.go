package host

import (
	"context"
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/host/scripts"
	"github.com/requeen/requeen/internal/host/ssh"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
)

// Inside returns the mounts with their faults, as the containers' own processes have them. It needs no program in an image.
func (h *Host) Inside(ctx context.Context, machineID string, mounts []state.LiveMount) ([]state.LiveMount, error) {
	mounts = lists.Filter(mounts, func(m state.LiveMount) bool { return !strings.ContainsAny(m.Target+m.Path, "\x00\n\r") })
	var input strings.Builder
	for _, m := range mounts {
		fmt.Fprintf(&input, "%d\n%s\n%s\n", m.Process, m.Target, m.Path)
	}
	out, err := h.Output(ctx, ssh.Command{Script: scripts.Inside, Args: []string{machineID}, Stdin: strings.NewReader(input.String()), Root: true})
	if err != nil {
		return nil, h.refused(err)
	}
	for line := range strings.Lines(out) {
		var number int
		var inside, outside string
		var owner, firstInside, first, count uint64
		if _, err := fmt.Sscan(line, &number, &inside, &owner, &outside, &owner, &firstInside, &first, &count); err != nil || number < 0 || number >= len(mounts) {
			return nil, fmt.Errorf("%s: unexpected answer about a mount: %q", h.Target().Name, line)
		}
		mounts[number].IsOutdated, mounts[number].HasForeignOwner = inside != outside, owner < first || owner-first >= count
	}
	return mounts, nil
}
