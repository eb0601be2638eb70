package host

import (
	"context"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// asideTime is how long a host may take to count the data that are set aside.
const asideTime = 2 * time.Second

// MeasureAsides sets the sizes of the data that finished restores have set aside, by a host's Sizes. The directories of
// an unfinished restore share files with the application, so their size says nothing about the room that they take.
func MeasureAsides(ctx context.Context, asides []state.SetAside, sizes func(context.Context, []string, time.Duration) map[string]int64) {
	finished := lists.Filter(asides, func(a state.SetAside) bool { return a.DataOf != "" && !a.Unfinished })
	if len(finished) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 2*asideTime)
	defer cancel()
	counted := sizes(ctx, lists.Map(finished, func(a state.SetAside) string { return a.Path }), asideTime)
	for i, a := range asides {
		asides[i].Bytes = max(a.Bytes, counted[a.Path])
	}
}

// roomRemedy returns the remedy for data that don't fit on the host.
func (h *Host) roomRemedy(ctx context.Context) string {
	lines := h.linesUntil(ctx, ssh.Command{Script: scripts.List + "dir=$1; list_data_asides", Args: []string{h.pool.stateDir()}, Root: true})
	asides := parseDataAsides(lists.Map(lines, func(line string) string { return strings.TrimPrefix(line, "data_aside=") })) // the other lines have fewer fields
	MeasureAsides(ctx, asides, h.Sizes)
	return state.WithAsideAdvice("Free some space there.", asides)
}
