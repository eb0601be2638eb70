package cli

import (
	"errors"
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/runfiles/planfile"
	"github.com/requeen/requeen/internal/state/statefile"
	"github.com/requeen/requeen/internal/testing/pages"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

var update = flag.Bool("update", false, "write the examples' plans anew")

// TestExamples plans every example from the state that was observed for it.
func TestExamples(t *testing.T) {
	states, err := filepath.Glob("../../examples/*/state.json")
	if err != nil || len(states) == 0 {
		t.Fatalf("no examples: %v", err)
	}
	for _, dir := range lists.Map(states, filepath.Dir) {
		t.Run(filepath.Base(dir), func(t *testing.T) { planExample(t, dir) })
	}
}

func TestEachEnvironmentOfTheExampleHasItsOwnName(t *testing.T) {
	for _, name := range []string{"staging", "prod"} {
		cfg, ds := schema.Load("../../examples/github-actions/"+name, schema.Options{})
		if len(ds) > 0 || cfg.Cluster.Name != name || cfg.Backups[0].Applications == nil {
			t.Errorf("%s: %v", name, ds)
		}
	}
}

func planExample(t *testing.T, dir string) {
	cfg, ds := schema.Load(dir, schema.Options{})
	if len(ds) > 0 {
		t.Fatal(ds)
	}
	observation, err := statefile.Read(filepath.Join(dir, "state.json")) // as plan -state reads it
	if err != nil {
		t.Fatal(err)
	}
	st, err := observe.Declared(cfg, observation.Observed())
	if err != nil {
		t.Fatal(err)
	}
	p, err := plan.Build(plan.Input{Config: cfg, State: st, Now: st.ObservedAt.Add(time.Second), ToolVersion: "example"})
	if err != nil {
		t.Fatal(err)
	}
	doc, digest, err := planfile.Encode(p)
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	view.Screen{Out: &text, Width: 100}.Plan(p, digest)
	golden(t, filepath.Join(dir, "plan.json"), string(doc))
	golden(t, filepath.Join(dir, "plan.txt"), text.String())
}

func golden(t *testing.T, file, have string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(file, []byte(have), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil || string(want) != have {
		t.Errorf("%s is stale (%v): go test ./internal/cli -run %s -update\n%s", file, err, t.Name(), have)
	}
}

// TestReadme holds the pages to what is there: the first configuration is examples/first, the
// plan is an example's, and the README names the commands of the Makefile.
func TestReadme(t *testing.T) {
	page := func(file string) string {
		data, err := os.ReadFile(filepath.Join(repositoryRoot, file))
		if err != nil {
			t.Fatal(err)
		}
		return string(data)
	}
	if !strings.Contains(page("docs/start/first-backup.md"), "```hcl\n"+page("examples/first/prod.rq.hcl")+"```") {
		t.Error("the first configuration of docs/start/first-backup.md is not examples/first/prod.rq.hcl")
	}
	if !strings.Contains(page("docs/start/plans.md"), "```text\n"+page("examples/first/plan.txt")+"```") {
		t.Error("the plan of docs/start/plans.md is not examples/first/plan.txt")
	}
	for _, risk := range []document.Risk{document.Safe, document.Interrupts, document.Deletes, document.Destructive} {
		if !strings.Contains(page("docs/start/plans.md"), "`"+string(risk)+"`") {
			t.Errorf("docs/start/plans.md does not explain the risk %s", risk)
		}
	}
	for _, target := range []string{"install", "demo", "test"} {
		if !strings.Contains(page("README.md"), "make "+target) || !strings.Contains(page("Makefile"), "\n"+target+":") {
			t.Errorf("make %s is not both in the README and in the Makefile", target)
		}
	}
}

func TestTheReadmeShowsARealPlan(t *testing.T) {
	const command = "requeen -chdir=examples/review plan -state state.json"
	t.Chdir(repositoryRoot)
	readme, err := pages.Read("README.md")
	if err != nil {
		t.Fatal(err)
	}
	block := func(lang string) string {
		return lists.Find(readme.Blocks, func(b pages.Block) bool { return b.Lang == lang }).Text
	}
	if config, err := os.ReadFile("examples/review/shop.rq.hcl"); err != nil || block("hcl") != string(config) {
		t.Errorf("the README's configuration is not that of the example: %v", err)
	}
	saved := filepath.Join(t.TempDir(), "review.plan")
	status, printed, errOut := typed(append(strings.Fields(command)[1:], "-out", saved)...)
	if status != 0 {
		t.Fatal(errOut)
	}
	if !strings.Contains(block("sh"), command) || !strings.Contains(printed, strings.TrimSuffix(block("text"), "…\n")) {
		t.Errorf("the README lacks the command, or its plan is not a part of the real one:\n%s", printed)
	}
	_, comment, _ := typed("show", "-format=markdown", saved)
	text, err := os.ReadFile("../../docs/how-to/ci.md") // -chdir has entered the example
	if err != nil {
		t.Fatal(err)
	}
	quoted := regexp.MustCompile(`(?m)^> ([^…\n]+)$`).FindAllStringSubmatch(string(text), -1)
	if len(quoted) == 0 || slices.ContainsFunc(quoted, func(line []string) bool { return !strings.Contains(comment, line[1]) }) {
		t.Errorf("the comment in docs/how-to/ci.md is not a part of the real one:\n%s", comment)
	}
}

func TestARefusalShowsItsNodeBlocksInEveryFormat(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../../examples/review")); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	config, err := os.ReadFile("shop.rq.hcl")
	relabelled := strings.NewReplacer(`{ db = "true" }`, "{}", `availability = "drain"`, `labels = { db = "true" }`).Replace(string(config))
	if err := errors.Join(err, os.WriteFile("shop.rq.hcl", []byte(relabelled), 0o600)); err != nil {
		t.Fatal(err)
	}
	takes := regexp.MustCompile(`takes += \[("|&#34;)shop_db`)
	for _, command := range []string{"plan -state state.json -out a.plan", "show -format=markdown a.plan", "show -format=html a.plan"} {
		status, out, _ := typed(strings.Fields(command)...)
		isRefused := status == 1 || strings.HasPrefix(command, "show")
		if !isRefused || !takes.MatchString(out) || !strings.Contains(out, "may start on w2 without") {
			t.Errorf("%s: exit %d\n%s", command, status, out)
		}
	}
}
