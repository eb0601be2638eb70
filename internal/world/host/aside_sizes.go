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

// setAsideMeasureTimeout is how long a host may take to measure the former data that restores have set aside.
const setAsideMeasureTimeout = 2 * time.Second

// MeasureFinishedSetAsideData sets Bytes for the directories of former data that finished restores have set aside. It
// measures them with the function sizes. It skips unfinished restores, because their directories share files with the
// application, so their size does not show how much disk space they take.
func MeasureFinishedSetAsideData(
	ctx context.Context, asides []state.SetAside, sizes func(context.Context, []string, time.Duration) map[string]int64,
) {
	finished := lists.Filter(asides, func(a state.SetAside) bool { return a.DataOf != "" && !a.Unfinished })
	if len(finished) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 2*setAsideMeasureTimeout)
	defer cancel()
	counted := sizes(ctx, lists.Map(finished, func(a state.SetAside) string { return a.Path }), setAsideMeasureTimeout)
	for i, a := range asides {
		asides[i].Bytes = max(a.Bytes, counted[a.Path])
	}
}

// freeSpaceAdvice returns the advice for an error about too little disk space on the host. The advice mentions any data
// that earlier restores have set aside.
func (h *Host) freeSpaceAdvice(ctx context.Context) string {
	lines := h.outputLinesIgnoringErrors(ctx, ssh.Command{
		Script: scripts.ListRunsAndLeftoversPrelude + "dir=$1; list_data_asides", Args: []string{h.pool.stateDir()}, Root: true,
	})
	// Lines without the prefix have fewer fields, so parseDataAsides skips them.
	asides := parseDataAsides(lists.Map(lines, func(line string) string {
		return strings.TrimPrefix(line, "data_aside=")
	}))
	MeasureFinishedSetAsideData(ctx, asides, h.MeasureSizes)
	return state.WithSetAsideCleanupAdvice("Free some space there.", asides)
}
