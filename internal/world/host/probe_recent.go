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
	// recordChanges is the value of Host.recordChanges before the records in text were read.
	recordChanges int64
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

// AllowsCachedWorkerProbes reports whether ctx is from WithCachedWorkerProbes.
func AllowsCachedWorkerProbes(ctx context.Context) bool {
	return ctx.Value(cachedWorkerProbesContextKey{}) != nil
}

// WithCachedProbes returns a context in which Probe reuses a recent result, unless a backup run that may stop the
// engine has been started or removed since. It is for steps that stop no engine, whose scripts check the machine ID and
// the run token themselves.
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
	if AllowsCachedWorkerProbes(ctx) && !strings.Contains(p.text, "\nhas_raft=") {
		maxAge = maxCachedWorkerProbeAge
	}
	return time.Since(p.ended) < maxAge
}

// recordsPattern matches the part of a probe's output that scripts.ProbeRecords prints too.
var recordsPattern = regexp.MustCompile(`(?ms)^records_begin=$.*^records_end=$`)

// runOrReuseProbe runs the probe script on the host and caches its output. If ctx allows, it returns the cached output
// instead, in which only the records are read again, and only if requeen has changed them since.
func (h *Host) runOrReuseProbe(ctx context.Context, args ...string) (out *hostProbeOutput, err error) {
	last, recordChanges := h.lastProbe.Load(), h.recordChanges.Load()
	switch {
	case last == nil || !last.isReusable(ctx, args):
		out = &hostProbeOutput{args: args, began: time.Now()}
		out.text, err = h.Output(ctx, ssh.Command{Script: scripts.ProbeHost, Args: args, Root: true})
		out.ended = time.Now()
	case last.recordChanges != recordChanges:
		out, err = h.withCurrentRecords(ctx, *last)
	default:
		return last, nil
	}
	if err != nil {
		h.clearProbeCache()
		return nil, err
	}
	out.recordChanges = recordChanges
	h.lastProbe.Store(out)
	return out, nil
}

// withCurrentRecords returns a probe's output, of the same age, with the records that the host has now.
func (h *Host) withCurrentRecords(ctx context.Context, p hostProbeOutput) (*hostProbeOutput, error) {
	text, err := h.Output(ctx, ssh.Command{Script: scripts.ProbeRecords, Args: p.args, Root: true})
	if err != nil {
		return nil, err
	}
	records := recordsPattern.FindString(text)
	if records == "" {
		return nil, errCutShort
	}
	p.text = recordsPattern.ReplaceAllLiteralString(p.text, records)
	return &p, nil
}

func (h *Host) clearProbeCache() { h.lastProbe.Store(nil) }

// noteChangedRecords makes the next probe read the host's records again.
func (h *Host) noteChangedRecords() { h.recordChanges.Add(1) }

// noteChangedBackupRun is called when a backup run has been started or removed. Such a run may stop and start the
// engine, unless ctx is that of a plan that changes no host.
func (h *Host) noteChangedBackupRun(ctx context.Context) {
	h.noteChangedRecords()
	if !AllowsCachedWorkerProbes(ctx) {
		h.clearProbeCache()
	}
}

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
