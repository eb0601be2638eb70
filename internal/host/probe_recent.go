package host

import (
	"context"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/host/scripts"
	"github.com/requeen/requeen/internal/host/ssh"
)

// recentProbeAge is the age up to which WithRecentProbes reuses the output of a probe.
const recentProbeAge = 5 * time.Second

// probeOutput is the result of one run of the probe's script.
type probeOutput struct {
	args         []string
	text         string
	began, ended time.Time
}

type recentProbesKey struct{}

// WithRecentProbes returns a context in which Probe reuses a recent result, unless a backup's run was begun or removed
// on the host since. It is for steps that stop no engine: their scripts check the machine and the run token themselves.
func WithRecentProbes(ctx context.Context) context.Context {
	return context.WithValue(ctx, recentProbesKey{}, true)
}

func (h *Host) runProbe(ctx context.Context, args ...string) (_ *probeOutput, err error) {
	last := h.lastProbe.Load()
	isRecent := last != nil && slices.Equal(last.args, args) && time.Since(last.ended) < recentProbeAge
	if isRecent && ctx.Value(recentProbesKey{}) != nil {
		return last, nil
	}
	out := &probeOutput{args: args, began: time.Now()}
	if out.text, err = h.Output(ctx, ssh.Command{Script: scripts.Probe, Args: args, Root: true}); err != nil {
		h.forgetProbe()
		return nil, err
	}
	out.ended = time.Now()
	h.lastProbe.Store(out)
	return out, nil
}

func (h *Host) forgetProbe() { h.lastProbe.Store(nil) }
