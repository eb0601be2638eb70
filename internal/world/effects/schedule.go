package effects

import (
	"context"
	"errors"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/systemd"
)

var _ ports.Scheduler = (*World)(nil)

// Schedule is what a schedule takes along to its host.
type Schedule struct {
	Config   map[string][]byte // the configuration's files, by their names in its directory
	Values   map[string][]byte // secret; by the name of the variable or flag
	Keep     []string          // names of values that are not at hand here, and stay as they are there
	SignKeys map[string][]byte // by the repository's label

	Protection *state.Protection // of its backup block

	StoresIn     string        // the location of the repository in which its runs make backups
	Repositories []string      // labels of those that its runs store in
	Directories  []string      // that its runs read on the host
	Overview     string        // the file that its runs write on the host, or ""
	Commands     bool          // whether commands of the backup run on the host
	Drills       bool          // whether its runs drill applications
	DataTime     time.Duration // that its data and copies may take
	Incremental  bool          // its runs need restic

	Logins    []string // nodes that its runs log in to
	Unreached []string // further such nodes, which this machine can't reach now
	Servers   []string // labels of the SFTP repositories that are to accept its key
}

// ReadySchedule finds what a schedule takes along, and puts the programs on the host.
func (w *World) ReadySchedule(ctx context.Context, s ports.ScheduleAt) error {
	with, err := w.o.Schedule(s.Backup)
	if err != nil {
		return err
	}
	h, err := w.host(s.Node)
	if err != nil {
		return err
	}
	if _, err := h.CarryHelpers(ctx, s.Helpers); err != nil {
		return err
	}
	if _, err = h.EnsureHelper(ctx); err == nil && with.Incremental {
		_, err = h.Restic(ctx)
	}
	return err
}

// PutSchedule puts a schedule with all that it needs on the host, without a rehearsal.
func (w *World) PutSchedule(ctx context.Context, s ports.ScheduleAt) error {
	return w.putSchedule(ctx, s, nil)
}

func (w *World) putSchedule(ctx context.Context, s ports.ScheduleAt, rehearsal *host.Rehearsal) error {
	h, err := w.host(s.Node)
	if err != nil {
		return err
	}
	if s.Host.MachineID == "" {
		return errors.New(s.Node + " did not tell which machine it is, and keys go to no other")
	}
	with, err := w.o.Schedule(s.Backup)
	if err != nil {
		return err
	}
	schedule := w.scheduled(s, with)
	if schedule.Helpers, err = h.CarryHelpers(ctx, s.Helpers); err != nil {
		return err
	}
	schedule.Rehearsal = rehearsal
	if with.Incremental {
		if schedule.Units.Restic, err = h.Restic(ctx); err != nil {
			return err
		}
	}
	return h.PutSchedule(ctx, schedule)
}

// scheduled is a schedule as its host gets it.
func (w *World) scheduled(s ports.ScheduleAt, with Schedule) host.Schedule {
	written := w.writes(with, s.Textfile)
	return host.Schedule{
		Cluster: s.Cluster, Backup: s.Backup, MachineID: s.Host.MachineID, Token: s.Token, Declared: s.Declared, Version: s.Version,
		Config: with.Config, Values: with.Values, Keep: with.Keep, SignKeys: with.SignKeys, StoresIn: with.StoresIn, Protection: with.Protection,
		Units: systemd.ScheduleUnits{At: s.At, TimeZone: s.TimeZone, EverySeconds: s.EverySeconds, Open: openTo(with, written), DataSeconds: int64(with.DataTime / time.Second),
			Paths: written,
			Flags: systemd.ScheduleFlags{Node: s.Node, FreshSeconds: s.FreshSeconds, Exported: s.Exported, Textfile: s.Textfile}},
	}
}

// TakeSchedule takes a schedule away from the host.
func (w *World) TakeSchedule(ctx context.Context, s ports.ScheduleAt) error {
	return w.onHost(s.Node, func(h *host.Host) error { return h.TakeSchedule(ctx, s.Cluster, s.Backup, s.Host.MachineID, s.Token) })
}

// openTo tells what of the host is open to a run: where it writes, since a repository or
// the metrics lie there, and what it reads.
func openTo(with Schedule, written []string) systemd.ScheduleOpen {
	return systemd.ScheduleOpen{
		Home:     anyWithin(written, "/home", "/root", "/run/user"),
		System:   anyWithin(written, "/usr", "/etc", "/boot", "/efi"),
		Tmp:      anyWithin(append(written, with.Directories...), "/tmp", "/var/tmp"),
		Commands: with.Commands,
		Drills:   with.Drills,
	}
}

// writes are the paths on the host that a run writes to.
func (w *World) writes(with Schedule, textfile string) []string {
	list := lists.Filter([]string{textfile, with.Overview}, func(file string) bool { return file != "" })
	for _, label := range with.Repositories {
		if u, err := url.Parse(w.o.Repositories[label].URL); err == nil && u.Scheme == "file" {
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
