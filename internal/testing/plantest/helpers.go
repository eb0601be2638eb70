package plantest

import (
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

func Built(t Fataler, cfg *schema.Config, st *state.State) *document.Plan {
	t.Helper()
	p, err := plan.Build(plan.Input{Config: cfg, State: st, Now: ObservedAt})
	if err != nil {
		t.Fatalf("%v", err)
	}
	return p
}

// Literal is the configuration of observed(managers) as Go data.
func Literal(managers int, blocks ...string) *schema.Config {
	cfg := &schema.Config{SHA256: "00", Cluster: schema.Cluster{Name: "prod"}}
	for i := 1; i <= managers; i++ {
		cfg.Nodes = append(cfg.Nodes, schema.Node{Name: fmt.Sprintf("m%d", i), Address: fmt.Sprintf("10.0.0.1%d", i), Role: schema.RoleManager})
	}
	cfg.Nodes = append(cfg.Nodes, schema.Node{Name: "w1", Address: "10.0.0.21", Role: schema.RoleWorker})
	cfg.Repositories = []schema.Repository{{Name: "local", URL: "file:///srv/backups", Recipients: []string{"age1"}}}
	for _, name := range blocks {
		cfg.Backups = append(cfg.Backups, schema.Backup{Name: name, Repository: "local", MaxAge: 24 * time.Hour, From: schema.FromFollower, Consistency: schema.ConsistencyStopped})
	}
	return cfg
}

// CutRestore is a restore of a volume that two services use, which was cut once the first
// of them had its scale back: only the label of the second tells of it, as the first
// version of requeen left it.
func CutRestore(t *testing.T) (plan.Input, *state.PendingRestore) {
	at := slices.IndexFunc(Goldens(), func(g Golden) bool { return g.Name == "data-restore-cut" })
	in := Goldens()[at].Input(t)
	in.Config.Backups[0].Data[0].Quiesce = []string{"db_postgres", "web"}
	in.State.Swarm.Services = []state.ServiceScale{{ID: "s1", Name: "db_postgres", Mode: "replicated", Replicas: 1}}
	b := in.State.Repositories[0].Backups[0]
	r := &state.PendingRestore{ID: "20250309T020000Z-aaaaaa", Backup: b.ID, Repository: "local", Replace: true, Sources: []string{"volume.pgdata"}}
	in.State.Swarm.Services = append(in.State.Swarm.Services, state.ServiceScale{ID: "s2", Name: "web", Mode: "replicated", Scale: "2", Waits: r.Value()})
	return in, r
}

// Cost returns how often a plan allocates memory, and how many bytes in all.
func Cost(t *testing.T, in plan.Input) (allocations, bytes uint64) {
	t.Helper()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if _, err := plan.Build(in); err != nil {
		t.Fatal(err)
	}
	runtime.ReadMemStats(&after)
	return after.Mallocs - before.Mallocs, after.TotalAlloc - before.TotalAlloc
}

func (f *Failures) Merge(o Failures) {
	for kind, n := range o.count {
		if f.count == nil {
			f.count, f.Shown = map[string]int{}, map[string][]string{}
		}
		f.count[kind] += n
		f.Shown[kind] = append(f.Shown[kind], o.Shown[kind]...)[:min(2, len(f.Shown[kind])+len(o.Shown[kind]))]
	}
}

// CaseInput is the input of a golden case.
func CaseInput(t *testing.T, name string) plan.Input {
	t.Helper()
	for _, g := range Goldens() {
		if g.Name == name {
			return g.Input(t)
		}
	}
	t.Fatalf("there is no case %s", name)
	return plan.Input{}
}

// Fataler is a test, rapid's or testing's.
type Fataler interface {
	Helper()
	Fatalf(format string, args ...any)
}

func Must(data []byte, err error) []byte {
	if err != nil {
		panic(err)
	}
	return data
}

// WithOlderBackup adds the backup of the day before, whose volume was read on m3.
func (g Golden) WithOlderBackup() Golden {
	r := &g.State.Repositories[0]
	r.Backups = append(r.Backups, HeldData(29*time.Hour))
	return g
}
