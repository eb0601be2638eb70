package simcluster

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// RecordRun is record_run.sh. It replaces the history, so that observations and snapshots can share it.
func (l *login) RecordRun(ctx context.Context, _, id string, at time.Time) (*state.HostHistory, error) {
	return ask(ctx, l, "RecordRun", func(m *machine) *state.HostHistory {
		history := state.HostHistory{Lineage: m.machineID[:12]}
		run := state.RememberedRun{ID: id, Serial: 1, At: at.UTC().Truncate(time.Second)}
		if old := m.records.History; old != nil {
			history.Lineage, run.Serial = old.Lineage, old.Runs[len(old.Runs)-1].Serial+1
			history.Runs = lists.Filter(old.Runs, func(r state.RememberedRun) bool { return r.ID != id })
		}
		history.Runs = append(history.Runs, run)
		history.Runs = history.Runs[max(0, len(history.Runs)-state.MaxRememberedRuns):]
		m.records.History = &history
		return &history
	})
}

// Snapshot implements simulator.Snapshotter.
func (c *Cluster) Snapshot(name string) (bootFromIt func(hasNewMachineID bool)) {
	defer c.lock()()
	m := c.host(name)
	disk := m.copyOfDisk()
	return func(hasNewMachineID bool) {
		defer c.lock()()
		running := m.node.swarm
		*m = *disk.copyOfDisk()
		if hasNewMachineID {
			m.machineID = c.newID()[:32]
		}
		if isOnlyManager := running != nil && len(running.raft.Members) == 1; isOnlyManager {
			m.node.swarm = c.startSwarm(m.node.log)
		}
		m.boot()
	}
}

// copyOfDisk returns the machine as it would be after a power cut.
func (m *machine) copyOfDisk() *machine {
	disk := *m
	disk.root, disk.staging, disk.records = m.root.image(), m.staging.image(), m.copyOfRecords()
	disk.volumes, disk.images, disk.staged = maps.Clone(m.volumes), maps.Clone(m.images), maps.Clone(m.staged)
	disk.undos = maps.Clone(m.undos)
	disk.resticPasswords, disk.node.peers = maps.Clone(m.resticPasswords), slices.Clone(m.node.peers)
	disk.containers = lists.Map(m.containers, func(o *container) *container { return new(*o) })
	disk.stopEngine()
	return &disk
}

// image returns a copy in which the directories keep their identities.
func (n *inode) image() *inode {
	copied := *n
	copied.entries = maps.Clone(n.entries)
	for name, entry := range n.entries {
		copied.entries[name] = entry.image()
	}
	return &copied
}
