package schedule

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/world/host"
)

// probeTime bounds the writing or removal of a probe in one repository.
const probeTime = 30 * time.Second

// PutRehearsed puts a schedule on its host, and rehearses it there. Where the host gives no verdict, the
// probes stay: the runs then look for them before they store anything.
func (room *Room) PutRehearsed(ctx context.Context, s ports.ScheduleAt) (untried []string, err error) {
	h, err := room.Reach.Host(s.Node)
	if err != nil {
		return nil, err
	}
	with, err := room.Reach.Schedule(s.Backup)
	if err != nil {
		return nil, err
	}
	refused, err := room.authorizeAtServers(ctx, h, s, with.Servers)
	if err != nil {
		return nil, err
	}
	rehearsal := &host.Rehearsal{Probe: rand.Text(), Nodes: with.Logins}
	unprobed := room.putProbes(ctx, s, with.Repositories, rehearsal)
	if err := room.putSchedule(ctx, s, rehearsal); err != nil {
		return nil, err
	}
	schedule := room.scheduled(s, with)
	result, err := h.Rehearse(ctx, schedule)
	if err != nil {
		return nil, fmt.Errorf("its rehearsal did not finish: %w", err)
	}
	explainLogins(&result, refused)
	result.Findings = append(result.Findings, unprobed...)
	if err := h.MarkSchedule(ctx, schedule, result.Verdict(with.Unreached)); err != nil {
		return nil, err
	}
	for _, label := range rehearsal.Repositories {
		_ = room.onProbes(ctx, label, func(ctx context.Context, r *repository.Repository) error {
			r.DropProbes(ctx, s.Backup)
			return nil
		})
	}
	return with.Unreached, result.Findings.Err()
}

// putProbes writes the rehearsal's probe into the repositories, and returns a finding for each that takes none.
func (room *Room) putProbes(ctx context.Context, s ports.ScheduleAt, labels []string, rehearsal *host.Rehearsal) (findings diag.Diagnostics) {
	for _, label := range labels {
		err := room.onProbes(ctx, label, func(ctx context.Context, r *repository.Repository) error {
			return r.PutProbe(ctx, s.Backup, rehearsal.Probe)
		})
		if err == nil {
			rehearsal.Repositories = append(rehearsal.Repositories, label)
			continue
		}
		findings = append(findings, diag.Diagnostic{Severity: diag.Error, Code: diag.ScheduleUnrehearsed,
			Summary: fmt.Sprintf("requeen can't check that %s has the same repository %s", s.Node, label),
			Detail:  "This machine can't write there: " + words.Sentence(err.Error()),
			Remedy:  "Make the repository usable from this machine. Then run: requeen apply"})
	}
	return findings
}

func (room *Room) onProbes(ctx context.Context, label string, f func(context.Context, *repository.Repository) error) error {
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	r, err := room.Reach.Repository(ctx, label)
	if err != nil {
		return err
	}
	defer r.Close()
	return f(ctx, r)
}
