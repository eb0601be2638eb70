package shape_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

const (
	newWorker   = "node \"w2\" {\n  address  = \"10.0.0.22\"\n  role     = \"worker\"\n  replaces = [\"w1\"]\n}\n"
	movingBlock = "  applications {}\n  swarm {"
)

// movingSwarm is a swarm whose worker w1 has the stack shop with a volume, and a plain container with another.
func movingSwarm() *state.State {
	st := plantest.Observed(3)
	for i := range st.Hosts {
		st.Hosts[i].Storage = &state.Storage{}
	}
	volume := func(name string) []state.DataMount { return []state.DataMount{{Type: state.MountVolume, Source: name}} }
	st.Host("w1").Storage = &state.Storage{
		Volumes: []state.LocalVolume{{Name: "notes", Driver: "local", Mountpoint: "/volumes/notes"}, {Name: "shop_files", Driver: "local", Mountpoint: "/volumes/shop_files"}},
		Containers: []state.LocalContainer{
			{Name: "notes", Running: true, Image: "notes@sha256:bb", Mounts: volume("notes")},
			{Name: "shop_web.1", Service: "shop_web", Stack: "shop", Running: true, Image: "shop@sha256:aa", Mounts: volume("shop_files")}},
	}
	st.Swarm.Applications = []state.Application{{Name: "shop_web", Stack: "shop", Mode: state.ModeReplicated, Replicas: 1, Image: "shop@sha256:aa",
		Mounts: volume("shop_files"), Tasks: []state.PlannedTask{{Slot: 1, NodeID: plantest.Member(st, "w1").ID, Running: true}}}}
	return st
}

func TestMovedDataAreOneHistory(t *testing.T) {
	moved := func(phase state.MovePhase, sources ...string) *state.Move {
		return &state.Move{Phase: phase, Nodes: []state.MovedNode{{Name: "m3", To: "w1"}}, Sources: sources}
	}
	for name, c := range map[string]struct {
		move      *state.Move
		isOffered bool
	}{
		"no move":           {nil, true},
		"the volume's move": {moved(state.MoveDone, "volume.pgdata"), false},
		"another move":      {moved(state.MoveDone, "volume.blog"), true},
	} {
		p := plantest.PlanOf(t, plantest.Given(t, plantest.HeldCase(name, "", []string{"volume.pgdata"}, func(st *state.State, b *state.Backup) {
			b.Data[0].Node, st.Swarm.Move = "w1", c.move
		}).WithOlderBackup()))
		if strings.Contains(plantest.AllWords(p), "has it as it was on m3") != c.isOffered {
			t.Errorf("%s: want the older copy offered: %v; got:\n%s", name, c.isOffered, plantest.AllWords(p))
		}
	}
}

