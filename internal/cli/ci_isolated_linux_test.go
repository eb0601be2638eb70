package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/command/ci"
	"github.com/requeen/requeen/schema"
)

const isolatedVariables = `variable "zone" {}
variable "password" {
  sensitive = true
}
locals {
  site  = nonsensitive("site-${env("SITE")}")
  token = env("TOKEN")
}
`

// newIsolatedJob returns a job for the example "review", whose default branch reads public and secret variables.
func newIsolatedJob(t *testing.T, added string) ci.IsolatedJob {
	t.Helper()
	root := t.TempDir()
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(root, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.CopyFS(root, os.DirFS("../../examples/review")); err != nil {
		t.Fatal(err)
	}
	write("variables.rq.hcl", isolatedVariables)
	environ := []string{"RQ_VAR_zone=north", "RQ_VAR_password=MARKER", "SITE=oslo", "TOKEN=MARKER", "OTHER=MARKER"}
	cfg, problems := schema.Load(root, schema.Options{Environ: environ})
	observed, err := os.ReadFile(filepath.Join(root, "state.json"))
	if err != nil || problems.HasErrors() {
		t.Fatal(err, problems)
	}
	public := schema.WithoutSecrets(environ, cfg)
	if want := []string{environ[0], "RQ_VAR_password=" + schema.WithheldValue, "SITE=oslo"}; !slices.Equal(public, want) {
		t.Fatalf("the child gets the variables %q", public)
	}
	write("added.rq.hcl", added)
	return ci.IsolatedJob{Root: root, ConfigDir: ".", Observation: ci.Observation{StateFile: observed, Environ: public}}
}

func TestIsolatedPlan(t *testing.T) {
	t.Setenv("TOKEN", "MARKER")
	node := func(address string) string {
		return "node \"added\" {\n  address = " + address + "\n  role    = \"worker\"\n}\n"
	}
	for _, c := range []struct {
		name, added string
		request     ci.Request
		live, fails string
	}{
		{name: "unchanged"},
		{name: "new node", added: node(`"192.0.2.9"`), live: `Node "added" is new`},
		{name: "secret variable", added: node(`nonsensitive(env("TOKEN"))`), live: "TOKEN"},
		{name: "sensitive input", added: node(`nonsensitive(var.password)`), live: "RQ_VAR_password"},
		{name: "cut-over", request: ci.Request{"-cut-over"}, live: "cut-over"},
		{name: "approval", request: ci.Request{"-approve=RQ188:service.a"}, live: "-approve"},
		{name: "invalid", added: "node {", fails: "added.rq.hcl"},
		{name: "unformatted", added: "locals {\na=1\n}\n", fails: "not formatted"},
	} {
		job := newIsolatedJob(t, c.added)
		job.Request = c.request
		got, err := job.Run(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		switch live := strings.Join(got.NeedsLivePlan, " "); {
		case strings.Contains(fmt.Sprint(got, got.Plan), "MARKER"):
			t.Errorf("%s: the result has a secret: %+v", c.name, got)
		case (got.Plan != nil) != (c.live+c.fails == ""), (live == "") != (c.live == ""),
			!strings.Contains(live, c.live), !strings.Contains(got.Result.Output, c.fails):
			t.Errorf("%s: got %+v", c.name, got)
		}
	}
}

func TestIsolatedPlanReadsNoLinkedFileOutside(t *testing.T) {
	job, secret := newIsolatedJob(t, ""), filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("MARKER = ="), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(secret, filepath.Join(job.Root, "linked.rq.hcl")); err != nil {
		t.Fatal(err)
	}
	got, err := job.Run(t.Context())
	if err != nil || !got.Result.Failed || !strings.Contains(got.Result.Output, "permission denied") {
		t.Errorf("got %+v and error %v", got, err)
	}
}

func TestIsolatedPlanCountsOnTheIdentityOfThePass(t *testing.T) {
	job := newIsolatedJob(t, "")
	job.Observation.RepositoriesWithIdentity = []string{"local"}
	file := filepath.Join(job.Root, "cluster.rq.hcl")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	edited := strings.Replace(string(text), `"/root/identity.txt"`, `env("IDENTITY")`, 1)
	if err := os.WriteFile(file, []byte(edited), 0o600); err != nil || edited == string(text) {
		t.Fatalf("the identity was not replaced: %v", err)
	}
	got, err := job.Run(t.Context())
	if err != nil || got.Plan == nil || strings.Contains(got.Result.Output, diag.NeverOpened) {
		t.Errorf("got %+v and error %v", got, err)
	}
}
