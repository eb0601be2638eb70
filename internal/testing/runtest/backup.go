package runtest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// TwoPlaces is a world with a second repository, and the plan of a block that is kept
// in both.
func TwoPlaces(t *testing.T) (*applytest.World, func() *document.Plan) {
	w := applytest.New(3)
	w.AddRepository("nas")
	return w, func() *document.Plan {
		t.Helper()
		cfg := Config(w)
		cfg.Repositories = append(cfg.Repositories, schema.Repository{Name: "nas", URL: "file:///nas", Plaintext: true})
		cfg.Backups[0].Copies = []string{"offsite", "nas"}
		p, err := plan.Build(plan.Input{Config: cfg, State: w.State(), Now: w.Clock.Now()})
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
}

func StepWords(p *document.Plan) string {
	var words []string
	for _, s := range p.Steps {
		words = append(words, string(s.Kind)+" "+s.Where())
	}
	return strings.Join(words, ", ")
}

func ExpectBoth(t *testing.T, w *applytest.World) {
	t.Helper()
	one, two := w.Backups("offsite"), w.Backups("nas")
	if len(one) != 1 || !slices.Equal(one, two) {
		t.Errorf("in the first are %v, in the second %v", one, two)
	}
}

// WithData is a world with an application, and the plan of a backup that takes its volume.
func WithData(edit func(*document.DataSource)) (*applytest.World, *document.Plan) {
	w := applytest.New(3)
	w.AddApplication("db", 3)
	p := ThePlan(w)
	source := document.DataSource{Kind: "volume", Name: "pgdata", Node: "m2", Volume: "pgdata", Consistency: "quiesced", Quiesce: []string{"db"}, TimeoutSeconds: 600}
	if edit != nil {
		edit(&source)
	}
	command := func(name string) []document.DataCommand {
		return []document.DataCommand{{Source: source.ID(), Node: "m2", Args: []string{name}, TimeoutSeconds: 60}}
	}
	services, sources := []string{"db"}, []document.DataSource{source}
	var steps []document.Step
	add := func(kind document.Kind, work document.DataWork) {
		steps = append(steps, document.Step{Kind: kind, Node: "m2", NodeID: "node2", Backup: "state", Repository: "offsite", Reason: "because", Risk: document.Safe,
			Margin: document.Margin{Managers: 3, Up: 3, Quorum: 2}, TimeoutSeconds: 700, Data: &work})
	}
	add(document.Quiesce, document.DataWork{Services: services, Commands: command("checkpoint"), Sources: sources})
	add(document.ArchiveData, document.DataWork{Services: services, Sources: sources})
	add(document.Resume, document.DataWork{Services: services, Commands: command("tell"), Sources: sources})
	p.Steps = append(steps, p.Steps...)
	for i := range p.Steps {
		p.Steps[i].ID = i + 1
	}
	return w, p
}

func TheBackup(t *testing.T, w *applytest.World, where string) {
	t.Helper()
	for _, wrong := range append(w.End(1), w.AtScale()...) {
		t.Errorf("%s: %s", where, wrong)
	}
	list := w.State().Repositories[0].Backups
	if len(list) != 1 || len(list[0].Data) != 1 || list[0].Data[0].Missing || list[0].Data[0].Object == "" {
		t.Errorf("%s: the backup does not hold the volume: %+v", where, list)
		return
	}
	if before := list[0].TakenAt.Sub(list[0].Data[0].TakenAt); before > time.Hour {
		t.Errorf("%s: the volume was read %s before the manager was stopped", where, before)
	}
}

// LivePlan copies m2 while its engine runs.
func LivePlan(w *applytest.World) *document.Plan {
	p := ThePlan(w)
	var steps []document.Step
	for _, s := range p.Steps {
		if s.Kind == document.Archive || s.Kind == document.Verify {
			s.ID, s.Live, s.Margin.Up = len(steps)+1, true, 3
			steps = append(steps, s)
		}
	}
	p.Steps = steps
	return p
}

// RanOn tells of engines that were stopped, and of a backup that is not said to be of a running one.
func RanOn(t *testing.T, w *applytest.World) {
	t.Helper()
	if w.Stops() != 0 || !AllUp(w) {
		t.Errorf("%d engines were stopped", w.Stops())
	}
	for _, b := range w.State().Repositories[0].Backups {
		if b.Consistency != state.CopyLive || b.TakenAt.IsZero() {
			t.Errorf("the backup %s is said to be %q, of %s", b.ID, b.Consistency, b.TakenAt)
		}
	}
}

// Config declares the world's managers and one backup.
func Config(w *applytest.World) *schema.Config {
	c := &schema.Config{SHA256: "c0", Cluster: schema.Cluster{Name: applytest.ClusterName},
		Repositories: []schema.Repository{{Name: "offsite", URL: "file:///backups", Plaintext: true}},
		Backups: []schema.Backup{{Name: "state", Repository: "offsite", MaxAge: 24 * time.Hour, From: schema.FromFollower,
			Consistency: schema.ConsistencyStopped}}}
	for _, h := range w.State().Hosts {
		c.Nodes = append(c.Nodes, schema.Node{Name: h.Name, Address: h.Address, Role: schema.RoleManager})
	}
	return c
}

func Build(t *testing.T, w *applytest.World) *document.Plan {
	t.Helper()
	p, err := plan.Build(plan.Input{Config: Config(w), State: w.State(), Now: w.Clock.Now()})
	if err != nil {
		t.Fatal(err)
	}
	return p
}
