package plan_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/runfiles/planfile"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

var update = flag.Bool("update", false, "write the golden cases anew")

func TestGolden(t *testing.T) {
	if *update {
		writeObservations(t, plantest.Goldens())
	}
	seen := map[string]bool{}
	for _, g := range plantest.Goldens() {
		if seen[g.Name] {
			t.Fatalf("two cases are called %s", g.Name)
		}
		seen[g.Name] = true
		t.Run(g.Name, func(t *testing.T) { runGolden(t, g) })
	}
	entries, err := os.ReadDir("testdata")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if e.IsDir() && !seen[e.Name()] && e.Name() != "rapid" {
			t.Errorf("testdata/%s belongs to no case", e.Name())
		}
	}
}

func runGolden(t *testing.T, g plantest.Golden) {
	dir := filepath.Join("testdata", g.Name)
	agree(t, filepath.Join(dir, "config.rq.hcl"), []byte("# "+g.About+"\n\n"+g.Config))
	checkStoredObservation(t, g)
	in := g.Input(t)
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	document, _, err := planfile.Encode(p)
	if err != nil {
		t.Fatal(err)
	}
	agree(t, filepath.Join(dir, "plan.json"), document)
	if have := plantest.StepsOf(p); have != g.Steps {
		t.Errorf("steps are %q, want %q", have, g.Steps)
	}
	if have := plantest.CodesOf(p); !cmp.Equal(have, g.Codes) {
		t.Errorf("codes are %q, want %q", have, g.Codes)
	}
	for _, s := range p.Steps {
		if g.NoLock && s.Writes() {
			t.Errorf("step %d, %s %s, needs the lock of repository %s", s.ID, s.Kind, s.Node, s.Repository)
		}
	}
	classes(t, p)
	second, err := plan.Build(g.Input(t))
	if err != nil {
		t.Fatal(err)
	}
	if again, _, _ := planfile.Encode(second); !bytes.Equal(again, document) {
		t.Error("the same input gives other bytes")
	}
	if ds := stale.Changes(p, in.State, stale.Done{}); stale.Is(ds) && len(p.Steps) > 0 {
		t.Errorf("the plan is stale at once: %+v", ds)
	}
}

// classes checks that unmet goals carry refusals and hazards do not, but for a
// lock, which apply refuses and plan only tells.
func classes(t *testing.T, p *document.Plan) {
	t.Helper()
	for _, u := range p.Unmet {
		if c, known := diag.Lookup(u.Code); !known || c.Class != diag.Refusal {
			t.Errorf("unmet goal with %s, a %s", u.Code, c.Class)
		}
	}
	for _, h := range p.Hazards {
		if c, known := diag.Lookup(h.Code); !known || c.Class == diag.Refusal && h.Code != diag.LockHeld {
			t.Errorf("hazard with %s, a %s", h.Code, c.Class)
		}
	}
}

// agree compares a file with what it should be, or writes it.
func agree(t *testing.T, path string, want []byte) {
	t.Helper()
	if *update {
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, want, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	have, err := os.ReadFile(path)
	if err != nil {
		t.Fatalf("%v: go test ./plan -update", err)
	}
	if diff := cmp.Diff(string(have), string(want)); diff != "" {
		t.Errorf("%s (-file +now): go test ./plan -update\n%s", path, diff)
	}
}

func indent(t *testing.T, v any) []byte {
	t.Helper()
	data, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	return append(data, '\n')
}
