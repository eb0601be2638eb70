package host

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// maxCachedProbeAge is the age up to which the output of a host probe is reused, in a context from WithCachedProbes.
const maxCachedProbeAge = 5 * time.Second

// hostProbeOutput holds the arguments, output and times of one run of the probe script.
type hostProbeOutput struct {
	args         []string
	text         string
	began, ended time.Time
}

type cachedProbesContextKey struct{}

// maxCachedWorkerProbeAge is the age up to which the probe of a host without a raft log is reused, in a context from
// WithCachedWorkerProbes.
const maxCachedWorkerProbeAge = 30 * time.Second

type cachedWorkerProbesContextKey struct{}

// WithCachedWorkerProbes returns a context in which Probe reuses a recent result, as with WithCachedProbes, and keeps the
// results of workers for longer. It is for a run that changes no host.
func WithCachedWorkerProbes(ctx context.Context) context.Context {
	return context.WithValue(WithCachedProbes(ctx), cachedWorkerProbesContextKey{}, true)
}

// WithCachedProbes returns a context in which Probe reuses a recent result, unless a backup run has been started or
// removed on the host since. It is for steps that stop no engine, whose scripts check the machine ID and the run token
// themselves.
func WithCachedProbes(ctx context.Context) context.Context {
	return context.WithValue(ctx, cachedProbesContextKey{}, true)
}

// WithoutCachedProbes returns a context in which Probe asks the host again.
func WithoutCachedProbes(ctx context.Context) context.Context {
	return context.WithValue(ctx, cachedProbesContextKey{}, nil)
}

// isReusable reports whether ctx allows the output to replace a new probe with the given arguments.
func (p *hostProbeOutput) isReusable(ctx context.Context, args []string) bool {
	if ctx.Value(cachedProbesContextKey{}) == nil || !slices.Equal(p.args, args) {
		return false
	}
	maxAge := maxCachedProbeAge
	if ctx.Value(cachedWorkerProbesContextKey{}) != nil && !strings.Contains(p.text, "\nhas_raft=") {
		maxAge = maxCachedWorkerProbeAge
	}
	return time.Since(p.ended) < maxAge
}

// historyLinePattern matches the line of a probe's output that has the host's history.
var historyLinePattern = regexp.MustCompile(`(?m)^history=.*$`)

// withHistory returns a copy of the output, of the same age, that has a cluster's new history. It returns nil if p is
// nil, or is the probe for another cluster.
func (p *hostProbeOutput) withHistory(cluster, history string) *hostProbeOutput {
	const clusterArgument = 3
	if p == nil || p.args[clusterArgument] != cluster {
		return nil
	}
	updated := *p
	updated.text = historyLinePattern.ReplaceAllLiteralString(p.text, "history="+strings.Join(strings.Fields(history), " "))
	return &updated
}

// runOrReuseProbe runs the probe script on the host and caches its output. It returns the cached output instead if ctx allows.
func (h *Host) runOrReuseProbe(ctx context.Context, args ...string) (_ *hostProbeOutput, err error) {
	if last := h.lastProbe.Load(); last != nil && last.isReusable(ctx, args) {
		return last, nil
	}
	out := &hostProbeOutput{args: args, began: time.Now()}
	if out.text, err = h.Output(ctx, ssh.Command{Script: scripts.ProbeHost, Args: args, Root: true}); err != nil {
		h.clearProbeCache()
		return nil, err
	}
	out.ended = time.Now()
	h.lastProbe.Store(out)
	return out, nil
}

func (h *Host) clearProbeCache() { h.lastProbe.Store(nil) }

// platformAndResticFacts returns key=value pairs that name the host's platform and its restic. It takes them from the
// cached probe if that probe found a restic, and otherwise from the output of the command c.
func (h *Host) platformAndResticFacts(ctx context.Context, c ssh.Command) (facts map[string]string, err error) {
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
