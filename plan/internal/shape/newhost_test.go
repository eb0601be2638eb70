package shape_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// succession is an old host with a service and a container, and the new host that gets them.
type succession struct {
	old, next *state.Host
	service   *state.Application
	ports     []string // of the container
	cluster   string   // lines of the cluster block
}

func (s *succession) config(text string) string {
	block := strings.Index(text, "cluster \"")
	at := block + strings.Index(text[block:], "{") + 1
	return text[:at] + "\n" + s.cluster + "\n" + text[at:]
}

// planBackup records the old host in a backup whose volume was on a node, after an edit of both hosts.
func (s *succession) backUp(st *state.State, node string, edit func(*succession)) state.Backup {
	b := plantest.WithFound(st, time.Hour, "volume.pg "+node)
	service := plantest.DbService()
	service.Tasks[0].FormerNodeID = plantest.IDOf(node)
	s.old, s.next, s.service = &state.Host{MachineID: "lost", Address: "10.0.0.99", SwarmDir: state.SwarmDir{HasRaft: true}}, st.Host(node), &service
	s.edit(edit)
	lists.FindPointer(b.Nodes, func(n *state.BackupNode) bool { return n.Name == node }).Setup = s.old.Setup()
	b.Containers = []state.BackupContainer{plantest.HeldContainer("notes", node, nil)}
	b.Containers[0].Ports = s.ports
	b.Opening = &state.Opening{Store: &state.Store{Applications: []state.Application{service}}}
	return b
}

func (s *succession) edit(edit func(*succession)) {
	s.old.Engine.DataRoot, s.next.Engine.DataRoot, s.next.MachineID, s.next.Storage = "/var/lib/docker", "/var/lib/docker", "new", &state.Storage{}
	s.next.Addresses = []state.InterfaceAddress{{Interface: "eth0", Prefix: s.next.Address + "/24"}, {Interface: "eth1", Prefix: "10.9.0.5/24"}}
	edit(s)
}

var successions = map[string]func(*testing.T, func(*succession)) *document.Plan{
	"recovery": func(t *testing.T, edit func(*succession)) *document.Plan {
		var s succession
		g := plantest.Of("recovery", "", func(st *state.State) {
			plantest.Lost(st)
			for _, name := range []string{"m1", "m2", "m3"} {
				plantest.Wiped(st, name)
			}
			plantest.Keep(st, s.backUp(st, "m1", edit))
		})
		return plantest.Protected(t, g.With(s.config(plantest.Ruled(3, plantest.AllRungs, ""))), "")
	},
	"refill": func(t *testing.T, edit func(*succession)) *document.Plan {
		var s succession
		g := plantest.ReplacedWorker(func(st *state.State) {
			plantest.Keep(st, s.backUp(st, "w1", edit))
			s.service.Constraints = st.Swarm.Applications[0].Constraints
			st.Swarm.Applications[0] = *s.service
		})
		return plantest.Protected(t, g.With(s.config(g.Config)), "")
	},
	"move": func(t *testing.T, edit func(*succession)) *document.Plan {
		st, arriving := movingSwarm(), plantest.Observed(3)
		plantest.WipedHost(arriving, "w1")
		s := succession{old: st.Host("w1"), next: arriving.Host("w1"), service: &st.Swarm.Applications[0]}
		s.next.Name = "w2"
		s.edit(edit)
		s.old.Storage.Containers[0].Ports = s.ports
		in := plantest.Given(t, plantest.Golden{Config: s.config(strings.Replace(plantest.Ruled(3, plantest.AllRungs, ""), "  swarm {", movingBlock, 1) + newWorker), State: st})
		in.Move = plan.MoveRequest{CutOver: true, Arriving: []state.Host{*s.next}}
		return plantest.PlanOf(t, in)
	},
}

