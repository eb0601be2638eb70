package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
)

// importer is a program of somebody else's: it reads a configuration, an observation and a saved plan,
// plans by itself, and follows and carries out a run.
const importer = `package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/planfile"
	"github.com/requeen/requeen/schema"
)

func main() {
	cfg, problems := schema.Load(os.Args[1], schema.Options{})
	for _, p := range problems {
		fmt.Println(p.Summary)
	}
	input := plan.Input{Config: cfg, Now: time.Now()}
	if err := json.NewDecoder(os.Stdin).Decode(&input.State); err != nil {
		fmt.Println(err)
	}
	fresh, err := plan.Build(input)
	saved, digest, readErr := planfile.Read(os.Args[2])
	fmt.Println(digest, err, readErr, plan.ConditionOf(cfg, input.State).Name == plan.Healthy)
	for _, p := range []*plan.Plan{fresh, saved} {
		for _, s := range p.Steps {
			if s.Settings != nil && *s.Settings == (plan.SwarmChange{}) {
				fmt.Println("no setting changes")
			}
			fmt.Println(s.ID, s.Where(), s.Kind == plan.Stop, s.Risk == plan.Destructive, s.Shapes())
		}
		for _, u := range p.Unmet {
			fmt.Println(u.Code, u.Goal, u.Reason, u.Remedy)
		}
	}
	run(saved, digest)
}

// screen shows what happens in a run, as apply -json tells it, too.
type screen struct{}

func (screen) Event(e apply.Event) {
	switch e.Type {
	case apply.RunStarted, apply.StepStarted, apply.StepDone:
		fmt.Println(e.At, e.Step, e.Kind, e.Node, e.Text)
	case apply.StepFailed, apply.RunFailed:
		fmt.Println(e.Error, e.Remedy)
	}
}

// run carries out a saved plan. The other ports are the program's own.
func run(saved *plan.Plan, digest string) {
	approval := apply.Approval{Digest: digest, Codes: apply.NeedsApproval(saved)}
	if err := apply.Check(saved, digest, approval); err != nil {
		fmt.Println(err)
	}
	left, err := apply.Unfinished(os.Args[3], saved.Cluster)
	for _, j := range left {
		fmt.Println(j.Digest, j.BeganAt, j.Running, err)
	}
	result, err := apply.Start(context.Background(), apply.Ports{Sink: screen{}}, apply.Request{Plan: saved, Digest: digest,
		JournalRoot: os.Args[3], Approval: approval, NewID: func(now time.Time) string { return now.Format("20060102T150405Z") + "-0a1b2c" }})
	var stale *apply.StaleError
	var missing *apply.NotApprovedError
	switch {
	case errors.As(err, &stale):
		fmt.Println(stale.Step, stale.Node, stale.Changes)
	case errors.As(err, &missing):
		fmt.Println(missing.Missing)
	case errors.Is(err, apply.ErrInterrupted):
		fmt.Println("interrupted")
	}
	for _, b := range result.Backups {
		fmt.Println(b.ID, result.Resumed, result.Skipped)
	}
}
`

// TestAnotherModuleCompiles with the packages that others import.
func TestAnotherModuleCompiles(t *testing.T) {
	checkout, err := filepath.Abs(filepath.Join("..", ".."))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	own, err := os.ReadFile(filepath.Join(checkout, "go.mod"))
	if err != nil {
		t.Fatal(err)
	}
	// In a workspace the packages are those that are compiled already. With a replace directive they would be compiled again.
	version := regexp.MustCompile(`(?m)^go .*\n`).FindString(string(own))
	workspace := version + "use .\nuse " + strconv.Quote(checkout) + "\n"
	for name, text := range map[string]string{"go.mod": "module example.org/importer\n" + version, "go.work": workspace, "main.go": importer} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.Command("go", "build", "-o", os.DevNull, ".")
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "GOWORK="+filepath.Join(dir, "go.work"))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
