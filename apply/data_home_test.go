package apply_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

// startsAway is a swarm that starts db on m3 once it has its scale back. Its volume pgdata is on another node, and m3 makes
// an empty one of that name.
type startsAway struct {
	ports.Observer
	home string // the ID of the node that has its data
	back bool
}

func (a *startsAway) Observe(ctx context.Context) (*state.State, error) {
	st, err := a.Observer.Observe(ctx)
	if err != nil || st.Swarm == nil {
		return st, err
	}
	if s := st.Swarm.Service("db"); s != nil {
		s.Volumes, s.OwnVolumes, s.RunsOn = []string{"pgdata"}, []string{"pgdata"}, []string{a.home}
		if a.back {
			s.RunsOn = []string{"node3"}
		}
		db := st.Swarm.Application("db")
		db.Mounts = []state.DataMount{{Type: state.MountVolume, Source: "pgdata"}}
		for i := range db.Tasks {
			db.Tasks[i].NodeID = s.RunsOn[0]
		}
	}
	return st, nil
}

// TestNoRunEndsWellWithAServiceAwayFromItsData: the run has scaled db to 0 and back, and the swarm has started it on another
// node, on an empty volume. Nothing ties it: so an ordinary stack is. Who took it down has to say that it is not back.
func TestNoRunEndsWellWithAServiceAwayFromItsData(t *testing.T) {
	for name, world := range map[string]func() (w *applytest.World, p *document.Plan, home string){
		"after a backup": func() (*applytest.World, *document.Plan, string) {
			w, p := runtest.WithData(nil)
			return w, p, "node2"
		},
		"after a restore": func() (*applytest.World, *document.Plan, string) {
			w := runtest.WithPlaces()
			return w, runtest.RestorePlan(w, true), "node1"
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, p, home := world()
			process := w.Process()
			runPorts := process.Ports()
			away := &startsAway{Observer: runPorts.Observer, home: home}
			runPorts.Observer = applytest.ObserverFunc(away.Observe)
			w.Hook = func(c applytest.Call) error {
				away.back = away.back || c.Port == "ServiceResumed" || c.Port == "Released"
				return nil
			}
			_, err := apply.Start(t.Context(), runPorts, runtest.Request(p, t.TempDir()))
			if !away.back {
				t.Fatal("db was never scaled back: ", err)
			}
			var failed *apply.RunError
			if !errors.As(err, &failed) || !strings.Contains(failed.Diag.Detail, "m3") {
				t.Errorf("db works on m3 with an empty volume, its data are on %s, and the run ends with: %v\n%s", home, err, runtest.Texts(process, ports.Note))
			}
		})
	}
}

// uploads is a swarm in which proxy, that rests while pgdata is restored, works on m2 with a volume of its own there.
type uploads struct{ ports.Observer }

func (u uploads) Observe(ctx context.Context) (*state.State, error) {
	st, err := u.Observer.Observe(ctx)
	if err != nil || st.Swarm == nil {
		return st, err
	}
	for name, volume := range map[string]string{"db": "pgdata", "proxy": "uploads"} {
		if s := st.Swarm.Service(name); s != nil {
			s.Volumes, s.OwnVolumes = []string{volume}, []string{volume}
		}
	}
	return st, nil
}

// TestARestoredServiceIsToldWhereItsDataAre: pgdata comes back on m1, and db is to start there. proxy rests as well, and has a
// volume of its own on m2: where its owner has tied it to that, it would start nowhere.
func TestARestoredServiceIsToldWhereItsDataAre(t *testing.T) {
	w := runtest.WithPlaces()
	p := runtest.RestorePlan(w, true)
	p.Steps[1].DataRestore.Services = []string{"db", "proxy"}
	ports := w.Process().Ports()
	told := &runtest.Homed{Recoverer: ports.Recoverer}
	ports.Recoverer, ports.Observer = told, applytest.ObserverFunc(uploads{ports.Observer}.Observe)
	if _, err := apply.Start(t.Context(), ports, runtest.Request(p, t.TempDir())); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(map[string]state.Home{"db": state.Home(w.State().Host("m1").Engine.NodeID)}, told.Homes); d != "" {
		t.Error(d)
	}
}

// replicated is a swarm in which db works on m1 and proxy, its replica, on m2. Each has a volume pgdata of its own there.
type replicated struct{ ports.Observer }

