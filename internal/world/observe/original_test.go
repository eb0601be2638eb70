package observe

import (
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func TestACopyRefusesAHostOfItsOriginal(t *testing.T) {
	repositories := []state.Repository{{Backups: []state.Backup{
		{ID: "damaged"},
		{ID: "newest", SwarmID: "prod", Nodes: []state.BackupNode{{Name: "m1", Address: "10.0.0.11", Hostname: "one"}}},
		{ID: "older", SwarmID: "prod", Nodes: []state.BackupNode{{Name: "m1", Address: "10.0.0.9", Hostname: "retired"}}},
	}}}
	for _, c := range []struct {
		name, address, hostname, engineSwarm, diskSwarm string
		isRefused                                       bool
	}{
		{"a manager at another address", "192.0.2.1", "one", "prod", "", true},
		{"a worker, or a stopped engine", "10.0.0.12", "two", "", "prod", true},
		{"a node that has lost its swarm state", "10.0.0.11", "one", "", "", true},
		{"the same address in another network", "10.0.0.11", "staging", "", "", false},
		{"the same hostname", "10.0.1.5", "one", "", "", false},
		{"an emptied host that the original has given up", "10.0.0.9", "retired", "", "", false},
		{"a host in the copy's swarm", "10.0.0.11", "one", "staging", "staging", false},
		{"an unreachable host", "10.0.0.11", "", "", "", false},
	} {
		cfg := &schema.Config{Nodes: []schema.Node{{Name: "m1", Address: c.address}}}
		hosts := []state.Host{{Name: "m1", Hostname: c.hostname}}
		hosts[0].Engine.ClusterID, hosts[0].SwarmDir.ClusterID = c.engineSwarm, c.diskSwarm
		if err := checkNoHostIsOfOriginal(cfg, hosts, repositories); err != nil {
			t.Errorf("%s, of a cluster that is no copy: %v", c.name, err)
		}
		cfg.Cluster.CopyOf = &schema.CopyOf{Cluster: "prod"}
		if err := checkNoHostIsOfOriginal(cfg, hosts, repositories); (err != nil) != c.isRefused {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func TestACopyRecognizesAHostOfItsOriginalAtAnotherAddress(t *testing.T) {
	backups := []state.Backup{{ID: "newest", SwarmID: "prod",
		Nodes: []state.BackupNode{{Name: "m1", Address: "10.0.0.11", Hostname: "one"}},
		Data:  []state.BackupData{{Node: "m1", Machine: state.MachineMark("original")}, {Node: "m1"}}}}
	for _, c := range []struct {
		hostname, machineID string
		isRefused           bool
	}{{"one", "original", true}, {"staging", "original", false}, {"one", "new", false}, {"one", "", false}} {
		evidence := evidenceOfOriginal(&state.Host{Hostname: c.hostname, MachineID: c.machineID}, "192.0.2.1", backups)
		if (evidence != "") != c.isRefused {
			t.Errorf("%+v: %q", c, evidence)
		}
	}
}
