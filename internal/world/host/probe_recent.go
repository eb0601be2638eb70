package host

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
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

// workerProbeAge is recentProbeAge for a host without a raft log, in a run that changes no host.
const workerProbeAge = 30 * time.Second

type workerProbesKey struct{}

// WithWorkerProbes is WithRecentProbes for a run that changes no host: it probes the workers less often.
func WithWorkerProbes(ctx context.Context) context.Context {
	return context.WithValue(WithRecentProbes(ctx), workerProbesKey{}, true)
}

// WithRecentProbes returns a context in which Probe reuses a recent result, unless a backup's run was begun or removed
// on the host since. It is for steps that stop no engine: their scripts check the machine and the run token themselves.
func WithRecentProbes(ctx context.Context) context.Context {
	return context.WithValue(ctx, recentProbesKey{}, true)
}

func (h *Host) runProbe(ctx context.Context, args ...string) (_ *probeOutput, err error) {
	last := h.lastProbe.Load()
	age := recentProbeAge
	if last != nil && ctx.Value(workerProbesKey{}) != nil && !strings.Contains(last.text, "\nhas_raft=") {
		age = workerProbeAge
	}
	isRecent := last != nil && slices.Equal(last.args, args) && time.Since(last.ended) < age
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

// programFacts returns the key=value lines of the last probe, which names the host's system and its restic. Without a
// probe that has found a restic, they are those of a command.
func (h *Host) programFacts(ctx context.Context, c ssh.Command) (facts map[string]string, err error) {
	var text string
	if last := h.lastProbe.Load(); last != nil && strings.Contains(last.text, "\nrestic_path=") {
		text = last.text
	} else if text, err = h.Output(ctx, c); err != nil {
		return nil, err
	}
	facts = map[string]string{}
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "=")
		facts[key] = value
	}
	return facts, nil
}
