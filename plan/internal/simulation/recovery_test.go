package simulation

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// lostThree is a world of managers m1, m2 and m3 that hold raft state and of which
// none is up.
func lostThree() *cluster.Cluster {
	w := three(false)
	for i, n := range w.Membership.Nodes {
		n.Declared.Role = schema.RoleManager
		n.Host = state.Host{Name: n.Declared.Name, Looked: state.Present, Service: state.Service{Unit: "docker.service"},
			SwarmDir: state.SwarmDir{Presence: state.Present, NodeID: n.Declared.Name, HasKey: true, HasRootCA: true, HasRaft: true}}
		w.Quorum.Voters[i].Up, w.Quorum.Voters[i].Leader = false, false
	}
	return w
}

func recoveryStep(kind document.Kind, node string) document.Step {
	return document.Step{Kind: kind, Node: node, NodeID: node, Recovery: "r"}
}

func joins(node string, keep bool) document.Step {
	s := recoveryStep(document.Join, node)
	s.Join = &document.JoinAs{Role: schema.RoleManager, Keep: keep}
	return s
}

// forced is a whole plan that forces m1.
func forced() []document.Step {
	return []document.Step{recoveryStep(document.Hold, "m1"), recoveryStep(document.Prepare, "m1"), recoveryStep(document.Fence, "m2"), recoveryStep(document.Fence, "m3"), recoveryStep(document.Restore, "m1"),
		recoveryStep(document.Start, "m1"), recoveryStep(document.Init, "m1"), joins("m2", true), joins("m3", true), recoveryStep(document.Check, "m1")}
}

// leftOut leaves a step out.
func leftOut(steps []document.Step, i int) []document.Step {
	return append(append([]document.Step{}, steps[:i]...), steps[i+1:]...)
}

// putIn adds a step in a place.
func putIn(steps []document.Step, i int, s document.Step) []document.Step {
	return append(append(append([]document.Step{}, steps[:i]...), s), steps[i:]...)
}

// judged simulates hand-made steps as a plan and gives what Check says.
func judged(steps []document.Step, w *cluster.Cluster, r *document.Recovery) error {
	p := &document.Plan{Recovery: r}
	s := Begin(w)
	if r != nil {
		s.Rung, s.GivenUp = r.Rung, r.Asked
	}
	for i, step := range steps {
		step.ID = i + 1
		_ = s.Step(step) // what is wrong is for Check to find
		step.Margin = s.Margin()
		p.Steps = append(p.Steps, step)
	}
	return Check(Begin(w), p, w)
}

