// Package schedule puts schedules and their ssh keys on hosts, and takes them away.
package schedule

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/systemd"
)

// Effects does the steps of schedules.
type Effects struct{ Reach *reach.Reach }

// ReadySchedule finds what a schedule takes along, and puts the programs on the host.
func (room *Effects) ReadySchedule(ctx context.Context, s ports.ScheduleAt) error {
	with, err := room.installationFor(ctx, s)
	if err != nil {
		return err
	}
	h, err := room.Reach.Host(s.Node)
	if err != nil {
		return err
	}
	if _, err := h.UploadHelpersForPlatforms(ctx, s.Helpers); err != nil {
		return err
	}
	if _, err = h.EnsureHelper(ctx); err == nil && with.Incremental {
		_, err = h.EnsureRestic(ctx)
	}
	return err
}

func (room *Effects) hostAndInstallation(ctx context.Context, s ports.ScheduleAt) (host.Machine, reach.ScheduleInstallation, error) {
	h, err := room.Reach.Host(s.Node)
	if err != nil {
		return nil, reach.ScheduleInstallation{}, err
	}
	if s.Host.MachineID == "" {
		return nil, reach.ScheduleInstallation{}, errors.New(s.Node + " did not report its machine ID, so requeen sends it no keys")
	}
	with, err := room.installationFor(ctx, s)
	return h, with, err
}

// scheduledWithPrograms uploads the programs that a schedule needs, and returns the schedule with their paths.
func (room *Effects) scheduledWithPrograms(
	ctx context.Context, h host.Machine, s ports.ScheduleAt, with reach.ScheduleInstallation, rehearsal *host.Rehearsal,
) (schedule host.Schedule, err error) {
	schedule = room.scheduled(s, with)
	schedule.Rehearsal = rehearsal
	if schedule.Helpers, err = h.UploadHelpersForPlatforms(ctx, s.Helpers); err == nil && with.Incremental {
		schedule.Units.Restic, err = h.EnsureRestic(ctx)
	}
	return schedule, err
}

// scheduled is a schedule as its host gets it.
func (room *Effects) scheduled(s ports.ScheduleAt, with reach.ScheduleInstallation) host.Schedule {
	written := room.writes(with, s.Textfile)
	return host.Schedule{
		Cluster: s.Cluster, Backup: s.Backup, MachineID: s.Host.MachineID, Token: s.Token, Declared: s.Declared, Version: s.Version,
		Config: with.ConfigFiles, Values: with.SecretValues, Keep: with.PreservedValueNames, SignKeys: with.SignKeysByRepository,
		StoresIn: with.PrimaryRepositoryLocation, Protection: with.Protection,
		Units: systemd.ScheduleUnits{At: s.At, TimeZone: s.TimeZone, EverySeconds: s.EverySeconds, Open: openTo(with, written), DataSeconds: int64(with.DataTimeLimit / time.Second),
			Paths: written, WALEverySeconds: s.WALEverySeconds,
			Flags: systemd.ScheduleFlags{Node: s.Node, FreshSeconds: s.FreshSeconds, Exported: s.Exported, Textfile: s.Textfile}},
	}
}

// TakeSchedule takes a schedule away from the host.
func (room *Effects) TakeSchedule(ctx context.Context, s ports.ScheduleAt) error {
	return room.Reach.OnHost(s.Node, func(h host.Machine) error { return h.TakeSchedule(ctx, s.Cluster, s.Backup, s.Host.MachineID, s.Token) })
}

// openTo tells what of the host is open to a run: where it writes, since a repository or
// the metrics lie there, and what it reads.
func openTo(with reach.ScheduleInstallation, written []string) systemd.ScheduleOpen {
	return systemd.ScheduleOpen{
		Home:     anyWithin(written, "/home", "/root", "/run/user"),
		System:   anyWithin(written, "/usr", "/etc", "/boot", "/efi"),
		Tmp:      anyWithin(append(written, with.HostDirectoriesToRead...), "/tmp", "/var/tmp"),
		Commands: with.HasHostCommands,
		Drills:   with.RunsDrills,
	}
}

// writes are the paths on the host that a run writes to.
func (room *Effects) writes(with reach.ScheduleInstallation, textfile string) []string {
	list := lists.Filter([]string{textfile, with.HTMLOverviewPath}, func(file string) bool { return file != "" })
	for _, label := range with.RepositoryLabels {
		if u, err := url.Parse(room.Reach.Repositories[label].URL); err == nil && u.Scheme == "file" {
			list = append(list, u.Path)
		}
	}
	return list
}

