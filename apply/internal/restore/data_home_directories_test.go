package restore_test

import (
	"cmp"
	"context"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

// directories is a swarm in which services mount no volumes, but directories of the nodes on which they work.
type directories struct {
	ports.Observer
	on map[string]state.Home
}

func (d directories) Observe(ctx context.Context) (*state.State, error) {
	st, err := d.Observer.Observe(ctx)
	if err != nil || st.Swarm == nil {
		return st, err
	}
	for name, on := range d.on {
		if s := st.Swarm.Service(name); s != nil && s.Replicas == 0 {
			s.Home = on // as the engine's client ties it when it takes its tasks away
		}
	}
	return st, nil
}

// TestEachServiceStartsWhereItsDirectoryIs: db has /srv/pg of m1 mounted, and proxy /etc/app of m2.
// Both directories are restored at once, and each service starts on its own node. So does one that
// rests for the volume of another one, and has a directory as well.
func TestEachServiceStartsWhereItsDirectoryIs(t *testing.T) {
	const backup = "20260228T030000Z-bbbbbb"
	for name, onM1 := range map[string]document.DataRestore{
		"two directories":                  {Kind: "directory", Name: "pg", Path: "/srv/pg", Services: []string{"db"}},
		"another's volume and a directory": {Kind: "volume", Name: "pg", Volume: "pgdata", Services: []string{"db"}},
	} {
		t.Run(name, func(t *testing.T) {
			w, place := applytest.New(3), "m1 "+onM1.Kind+".pg"
			w.Places = map[string]*applytest.Place{place: {Holds: "now"}, "m2 directory.etc": {Holds: "now"}}
			w.Apps = map[string]*applytest.App{"db": {Uses: place, Scale: 1}, "proxy": {Uses: "m2 directory.etc", Scale: 1}}
			w.AddBackupOf("offsite", "state", backup, place, "m2 directory.etc")
			p := runtest.RestorePlan(w, true)
			onM1.ID, onM1.Backup, onM1.Replace = p.Steps[1].DataRestore.ID, backup, true
			p.Steps[1].DataRestore = &onM1
			ports, worked := w.Process().Ports(), map[string]state.Home{"db": "node1", "proxy": "node2"}
			told := &runtest.Homed{Recoverer: ports.Recoverer}
			ports.Recoverer, ports.Observer = told, applytest.ObserverFunc(directories{ports.Observer, worked}.Observe)
			if _, err := apply.Start(t.Context(), ports, runtest.Request(p, t.TempDir())); err != nil {
				t.Error(err)
			}
			for name, on := range worked {
				if sent := told.Homes[name]; sent != "" && sent != on { // "" is where it was
					t.Errorf("the directory of %s is on %s, and it is sent to %s", name, on, sent)
				}
			}
		})
	}
}

// moved is a swarm in which db works on m3, on the volume pgdata of m3, until it is sent elsewhere.
type moved struct {
	ports.Observer
	told *runtest.Homed
}

func (m moved) Observe(ctx context.Context) (*state.State, error) {
	st, err := m.Observer.Observe(ctx)
	if err != nil || st.Swarm == nil {
		return st, err
	}
	if s := st.Swarm.Service("db"); s != nil {
		s.Volumes, s.OwnVolumes = []string{"pgdata"}, []string{"pgdata"}
		if s.Home = "node3"; s.Replicas > 0 {
			s.Home, s.RunsOn = "", []string{string(cmp.Or(m.told.Homes["db"], "node3"))}
		}
	}
	return st, nil
}

// TestAMovedServiceStartsWhereItsDataCameTo: db works on m3, and is moved to m1 as
// docs/how-to/restore-data.md says: its volume is backed up, declared on m1 and restored there. The run is
// killed once that is done. A colleague's plan has one step, which lets db start, on m1.
func TestAMovedServiceStartsWhereItsDataCameTo(t *testing.T) {
	w := runtest.WithPlaces()
	w.Apps["db"].Scale = 1
	w.Hook = func(c applytest.Call) error {
		if c.Port == "Release" && c.Stage == applytest.Before {
			panic(runtest.Kill{})
		}
		return nil
	}
	first := runtest.RestorePlan(w, true)
	if _, _, killed := runtest.Start(w.Process(), runtest.Request(first, t.TempDir())); !killed || w.Restores() != 2 {
		t.Fatal("it was not cut once both were restored")
	}
	w.Hook = nil
	w.Clock.Advance(10 * time.Minute)
	next := runtest.RestorePlan(w, true) // what plan.goOnRestore makes of a restore whose data are all in place
	next.Steps = next.Steps[3:]
	next.Steps[0].ID, next.Steps[0].DataRestore.Services = 1, []string{"db", "proxy"}
	ports := w.Process().Ports()
	told := &runtest.Homed{Recoverer: ports.Recoverer}
	ports.Recoverer, ports.Observer = told, applytest.ObserverFunc(moved{ports.Observer, told}.Observe)
	if _, err := apply.Start(t.Context(), ports, runtest.Request(next, t.TempDir())); err != nil {
		t.Error(err)
	}
	if on := told.Homes["db"]; on != "node1" {
		t.Errorf("pgdata was restored on m1, and db is sent to %q, which is where it was: m3", on)
	}
}
