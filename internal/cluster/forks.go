package cluster

import (
	"cmp"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
)

// HostFork is a host whose data does not continue what is stored of it, with the sources that one restore brings back.
type HostFork struct {
	state.Fork
	Node    string
	Sources []*Source
}

// ForkOf returns how a source fails to continue what is stored of it, or nil.
func (bh *BackupHistory) ForkOf(s *Source, now time.Time) *state.Fork {
	if s.IsOldCopy() || s.Durability.IsDisposable() {
		return nil
	}
	q := forkQuery{node: s.Node, source: s.ID(), now: now}
	return bh.forks.get(q, func() *state.Fork { return lineage.NewContinuity(bh.Observed, now).ForkOf(q.node, q.source) })
}

type forkQuery struct {
	node, source string
	now          time.Time
}

// Forks returns the hosts that went back to a snapshot, or have a twin.
func (c *Cluster) Forks(now time.Time) (forks []HostFork) {
	for _, s := range slices.Concat(c.Sources.All, c.sourcesOfLostSwarm()) {
		fork := c.History.ForkOf(s, now)
		if fork == nil {
			continue
		}
		fork = cmp.Or(c.newerForkOfFiles(s, fork, now), fork)
		at := slices.IndexFunc(forks, func(f HostFork) bool {
			return f.Node == s.Node && f.Backup == fork.Backup && f.IsByTwin == fork.IsByTwin
		})
		if at < 0 {
			at, forks = len(forks), append(forks, HostFork{Fork: *fork, Node: s.Node})
		}
		if forks[at].Sources = append(forks[at].Sources, s); fork.Missed.At.After(forks[at].Missed.At) {
			forks[at].Fork = *fork
		}
	}
	return forks
}

// sourcesOfLostSwarm returns the sources of the newest backups that can't be discovered, because no swarm answers.
func (c *Cluster) sourcesOfLostSwarm() (sources []*Source) {
	if c.Observed.Swarm != nil {
		return nil
	}
	isListed := map[string]bool{}
	for _, s := range c.Sources.All {
		isListed[s.ID()] = true
	}
	for _, block := range c.Declared.Backups {
		isWhole := func(b *state.Backup) bool { return b.Backup == block.Name && !b.IsPartial() }
		newest, whole := c.History.newestOfBlock(block.Name), c.History.NewestUsableBackup(isWhole)
		for _, d := range slices.Concat(cmp.Or(newest, &state.Backup{}).Data, cmp.Or(whole, &state.Backup{}).Data) {
			if (d.Run != nil || d.Missing) && d.Dump == nil && !d.IsLeftBehind && !isListed[d.ID()] {
				isListed[d.ID()] = true
				sources = append(sources, &Source{Kind: d.Kind, Name: d.Name, Block: block.Name, Node: d.Node, Durability: d.Durability})
			}
		}
	}
	return sources
}

// newerForkOfFiles returns the fork of a dumped database's files, unless the dump has newer data. Their restore ends both.
func (c *Cluster) newerForkOfFiles(dump *Source, own *state.Fork, now time.Time) *state.Fork {
	for _, s := range c.Sources.All {
		if dump.Dump == nil || s.Node != dump.Node || !s.hasFilesOf(dump.Dump.Service) {
			continue
		}
		if fork := c.History.ForkOf(s, now); fork != nil && fork.IsByTwin == own.IsByTwin && !own.Missed.At.After(fork.Missed.At) {
			return fork
		}
	}
	return nil
}

// ForkOfSource returns the fork that includes a source, or nil.
func ForkOfSource(forks []HostFork, id string) *HostFork {
	return lists.FindPointer(forks, func(f *HostFork) bool { return slices.Contains(f.SourceIDs(), id) })
}

// ForkOfDatabase returns the fork that includes the files of a database, or nil.
func ForkOfDatabase(forks []HostFork, name string) *HostFork {
	return lists.FindPointer(forks, func(f *HostFork) bool { return f.hasFilesOf(name) })
}