func TestCutOver(t *testing.T) {
	const all = "catch-up w2, stop-old w1, start-new w2, set-aside w1, retire-old w1"
	replaced := strings.Replace(plantest.Ruled(3, plantest.AllRungs, ""), "  swarm {", movingBlock, 1) + newWorker
	taken := strings.Replace(strings.TrimSuffix(replaced, newWorker), "node \"m2\" {\n", "node \"m2\" {\n  takes = [\"shop\"]\n", 1)
	interrupted := func(m state.Move) func(*plan.Input) {
		m.ID, m.Block, m.Nodes = "move1", "state", []state.MovedNode{{Name: "w1", To: "w2"}}
		m.OldCopies = []state.MovedCopy{{Source: "volume.shop_files", Node: "w1"}}
		return func(in *plan.Input) { in.State.Swarm.Move = &m }
	}
	onWorker := func(c state.LocalContainer) func(*plan.Input) {
		return func(in *plan.Input) {
			storage := in.State.Host("w1").Storage
			storage.Containers = append(storage.Containers, c)
		}
	}
	inPanel := func(others string) func(*plan.Input) {
		return func(in *plan.Input) {
			web := in.State.Swarm.Application("shop_web")
			web.Mounts = append(web.Mounts, plantest.BindMounts("/etc/panel/shop")...)
			onWorker(state.LocalContainer{Name: "panel", Running: true, Mounts: plantest.BindMounts("/etc/panel")})(in)
			onWorker(state.LocalContainer{Name: "other", Running: true, Mounts: plantest.BindMounts(others)})(in)
			in.State.Host("w1").Storage.Paths = []state.LocalPath{{Path: "/etc/panel", Kind: state.PathDirectory}, {Path: "/etc/panel/shop", Kind: state.PathDirectory}}
		}
	}
	for name, c := range map[string]struct {
		config      string
		edit        func(*plan.Input)
		steps, says string
		code        string // of a hazard or refusal, "" for none
	}{
		"a node":         {config: replaced, steps: all, says: "Stops 1 service and 1 container (shop_web and notes)"},
		"an application": {config: taken, steps: "catch-up m2, stop-old w1, start-new m2, set-aside w1, retire-old w1", says: "Stops 1 service (shop_web)"},
		"the old copy":   {config: replaced, steps: all, says: "Sets aside volume.shop_files on w1, so"},
		"an excluded volume": {config: strings.Replace(replaced, "applications {}", "applications {\n    exclude = [\"volume.notes\"]\n  }", 1),
			steps: all, code: "RQ151", says: "does not include volume.notes"},
		"no block for the applications": {config: plantest.Ruled(3, plantest.AllRungs, "") + newWorker, code: "RQ290", says: "applications {}"},
		"no identity": {config: replaced, code: "RQ225", says: "has no identity on this machine",
			edit: func(in *plan.Input) { in.Here.Known, in.Config.Repositories[0].Identity = true, "" }},
		"no identity for the copy ahead": {config: replaced, steps: "archive-data w1, stop m2, archive m2, start m2, verify m2",
			code: "RQ225", says: "can't be used: no such file", edit: func(in *plan.Input) {
				in.Move, in.Here = plan.MoveRequest{Ahead: true}, plan.Here{Known: true, CannotDecrypt: map[string]string{in.Config.Repositories[0].Name: "no such file"}}
			}},
		"an unknown application": {config: strings.Replace(taken, `["shop"]`, `["shpo"]`, 1), code: "RQ290", says: "There is no application shpo"},
		"a new host in a swarm": {config: replaced, code: "RQ290", says: "docker swarm leave",
			edit: func(in *plan.Input) { in.Move.Arriving[0].Engine.LocalNodeState = "active" }},
		"an old host that is off": {config: replaced, code: "RQ290", says: "w1 can't be inspected", edit: func(in *plan.Input) { plantest.Lose(in.State, "w1") }},
		"a constraint that the target does not fulfil": {config: taken, code: "RQ290", says: "m2 does not satisfy node.role==worker",
			edit: func(in *plan.Input) { in.State.Swarm.Applications[0].Constraints = []string{"node.role==worker"} }},
		"a service that names the node's ID": {config: replaced, steps: all, code: "RQ194", says: "w2 does not get the node ID of w1",
			edit: func(in *plan.Input) {
				in.State.Swarm.Applications[0].Constraints = []string{"node.id==" + plantest.Member(in.State, "w1").ID}
			}},
		"a writer of another application": {config: taken, code: "RQ290", says: "volume.shop_files also belongs to importer",
			edit: onWorker(state.LocalContainer{Name: "importer", Running: true, Mounts: []state.DataMount{{Type: state.MountVolume, Source: "shop_files"}}})},
		"a folder in a panel's directory":  {config: taken, steps: "catch-up m2, stop-old w1, start-new m2, set-aside w1, retire-old w1", says: "Stops 1 service (shop_web)", edit: inPanel("/etc/panel")},
		"a folder that another mounts too": {config: taken, code: "RQ290", says: "directory./etc/panel/shop also belongs to other", edit: inPanel("/etc/panel/shop")},
		"interrupted in the stop":          {config: replaced, edit: interrupted(state.Move{Phase: state.MoveStopping}), steps: "go-back w1, " + all},
		"interrupted in the start":         {config: replaced, edit: interrupted(state.Move{Phase: state.MoveStarting, HasStarted: true}), steps: "start-new w2, set-aside w1, retire-old w1", says: "remains unfinished"},
		"interrupted in a return": {config: replaced, edit: interrupted(state.Move{Phase: state.MoveReturning, HasStarted: true}),
			steps: "go-back w1, " + all, code: "RQ152", says: "Data that was written on w2"},
		"a recovery without some data": {config: replaced, edit: interrupted(state.Move{Phase: state.MoveStarting, HasStarted: true, LacksData: true}),
			steps: "start-new w2, set-aside w1, retire-old w1", code: "RQ152", says: "some data did not reach w2"},
		"another plan in an open move": {config: replaced, code: "RQ291", edit: func(in *plan.Input) {
			interrupted(state.Move{Phase: state.MoveRestoring})(in)
			in.Move = plan.MoveRequest{}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			in := plantest.Given(t, plantest.Golden{Config: c.config, State: movingSwarm()})
			arriving := plantest.Observed(3)
			plantest.WipedHost(arriving, "w1")
			arriving.Host("w1").Name = "w2"
			in.Move = plan.MoveRequest{CutOver: true, Arriving: []state.Host{*arriving.Host("w2")}}
			if c.edit != nil {
				c.edit(&in)
			}
			p := plantest.PlanOf(t, in)
			var steps []string
			for _, s := range p.Steps {
				steps = append(steps, string(s.Kind)+" "+s.Node)
			}
			codes := map[string]bool{"": len(p.Hazards)+len(p.Unmet) == 0}
			for _, h := range p.Hazards {
				codes[h.Code] = true
			}
			for _, u := range p.Unmet {
				codes[u.Code] = true
			}
			if got := strings.Join(steps, ", "); got != c.steps || !codes[c.code] || !strings.Contains(plantest.AllWords(p), c.says) {
				t.Errorf("want the steps %q, the code %q and the words %q; got %q in:\n%s", c.steps, c.code, c.says, got, plantest.AllWords(p))
			}
		})
	}
}