func TestANewHostIsComparedWithTheOldOne(t *testing.T) {
	const remapped = "/var/lib/docker/100000.100000"
	for name, c := range map[string]struct {
		edit       func(*succession)
		code, says string
	}{
		"no difference": {edit: func(*succession) {}},
		"userns-remap is gone": {func(s *succession) {
			s.old.Engine.DataRoot, s.old.IDRanges = remapped, state.IDRanges{UserIDs: "100000:70000 500000:10", GroupIDs: "100000:70000"}
		}, diag.HostUnfit, "echo dockremap:500000:10 >>/etc/subuid"},
		"userns-remap is new": {func(s *succession) { s.next.Engine.DataRoot = remapped }, diag.HostUnfit, `remove "userns-remap"`},
		"the same userns-remap": {edit: func(s *succession) {
			s.old.Engine.DataRoot, s.next.Engine.DataRoot = remapped, "/srv/docker/100000.100000"
		}},
		"a mount in the data root": {func(s *succession) {
			s.next.Engine.DataRoot, s.service.Mounts = "/srv/docker", append(s.service.Mounts, plantest.BindMounts("/var/lib/docker/containers")...)
		}, diag.HostUnfit, `"data-root": "/var/lib/docker"`},
		"a service's port": {func(s *succession) { s.service.Ports, s.next.TakenPorts = []string{"22/tcp"}, []string{"22/tcp"} }, diag.HostUnfit, "port 22/tcp"},
		"a routed port on loopback": {edit: func(s *succession) {
			s.service.Ports, s.next.TakenPorts = []string{"53/udp"}, []string{"127.0.0.53:53/udp"}
		}},
		"a task's port on loopback": {func(s *succession) {
			s.service.HostPorts, s.next.TakenPorts = []string{"53/udp"}, []string{"127.0.0.53:53/udp"}
		}, diag.HostUnfit, "port 53/udp"},
		"a container's port": {func(s *succession) { s.ports, s.next.TakenPorts = []string{"127.0.0.1:80/tcp"}, []string{"80/tcp"} }, diag.HostUnfit, "notes publishes port 80/tcp"},
		"a port on another address": {edit: func(s *succession) {
			s.ports, s.next.TakenPorts = []string{"127.0.0.1:53/udp"}, []string{"127.0.0.53:53/udp", "53/tcp"}
		}},
		"a mounted file of the system": {func(s *succession) {
			s.next.LacksSystemPaths = []string{"/etc/timezone", "/dev/dri"}
			s.service.Mounts = append(s.service.Mounts, plantest.BindMounts("/etc/timezone")...)
		}, diag.HostDiffers, "mounts /etc/timezone."},
		"a file of the system that nothing mounts": {edit: func(s *succession) { s.next.LacksSystemPaths = []string{"/etc/timezone"} }},
		"the lost host's listen_addr":              {func(s *succession) { s.cluster = `listen_addr = "eth7"` }, diag.HostUnfit, `listen_addr = "eth0:2377"`},
		"an interface that is there":               {edit: func(s *succession) { s.cluster, s.old.SwarmDir.DataPathAddr = `data_path_addr = "eth1"`, "10.9.0.1" }},
		"a separate data path":                     {func(s *succession) { s.old.SwarmDir.DataPathAddr = "10.9.0.1" }, diag.HostDiffers, `data_path_addr = "eth1"`},
		"a narrow listen address": {func(s *succession) { s.old.SwarmDir.HasRaft, s.old.SwarmDir.ListenAddr = true, "10.0.0.99:2377" },
			diag.HostDiffers, "would listen on all"},
		"a public address": {func(s *succession) {
			s.next.Address, s.next.Addresses[0].Prefix = "203.0.113.7", "203.0.113.7/24"
		}, diag.HostDiffers, "the public address 203.0.113.7"},
		"address pools": {func(s *succession) { s.old.Engine.AddressPools = `{"base": "10.8.0.0/16", "size": 24}` },
			diag.HostDiffers, `"default-address-pools": [{"base": "10.8.0.0/16", "size": 24}]`},
		"no record": {edit: func(s *succession) { s.old.Engine.DataRoot, s.next.Engine.DataRoot = "", remapped }},
	} {
		for way, planned := range successions {
			t.Run(name+" in a "+way, func(t *testing.T) {
				p := planned(t, c.edit)
				codes := slices.Concat(lists.Map(p.Hazards, func(h document.Hazard) string { return h.Code }), lists.Map(p.Unmet, func(u cluster.Unmet) string { return u.Code }))
				codes = lists.SortedUnique(lists.Filter(codes, func(code string) bool { return code == diag.HostUnfit || code == diag.HostDiffers }))
				arrives := slices.ContainsFunc(p.Steps, func(s document.Step) bool { return s.Kind == document.RestoreVolume || s.Kind == document.StopOld })
				if strings.Join(codes, " ") != c.code || arrives == (c.code == diag.HostUnfit) || !strings.Contains(plantest.AllWords(p), c.says) {
					t.Errorf("want the code %q and the words %q; the data arrive: %t; got:\n%s", c.code, c.says, arrives, plantest.AllWords(p))
				}
			})
		}
	}
}

func TestNoSwarmIsInitializedAtAnAmbiguousAddress(t *testing.T) {
	for _, creates := range []bool{true, false} {
		g := plantest.Of("behind a NAT", "", func(st *state.State) {
			plantest.Lost(st)
			for _, name := range []string{"m1", "m2", "m3"} {
				plantest.Wiped(st, name)
				st.Host(name).Addresses = []state.InterfaceAddress{{Interface: "eth0", Prefix: "10.8.0.5/24"}, {Interface: "eth1", Prefix: "10.9.0.5/24"}}
			}
			if !creates {
				plantest.Keep(st, plantest.BackedUp(time.Hour, ""))
			}
		})
		in := plantest.Given(t, g.With(plantest.Ruled(3, plantest.AllRungs, "")))
		in.Create = creates
		if p := plantest.PlanOf(t, in); len(p.Steps) > 0 || !strings.Contains(plantest.AllWords(p), `listen_addr = "eth0"`) {
			t.Errorf("with -create=%t: %s", creates, plantest.AllWords(p))
		}
	}
}

func TestAnOlderBackupShowsUsernsRemapByItsDataRoot(t *testing.T) {
	p := plantest.Protected(t, plantest.ReplacedWorker(func(st *state.State) {
		st.Host("w1").Engine.DataRoot = "/var/lib/docker"
		st.Repositories[0].Backups[0].DataRoots = map[string]string{"w1": "/var/lib/docker/231072.231072"}
	}), "")
	if !strings.Contains(plantest.AllWords(p), "dockremap:231072:65536") {
		t.Error(plantest.AllWords(p))
	}
}

func TestAMoveNamesAVolumeInTheWay(t *testing.T) {
	p := successions["move"](t, func(s *succession) { s.next.Storage.Volumes = []state.LocalVolume{{Name: "shop_files"}} })
	if !strings.Contains(plantest.AllWords(p), "w2 already has a volume shop_files") || len(p.Steps) == 0 {
		t.Error(plantest.AllWords(p))
	}
}
