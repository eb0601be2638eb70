package cluster_test

import (
	"testing"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

func TestOnlyAnUnintendedChangeOfAddressIsReported(t *testing.T) {
	// at returns the observation of a machine through a node block.
	at := func(block, address, machine string) state.Host {
		return state.Host{Name: block, Address: address, Looked: state.Present, Hostname: machine, MachineID: machine,
			Engine:   state.Engine{Answered: state.Present, DataRoot: "/var/lib/docker", NodeID: machine + "-id", LocalNodeState: "active"},
			SwarmDir: state.SwarmDir{Presence: state.Present, NodeID: machine + "-id"}}
	}
	backup := state.Backup{SwarmID: "swarm"}
	for _, h := range []state.Host{at("w1", "10.0.0.1", "a"), at("w2", "10.0.0.2", "b")} {
		backup.Nodes = append(backup.Nodes,
			state.BackupNode{Name: h.Name, NodeID: h.NodeID(), Hostname: h.Hostname, Address: h.Address, Setup: h.Setup()})
	}
	unreachable := state.Host{Name: "w1", Address: "10.0.0.1", Looked: state.Absent}
	recovered := at("w2", "10.0.0.2", "a")
	recovered.Hostname = "b"
	for name, c := range map[string]struct {
		hosts []state.Host
		want  int
	}{
		"exchanged":                        {[]state.Host{at("w1", "10.0.0.1", "b"), at("w2", "10.0.0.2", "a")}, 2},
		"one has the other's address":      {[]state.Host{unreachable, at("w2", "10.0.0.2", "a")}, 1},
		"corrected":                        {[]state.Host{at("w1", "10.0.0.2", "a"), at("w2", "10.0.0.1", "b")}, 0},
		"the blocks were renamed":          {[]state.Host{at("w2", "10.0.0.1", "a"), at("w1", "10.0.0.2", "b")}, 0},
		"reused beside a new host":         {[]state.Host{at("w1", "10.0.0.1", "c"), at("w2", "10.0.0.2", "a")}, 0},
		"a recovery has moved a node's ID": {[]state.Host{unreachable, recovered}, 0},
	} {
		st := &state.State{Hosts: c.hosts, Swarm: &state.Swarm{ID: "swarm"},
			Repositories: []state.Repository{{Backups: []state.Backup{backup}}}}
		if got := cluster.MisaddressedHosts(st); len(got) != c.want {
			t.Errorf("%s: %d hosts, want %d", name, len(got), c.want)
		}
	}
}