func TestAnInterruptedCutOverHasNoStrangers(t *testing.T) {
	config := strings.Replace(plantest.Ruled(3, plantest.AllRungs, "  prune_nodes = true\n"), "  swarm {", movingBlock, 1) + newWorker
	in := plantest.Given(t, plantest.Golden{Config: config, State: movingSwarm()})
	swarm := in.State.Swarm
	swarm.Move = &state.Move{ID: "move1", Block: "state", Phase: state.MoveStarting, Nodes: []state.MovedNode{{Name: "w1", To: "w2"}}}
	swarm.Nodes = append(swarm.Nodes, state.SwarmNode{ID: "w2id", Hostname: "node6", Role: "worker", Availability: "active", Status: "ready", Addr: "10.0.0.22"})
	swarm.Applications[0].Tasks[0].NodeID = "w2id"
	report, err := status.Judge(status.Input{Config: in.Config, State: in.State, Now: in.Now})
	if err != nil {
		t.Fatal(err)
	}
	for command, text := range map[string]string{
		"plan":               plantest.AllWords(plantest.PlanOf(t, in)),
		"plan -refresh-only": fmt.Sprint(plan.FindDrift(in.Config, in.State, in.Now).Differs),
		"status":             fmt.Sprint(report.Findings),
	} {
		isFalse := func(claim string) bool { return strings.Contains(text, claim) }
		if !strings.Contains(text, "The cut-over from w1 to w2") || slices.ContainsFunc([]string{"not in the configuration", "docker swarm leave", "No backup holds"}, isFalse) {
			t.Errorf("%s says:\n%s", command, text)
		}
	}
}

func TestCutOverWithOtherCredentialsNeedsApproval(t *testing.T) {
	config := strings.Replace(plantest.Ruled(3, plantest.AllRungs, ""), "  swarm {", movingBlock, 1) + newWorker
	for _, others := range [][]string{nil, {"AWS_ACCESS_KEY_ID"}} {
		in := plantest.Given(t, plantest.Golden{Config: config, State: movingSwarm()})
		in.Move.CutOver = true
		in.State.Swarm.Move = &state.Move{ID: "move1", Block: "state", Phase: state.MoveRetiring, Nodes: []state.MovedNode{{Name: "w1", To: "w2"}}}
		installed := plantest.Placed("state")
		installed.OtherCredentials = others
		in.State.Host("w1").Schedules = []state.HostSchedule{installed}
		p := plantest.PlanOf(t, in)
		if asks := slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool { return h.Code == "RQ518" }); asks != (others != nil) {
			t.Errorf("with the other credentials %v:\n%s", others, plantest.AllWords(p))
		}
	}
}