func (r replicated) Observe(ctx context.Context) (*state.State, error) {
	st, err := r.Observer.Observe(ctx)
	if err != nil || st.Swarm == nil {
		return st, err
	}
	for name, on := range map[string]string{"db": "node1", "proxy": "node2"} {
		if s := st.Swarm.Service(name); s != nil {
			if s.Volumes, s.OwnVolumes, s.Home = []string{"pgdata"}, []string{"pgdata"}, state.Home(on); s.Replicas > 0 {
				s.Home, s.RunsOn = "", []string{on}
			}
		}
	}
	return st, nil
}

// TestAReplicaIsNotSentToThePrimarysVolume: a database and its replica have a volume pgdata each, on m1 and on m2, and quiesce
// names both. The volume on m1 is restored. The replica has to start on m2 again: on m1 it is the second database on one
// volume, and where its owner has tied it to m2 it starts nowhere. plan knows that: see "a replica that rests has one as well".
func TestAReplicaIsNotSentToThePrimarysVolume(t *testing.T) {
	w := runtest.WithPlaces()
	p := runtest.RestorePlan(w, true)
	p.Steps[1].DataRestore.Services = []string{"db", "proxy"}
	ports := w.Process().Ports()
	told := &runtest.Homed{Recoverer: ports.Recoverer}
	ports.Recoverer, ports.Observer = told, applytest.ObserverFunc(replicated{ports.Observer}.Observe)
	_, err := apply.Start(t.Context(), ports, runtest.Request(p, t.TempDir()))
	if on := told.Homes["proxy"]; told.Homes["db"] != "node1" || on == "node1" {
		t.Errorf("proxy worked on m2, on its own volume, and is sent to %s, onto that of db: %v", on, told.Homes)
	}
	if err != nil {
		t.Errorf("both are where they were, and the run ends with: %v", err)
	}
}

// restedByOthers is a swarm in which another run has brought db to rest right after this one had given it its scale back.
type restedByOthers struct {
	ports.Data
	ports.Observer
	up      bool // db had its tasks
	resumed int  // since then
}

func (r *restedByOthers) ServiceResumed(ctx context.Context, s ports.Shape) (bool, string, error) {
	r.up = true
	return r.Data.ServiceResumed(ctx, s)
}

func (r *restedByOthers) ResumeService(ctx context.Context, s ports.Shape) error {
	if r.up {
		r.resumed++
	}
	return r.Data.ResumeService(ctx, s)
}

func (r *restedByOthers) Observe(ctx context.Context) (*state.State, error) {
	st, err := r.Observer.Observe(ctx)
	if err == nil && st.Swarm != nil && st.Swarm.Service("db") != nil {
		s := st.Swarm.Service("db")
		s.Volumes, s.OwnVolumes, s.RunsOn = []string{"pgdata"}, []string{"pgdata"}, []string{"node2"}
		if r.up {
			s.Home, s.Scale, s.Replicas, s.RunsOn = "node2", "1", 0, nil
		}
	}
	return st, err
}

// TestNoServiceIsWokenThatAnotherRunReads: its data would change while they are read.
func TestNoServiceIsWokenThatAnotherRunReads(t *testing.T) {
	w, p := runtest.WithData(nil)
	ports := w.Process().Ports()
	r := &restedByOthers{Data: ports.Data, Observer: ports.Observer}
	ports.Data, ports.Observer = r, applytest.ObserverFunc(r.Observe)
	if _, err := apply.Start(t.Context(), ports, runtest.Request(p, t.TempDir())); err != nil {
		t.Fatal(err)
	}
	if !r.up || r.resumed > 0 {
		t.Errorf("db was up: %v; it was scaled up %d times since another run took its tasks", r.up, r.resumed)
	}
}

// drained is a swarm whose node2 was drained while db was at rest. Its volume is there, and it may start there alone.
type drained struct {
	ports.Data
	ports.Observer
	back bool
}

// ServiceResumed says what effects.resumed makes of that: the node is ready, so that nothing is waited for.
func (d *drained) ServiceResumed(context.Context, ports.Shape) (bool, string, error) {
	d.back = true
	return true, "db runs 0 of 1 tasks, and the swarm finds no node for the others", nil
}

