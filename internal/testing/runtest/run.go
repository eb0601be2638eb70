package runtest

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/plan/document"
)

// Points counts every place at which a run can be cut: before and after each
// call of a port, between the stages of a store, and around each journal write.
type Points struct {
	N, At int
	Where string
	Do    func() error
}

func (p *Points) reach(where string) error {
	p.N++
	if p.N != p.At {
		return nil
	}
	p.Where = where
	return p.Do()
}

func (p *Points) Attach(w *applytest.World, q apply.Request) apply.Request {
	w.Hook = func(c applytest.Call) error { return p.reach(c.Port + " " + c.Stage) }
	return WithFault(q, func(stage, kind string) error { return p.reach("journal " + kind + " " + stage) })
}

// Resume runs again, as requeen apply does: from the unfinished journal where
// there is one.
func Resume(t *testing.T, w *applytest.World, q apply.Request) (*applytest.Process, apply.Result, error) {
	t.Helper()
	w.Hook = nil
	q = WithFault(q, nil)
	p := w.Process()
	j, found, err := apply.Resume(q.JournalRoot, q.Plan.Cluster)
	if err != nil {
		t.Fatal(err)
	}
	if found && (j.Digest != q.Digest || string(j.PlanBytes) != string(q.PlanBytes)) {
		t.Errorf("the journal gives another plan: %+v", j)
	}
	res, err, _ := Start(p, q)
	return p, res, err
}

type CutWorld struct {
	Autolock bool
	LockLife time.Duration // of a dead process's lock
	Away     time.Duration // between the cut and the next apply
	Down     bool          // the host's unit is killed with the program
}

func (c CutWorld) Make() *applytest.World {
	w := applytest.New(3)
	w.Autolock, w.LockLife = c.Autolock, c.LockLife
	return w
}

func (c CutWorld) String() string {
	return fmt.Sprintf("autolock=%v,lock=%v,away=%v,down=%v", c.Autolock, c.LockLife, c.Away, c.Down)
}

func AllUp(w *applytest.World) bool {
	for _, h := range w.State().Hosts {
		if h.Service.ActiveState != "active" || h.Engine.LocalNodeState != "active" {
			return false
		}
	}
	return true
}

// Homed keeps what a release is told of the nodes that have the data.
type Homed struct {
	ports.Recoverer
	Homes map[string]state.Home
}

func (h *Homed) Release(ctx context.Context, d ports.DataRestore) error {
	h.Homes = d.Homes
	return h.Recoverer.Release(ctx, d)
}

var Digest = "sha256:" + strings.Repeat("ab", 32)

// ThePlan is a backup of m2, as package plan makes it for the world.
func ThePlan(w *applytest.World) *document.Plan {
	st := w.State()
	p := &document.Plan{FormatVersion: 1, Cluster: applytest.ClusterName, SwarmID: applytest.SwarmID, PlannedAt: st.ObservedAt,
		Summary: "1 backup", Fingerprint: document.Fingerprint{SwarmID: applytest.SwarmID, Autolock: w.Autolock}}
	for _, n := range st.Swarm.Nodes {
		p.Fingerprint.Managers = append(p.Fingerprint.Managers,
			document.ManagerPrint{NodeID: n.ID, Name: n.Hostname, Reachable: true, MustNotLead: n.ID == "node2"})
	}
	h := st.Host("m2")
	p.Fingerprint.Hosts = []document.HostPrint{{Name: "m2", MachineID: h.MachineID, HostKey: h.HostKey, NodeID: "node2", ClusterID: applytest.SwarmID}}
	p.Fingerprint.NewestBackups = []document.BackupPrint{{Backup: "state", Repository: "offsite", MaxAgeSeconds: 86400}}
	add := func(k document.Kind, seconds int) {
		p.Steps = append(p.Steps, document.Step{ID: len(p.Steps) + 1, Kind: k, Node: "m2", NodeID: "node2", Backup: "state",
			Repository: "offsite", Reason: "because", Risk: document.Safe, Margin: document.Margin{Managers: 3, Up: 2, Quorum: 2}, TimeoutSeconds: seconds})
	}
	add(document.Stop, 60)
	add(document.Archive, 120)
	add(document.Start, 120)
	if w.Autolock {
		add(document.Unlock, 120)
	}
	add(document.Verify, 3600)
	return p
}

// Request is a run of the plan with journals under root.
func Request(p *document.Plan, root string) apply.Request {
	n := 0
	return apply.Request{Plan: p, Digest: Digest, PlanBytes: []byte(p.Summary), JournalRoot: root,
		NewID: func(now time.Time) string {
			n++
			return fmt.Sprintf("%s-%06x", now.Format("20060102T150405Z"), n)
		},
		ToolVersion: "test", Owner: "op@laptop 1"}
}

// Start runs and, where the hook panics, is killed there.
func Start(p *applytest.Process, q apply.Request) (res apply.Result, err error, killed bool) {
	defer func() {
		if v := recover(); v != nil {
			if _, ok := v.(Kill); !ok {
				panic(v)
			}
			p.Kill()
			killed = true
		}
	}()
	res, err = apply.Start(context.Background(), p.Ports(), q)
	return res, err, false
}

// Kill is the panic that stands for the end of the process.
type Kill struct{}

func MustEnd(t *testing.T, w *applytest.World, backups int) {
	t.Helper()
	for _, wrong := range w.End(backups) {
		t.Error(wrong)
	}
}

func Texts(p *applytest.Process, kind ports.EventType) string {
	var b strings.Builder
	for _, e := range p.Events {
		if e.Type == kind {
			fmt.Fprintf(&b, "%d %s %s %s%s\n", e.Step, e.Kind, e.Node, e.Text, e.Error)
		}
	}
	return b.String()
}

// Elsewhere is a request of a plan as another machine makes it, with a journal of its own.
func Elsewhere(t *testing.T, p *document.Plan) apply.Request {
	q := Request(p, t.TempDir())
	q.Digest, q.Owner = "sha256:"+strings.Repeat("cd", 32), "schedule@m3 7"
	q.NewID = func(now time.Time) string { return now.Format("20060102T150405Z") + "-ffffff" }
	return q
}

// Once calls f at the first call of a port.
func Once(w *applytest.World, port, stage string, f func()) {
	called := false
	w.Hook = func(c applytest.Call) error {
		if c.Port == port && c.Stage == stage && !called {
			called = true
			f()
		}
		return nil
	}
}

func KillAfter(w *applytest.World, port string) {
	w.Hook = func(c applytest.Call) error {
		if c.Port == port && c.Stage == applytest.After {
			panic(Kill{})
		}
		return nil
	}
}