func (f HostFork) hasFilesOf(database string) bool {
	return slices.ContainsFunc(f.Sources, func(s *Source) bool { return s.hasFilesOf(database) })
}

func (s *Source) hasFilesOf(database string) bool {
	return s.Dump == nil && slices.ContainsFunc(s.Databases, func(db state.Database) bool { return db.Name == database })
}

// WithoutSources returns what is left of the fork after a restore of some sources. A database is restored by its files, or
// by a dump in the same backups.
func (f HostFork) WithoutSources(isRestored func(id string) bool) HostFork {
	restored := lists.Filter(f.Sources, func(s *Source) bool { return isRestored(s.ID()) })
	isDumpOf := func(dump, files *Source) bool { return dump.Dump != nil && files.hasFilesOf(dump.Dump.Service) }
	f.Sources = lists.Filter(f.Sources, func(s *Source) bool {
		return !slices.ContainsFunc(restored, func(r *Source) bool {
			return r == s || isDumpOf(s, r) || isDumpOf(r, s) && r.Block == s.Block
		})
	})
	return f
}

// SourceIDs returns the sorted IDs of the fork's sources.
func (f HostFork) SourceIDs() []string { return lists.SortedUnique(lists.Map(f.Sources, (*Source).ID)) }

// Reason returns the fork's cause as a clause.
func (f HostFork) Reason() string {
	if f.IsByTwin {
		return "another machine runs as " + f.Node + ", and has stored its own data at " + words.Second(f.Missed.At.UTC())
	}
	return f.Node + " went back to a snapshot, or another machine runs as " + f.Node + ": " + f.DescribeTimes()
}

// Remedy returns the commands that restore the newer data, and that accept the host's. A twin's data is not offered.
func (f HostFork) Remedy(c *Cluster, advisor cmdline.Advisor) string {
	accept := "requeen apply -backup " + cmdline.Approve(diag.HostForked+":"+f.Node)
	if f.IsByTwin {
		return "Switch that machine off, and then go on with what " + f.Node + " has: " + accept
	}
	restored := lists.Filter(f.Sources, func(s *Source) bool { return s.Dump == nil || !f.hasFilesOf(s.Dump.Service) })
	ids := lists.SortedUnique(lists.Map(restored, (*Source).ID))
	named := lists.FindPointer(c.History.ReadableManifestsOfSwarm(), func(b *state.Backup) bool { return b.ID == f.Backup })
	restore := c.History.WithStoredCommits(cmp.Or(named, &state.Backup{ID: f.Backup}).RestoreOf(ids...))
	if f.missesWholeBackup(c, named) {
		if whole := cmdline.ApplyRestore(restore.Backup); advisor.Refusal(whole) == "" {
			restore = whole
		}
	}
	return "To restore the newer data: " + advisor.Offer(restore) + ". Or to go on with what " + f.Node +
		" has, once any twin is off: " + accept
}

// missesWholeBackup reports whether all that a backup holds is newer than what the cluster has, as on a single server.
func (f HostFork) missesWholeBackup(c *Cluster, b *state.Backup) bool {
	if b == nil || len(c.Declared.Nodes) > 1 || b.IsPartial() {
		return false
	}
	return !slices.ContainsFunc(b.Data, func(d state.BackupData) bool {
		isMissed := slices.Contains(f.SourceIDs(), d.ID()) && c.Observed.Host(f.Node).History.Lacks(b.ID, d.Run)
		return !isMissed && d.Kind != state.DataImage && !d.Durability.IsDisposable()
	})
}

// Unmet returns the fork as a goal that no plan reaches by itself.
func (f HostFork) Unmet(c *Cluster, advisor cmdline.Advisor) Unmet {
	return Unmet{Code: diag.HostForked, Node: f.Node, About: Goal{Value: f.Node + " has the newest data"},
		Reason: f.Reason() + ". Backups of " + words.Some(f.SourceIDs()) + " do not become latest.", Remedy: f.Remedy(c, advisor)}
}
