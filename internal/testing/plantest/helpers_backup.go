package plantest

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// ReadOn is a backup whose volume was read on a node, by the mark of its machine.
func ReadOn(b state.Backup, node, machine string) state.Backup {
	b.Data = slices.Clone(b.Data)
	b.Data[0].Node, b.Data[0].Machine = node, machine
	return b
}

// BeganEmpty is one in which the database had begun anew there, on an empty volume.
func BeganEmpty(b state.Backup, node, machine string) state.Backup {
	b = ReadOn(b, node, machine)
	b.Data[0].Files, b.Data[0].Bytes = 968, 41_000_000
	return b
}

func LoadText(t *testing.T, text string) *schema.Config {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "prod.rq.hcl"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg, ds := schema.Load(dir, schema.Options{})
	if cfg == nil {
		t.Fatal(ds)
	}
	return cfg
}

func PlanOf(t *testing.T, in plan.Input) *document.Plan {
	t.Helper()
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func UnmetWith(p *document.Plan, code string) *cluster.Unmet {
	for i := range p.Unmet {
		if p.Unmet[i].Code == code {
			return &p.Unmet[i]
		}
	}
	return nil
}

// Database declares a volume that backups may be made without, and whose node is gone.
func Database(t testing.TB, last int, list ...state.Backup) plan.Input {
	t.Helper()
	cfg, st := Literal(3, "state"), Observed(3)
	cfg.Backups[0].Keep = &schema.Keep{Last: last}
	cfg.Backups[0].Data = []schema.Data{{Kind: schema.DataVolume, Name: "pgdata", Node: "w1", Volume: "pgdata", Timeout: time.Hour, OnError: schema.OnErrorContinue}}
	Lose(st, "w1")
	Keep(st, list...)
	return plan.Input{Config: cfg, State: st, Now: ObservedAt, ToolVersion: "test"}
}

func KindsOf(p *document.Plan) (list []document.Kind) {
	for _, s := range p.Steps {
		list = append(list, s.Kind)
	}
	return list
}