// TestTheSimulationRefusesBadRecoveries: each of these breaks an invariant of every
// plan, which the error names.
func TestTheSimulationRefusesBadRecoveries(t *testing.T) {
	out := func(w *cluster.Cluster, name string) *cluster.Cluster {
		w.Membership.Node(name).Host = state.Host{Name: name, Looked: state.Absent}
		return w
	}
	whole, force := forced(), func() *document.Recovery { return &document.Recovery{ID: "r", Rung: document.RungForce, Node: "m1"} }
	unfenced := force()
	unfenced.Unfenced = []document.Unfenced{{Node: "m3", Address: "10.0.0.13:2377"}}
	alone := leftOut(leftOut(whole, 8), 3) // nothing of m3
	running := lostThree()
	running.Quorum.Voters[1].Up = true
	waiting := lostThree()
	waiting.Membership.Nodes[1].State.State = cluster.NodeActive
	loose := lostThree()
	loose.Membership.Nodes[2].Host.Service.Unit = "" // nothing can hold it
	well := three(true)
	for name, c := range map[string]struct {
		steps []document.Step
		world *cluster.Cluster
		r     *document.Recovery
		want  string // "" for a plan that is right
	}{
		"whole":               {whole, lostThree(), force(), ""},
		"one is out of reach": {alone, out(lostThree(), "m3"), unfenced, ""},
		"restored over":       {putIn(leftOut(whole, 0), 1, recoveryStep(document.Hold, "m1")), lostThree(), &document.Recovery{ID: "r", Rung: document.RungRestore, Node: "m1"}, ""},

		"held while a quorum is up":        {[]document.Step{recoveryStep(document.Hold, "m2")}, well, force(), "fenced while a quorum is up"},
		"fenced while a quorum is up":      {[]document.Step{recoveryStep(document.Fence, "m1")}, well, force(), "fenced while a quorum is up"},
		"read before it is held":           {leftOut(whole, 0), lostThree(), force(), "before the node is fenced"},
		"not prepared":                     {leftOut(whole, 1), lostThree(), force(), "the new directory is prepared"},
		"a fence is left out":              {leftOut(whole, 3), lostThree(), force(), "nothing keeps m3 from starting: two clusters with one ID"},
		"the swap is left out":             {leftOut(whole, 4), lostThree(), force(), "before its prepared directory is in place"},
		"the start is left out":            {leftOut(whole, 5), lostThree(), force(), "and its engine runs"},
		"joined before anybody leads":      {leftOut(whole, 6), lostThree(), force(), "a swarm without a quorum"},
		"never let go":                     {leftOut(whole, 8), lostThree(), force(), "m3 is fenced, and not released by the end"},
		"a manager runs":                   {leftOut(whole, 2), running, force(), "nothing keeps m2 from starting"},
		"a manager waits for a quorum":     {leftOut(whole, 2), waiting, force(), "nothing keeps m2 from starting"},
		"not probed":                       {alone, out(lostThree(), "m3"), force(), "m3 can't be fenced, and is not probed"},
		"forced twice":                     {putIn(whole, 7, recoveryStep(document.Init, "m1")), lostThree(), force(), "two clusters with one ID"},
		"an old manager is started beside": {putIn(alone, 6, recoveryStep(document.Start, "m3")), loose, unfenced, "two clusters with one ID"},
		"a check before anybody leads":     {putIn(whole, 0, recoveryStep(document.Check, "m1")), lostThree(), force(), "needs a running swarm"},
		"unlocked without a quorum":        {[]document.Step{recoveryStep(document.Unlock, "m1")}, lostThree(), &document.Recovery{ID: "r", Rung: document.RungStart}, "hangs the engine"},
	} {
		err := judged(c.steps, c.world, c.r)
		switch {
		case c.want == "" && err != nil:
			t.Errorf("%s: %v", name, err)
		case c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)):
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

// answering is a swarm of m1 and m2 that answers, beside which m3 holds state of
// before.
func answering() *cluster.Cluster {
	w := lostThree()
	w.Observed.Swarm = &state.Swarm{Epoch: "later"}
	w.Quorum.Voters = w.Quorum.Voters[:2]
	w.Quorum.Voters[0].Up, w.Quorum.Voters[0].Leader, w.Quorum.Voters[1].Up = true, true, true
	return w
}

// TestTheSimulationRefusesBadReturns: into a swarm that answers nobody comes with
// state that it does not know, and none is left held.
func TestTheSimulationRefusesBadReturns(t *testing.T) {
	grow := &document.Recovery{ID: "r", Rung: document.RungGrow}
	for name, c := range map[string]struct {
		steps []document.Step
		want  string
	}{
		"whole":              {[]document.Step{recoveryStep(document.Fence, "m3"), joins("m3", true)}, ""},
		"over its state":     {[]document.Step{joins("m3", true)}, "joins over state that is not set aside"},
		"only held":          {[]document.Step{recoveryStep(document.Hold, "m3"), joins("m3", true)}, "joins over state that is not set aside"},
		"started as it is":   {[]document.Step{recoveryStep(document.Start, "m3")}, "two clusters with one ID"},
		"left held":          {[]document.Step{recoveryStep(document.Fence, "m3")}, "m3 is fenced, and not released by the end"},
		"a member is fenced": {[]document.Step{recoveryStep(document.Fence, "m2"), joins("m2", true)}, "fenced while a quorum is up"},
	} {
		err := judged(c.steps, answering(), grow)
		switch {
		case c.want == "" && err != nil:
			t.Errorf("%s: %v", name, err)
		case c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)):
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

// TestTheSimulationKeepsTheLastCopy: what a cut run has copied is removed only where
// the state lies elsewhere too.
func TestTheSimulationKeepsTheLastCopy(t *testing.T) {
	cleaned := document.Step{Kind: document.CleanUp, Node: "m2", NodeID: "m2", Backup: "state", Run: "one"}
	other := cleaned
	other.Run = "two"
	for name, c := range map[string]struct {
		edit  func(w *cluster.Cluster)
		steps []document.Step
		want  string
	}{
		"the last":             {func(*cluster.Cluster) {}, []document.Step{cleaned}, "the last known copy"},
		"the last of two":      {func(w *cluster.Cluster) { copiedBy(w, "two") }, []document.Step{cleaned, other}, "the run two on m2 is removed, but is the last"},
		"one of two":           {func(w *cluster.Cluster) { copiedBy(w, "two") }, []document.Step{cleaned}, ""},
		"not whole":            {func(w *cluster.Cluster) { w.Membership.Nodes[1].Host.Runs[0].CopyIntact = false }, []document.Step{cleaned}, ""},
		"a directory is whole": {func(w *cluster.Cluster) { w.Membership.Nodes[2].Host = lostThree().Membership.Nodes[2].Host }, []document.Step{cleaned}, ""},
		"a backup is there": {func(w *cluster.Cluster) {
			w.Observed.Repositories = []state.Repository{{Backups: []state.Backup{{Cluster: w.Declared.Cluster.Name, Verified: "raft"}}}}
		}, []document.Step{cleaned}, ""},
		"a backup is damaged": {func(w *cluster.Cluster) {
			w.Observed.Repositories = []state.Repository{{Backups: []state.Backup{{Cluster: w.Declared.Cluster.Name, Verified: "raft", Problem: &state.Problem{}}}}}
		}, []document.Step{cleaned}, "the last known copy"},
		"a manager answers": {func(w *cluster.Cluster) { w.Observed.Swarm = &state.Swarm{} }, []document.Step{cleaned}, ""},
	} {
		w := three(false)
		copiedBy(w, "one")
		c.edit(w)
		err := judged(c.steps, w, nil)
		switch {
		case c.want == "" && err != nil:
			t.Errorf("%s: %v", name, err)
		case c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)):
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

func copiedBy(w *cluster.Cluster, run string) {
	w.Membership.Nodes[1].Host.Runs = append(w.Membership.Nodes[1].Host.Runs, state.HostRun{ID: run, CopyIntact: true})
}