func (d *drained) Observe(ctx context.Context) (*state.State, error) {
	st, err := d.Observer.Observe(ctx)
	if err != nil || st.Swarm == nil {
		return st, err
	}
	if s := st.Swarm.Service("db"); s != nil {
		s.Volumes, s.OwnVolumes, s.RunsOn = []string{"pgdata"}, []string{"pgdata"}, []string{"node2"}
		if d.back {
			s.Home, s.RunsOn, s.Unplaced = "node2", nil, 1
			db := st.Swarm.Application("db")
			db.Tasks, db.Constraints = nil, state.WithHome(nil, "node2")
			lists.FindPointer(st.Swarm.Nodes, func(n *state.SwarmNode) bool { return n.ID == "node2" }).Availability = state.AvailabilityDrain
		}
	}
	return st, nil
}

// TestNoBackupEndsWellWithItsDatabaseDown: docs/reference/consistency.md: "If the node takes no tasks by then, the run fails and names
// the service". The run does write that down, and drops it at its end, where it asks ServiceResumed once more.
func TestNoBackupEndsWellWithItsDatabaseDown(t *testing.T) {
	w, p := runtest.WithData(nil)
	process := w.Process()
	runPorts := process.Ports()
	d := &drained{Data: runPorts.Data, Observer: runPorts.Observer}
	runPorts.Data, runPorts.Observer = d, applytest.ObserverFunc(d.Observe)
	_, err := apply.Start(t.Context(), runPorts, runtest.Request(p, t.TempDir()))
	if !d.back {
		t.Fatal("db was never scaled back: ", err)
	}
	var failed *apply.RunError
	if !errors.As(err, &failed) || !strings.Contains(failed.Diag.Detail, "db is down: it is waiting for m2, which is drained") {
		t.Errorf("db has no task since the backup, and the run ends with: %v\n%s", err, runtest.Texts(process, ports.Note))
	}
}

// pair is a swarm in which db and proxy both mount a volume pgdata of their node's own.
type pair struct {
	ports.Observer
	on          map[string]state.Home // the ID of the node on which each works, or worked before it was brought to rest
	constraints map[string]string     // of their owner
}

func (p pair) Observe(ctx context.Context) (*state.State, error) {
	st, err := p.Observer.Observe(ctx)
	if err != nil || st.Swarm == nil {
		return st, err
	}
	for _, name := range []string{"db", "proxy"} {
		s := st.Swarm.Service(name)
		if s == nil {
			continue
		}
		s.Volumes, s.OwnVolumes, s.Home = []string{"pgdata"}, []string{"pgdata"}, p.on[name]
		if s.Replicas > 0 && p.on[name] != "" {
			s.Home, s.RunsOn = "", []string{string(p.on[name])}
		}
		if c := p.constraints[name]; c != "" {
			s.Constraints = []string{c}
		}
	}
	return st, nil
}

// TestEveryServiceOfARestoredVolumeFindsIt: docs/how-to/application-data.md says to name every service that uses a place in quiesce,
// so that an application and its cron job are two services of one volume.
func TestEveryServiceOfARestoredVolumeFindsIt(t *testing.T) {
	for name, c := range map[string]struct {
		pair
		want map[string]state.Home
	}{
		// m1 died, and the swarm has started both on m2, on an empty volume. m1 is back, or another machine is, and gets the
		// data. The plan says of both: "After the restore it starts on m1, with the restored data".
		"both were moved to m2": {pair{on: map[string]state.Home{"db": "node2", "proxy": "node2"}}, map[string]state.Home{"db": "node1", "proxy": "node1"}},
		// As after a recovery: the restored swarm does not say where its services worked. Their owner has tied the replica to
		// m2. A second constraint, to m1, lets it start nowhere, and no later plan removes that.
		"a primary and its replica, in a swarm that was restored": {pair{constraints: map[string]string{"db": "node.hostname==m1", "proxy": "node.hostname==m2"}}, map[string]state.Home{"db": "node1"}},
	} {
		t.Run(name, func(t *testing.T) {
			w := runtest.WithPlaces()
			p := runtest.RestorePlan(w, true)
			p.Steps[1].DataRestore.Services = []string{"db", "proxy"}
			ports := w.Process().Ports()
			told := &runtest.Homed{Recoverer: ports.Recoverer}
			c.Observer = ports.Observer
			ports.Recoverer, ports.Observer = told, applytest.ObserverFunc(c.Observe)
			_, err := apply.Start(t.Context(), ports, runtest.Request(p, t.TempDir()))
			if d := cmp.Diff(c.want, told.Homes); d != "" {
				t.Errorf("pgdata is restored on m1, and the services are sent elsewhere (the run ends with: %v): %s", err, d)
			}
		})
	}
}