// anyWithin tells whether one of the paths is one of the directories, or lies in it.
func anyWithin(paths []string, dirs ...string) bool {
	return slices.ContainsFunc(paths, func(p string) bool {
		return slices.ContainsFunc(dirs, func(d string) bool { return strings.HasPrefix(path.Clean(p)+"/", d+"/") })
	})
}

// probeTime bounds the writing or removal of a probe in one repository.
const probeTime = 30 * time.Second

// PutSchedule puts a schedule on its host, and rehearses it there. Where the host gives no verdict, the
// probes stay: the runs then look for them before they store anything.
func (room *Effects) PutSchedule(ctx context.Context, s ports.ScheduleAt) (untried []string, err error) {
	h, with, err := room.hostAndInstallation(ctx, s)
	if err != nil {
		return nil, err
	}
	if s.Credentials.MustKeepVersions {
		if err := room.refuseKeyThatDeletesVersions(ctx, s, with); err != nil {
			return nil, err
		}
	}
	if len(s.Credentials.Replaced) > 0 {
		if err := room.tryCredentials(ctx, h, s, with); err != nil {
			return nil, err
		}
	}
	refused, err := room.authorizeAtSFTPServers(ctx, h, s, with.SFTPRepositoryLabels)
	if err != nil {
		return nil, err
	}
	rehearsal := &host.Rehearsal{ProbeToken: rand.Text(), Nodes: with.LoginNodes}
	unprobed := room.putProbes(ctx, s, with.RepositoryLabels, rehearsal)
	schedule, err := room.scheduledWithPrograms(ctx, h, s, with, rehearsal)
	if err != nil {
		return nil, err
	}
	if err := h.PutSchedule(ctx, schedule); err != nil {
		return nil, err
	}
	result, err := h.RunPreflightCheck(ctx, schedule)
	if err != nil {
		return nil, fmt.Errorf("its preflight check did not finish: %w", err)
	}
	addLoginFailuresToFindings(&result, refused)
	room.adviseReplacingCredentials(&result, with)
	result.Findings = append(result.Findings, unprobed...)
	if err := h.RecordPreflightVerdict(ctx, schedule, result.Verdict(with.UnreachableLoginNodes)); err != nil {
		return nil, err
	}
	room.removeProbes(ctx, s, rehearsal)
	return with.UnreachableLoginNodes, result.Findings.Err()
}

func (room *Effects) removeProbes(ctx context.Context, s ports.ScheduleAt, rehearsal *host.Rehearsal) {
	for _, label := range rehearsal.Repositories {
		_ = room.onProbes(ctx, label, func(ctx context.Context, r *repository.Repository) error {
			r.RemoveScheduleProbes(ctx, s.Backup)
			return nil
		})
	}
}

// putProbes writes the rehearsal's probe into the repositories, and returns a finding for each that takes none.
func (room *Effects) putProbes(ctx context.Context, s ports.ScheduleAt, labels []string, rehearsal *host.Rehearsal) (findings diag.Diagnostics) {
	for _, label := range labels {
		err := room.onProbes(ctx, label, func(ctx context.Context, r *repository.Repository) error {
			return r.PutScheduleProbe(ctx, s.Backup, rehearsal.ProbeToken)
		})
		if err == nil {
			rehearsal.Repositories = append(rehearsal.Repositories, label)
			continue
		}
		findings = append(findings, diag.Diagnostic{Severity: diag.Error, Code: diag.ScheduleUnrehearsed,
			Summary: fmt.Sprintf("requeen can't check that %s uses the same repository %q", s.Node, label),
			Detail:  "This machine can't write to the repository: " + words.Sentence(err.Error()),
			Remedy:  "Make the repository usable from this machine. Then run: requeen apply"})
	}
	return findings
}

func (room *Effects) onProbes(ctx context.Context, label string, f func(context.Context, *repository.Repository) error) error {
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	return room.onRepository(ctx, label, f)
}

func (room *Effects) onRepository(ctx context.Context, label string, f func(context.Context, *repository.Repository) error) error {
	r, err := room.Reach.OpenRepository(ctx, label)
	if err != nil {
		return err
	}
	defer r.Close()
	return f(ctx, r)
}
