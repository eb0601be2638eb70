package cli

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// inReviewWith enters a copy of the example review that has variables, and more lines in its backup block.
func inReviewWith(t *testing.T, lines string) {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../../examples/review")); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	config, err := os.ReadFile("shop.rq.hcl")
	text := strings.Replace(string(config), "  swarm {}\n", "  swarm {}\n"+lines, 1) + `
variable "stage" { default = "prod" }
variable "note" { default = "" }
variable "alert" { default = "ntfy://localhost/none" }
variable "token" {
  default   = ""
  sensitive = true
}
`
	if err := errors.Join(err, os.WriteFile("shop.rq.hcl", []byte(text), 0o600), os.Mkdir("vars", 0o700),
		os.WriteFile("vars/staging.rqvars", []byte("stage = \"staging\"\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func TestASavedPlanRepeatsItsVariables(t *testing.T) {
	inReviewWith(t, "  notify { urls = [var.alert] }\n")
	variables := []string{"-var-file", "vars/staging.rqvars", "-var", "note=it's two words", "-var", "token=hush", "-var", "alert=ntfy://localhost/hush"}
	status, _, errOut := typed(append([]string{"plan", "-state", "state.json", "-out", "a.plan"}, variables...)...)
	_, command, _ := strings.Cut(errOut, "\n  requeen apply ")
	shell := exec.CommandContext(t.Context(), "sh", "-c", `printf '%s\n' `+command)
	shell.Env = []string{"RQ_VAR_token=hush", "RQ_VAR_alert=ntfy://localhost/hush"}
	words, err := shell.Output()
	if status != 0 || err != nil || !strings.HasPrefix(string(words), strings.Join(variables, "\n")+"\n-digest\n") {
		t.Errorf("exit %d, and the command has the words %q (%v):\n%s", status, words, err, errOut)
	}
	_, comment, _ := typed("show", "-format=markdown", "a.plan")
	if !strings.Contains(comment, "## requeen plan: `prod` with `vars/staging.rqvars` and `note=it's two words`\n") || !strings.Contains(comment, command) {
		t.Errorf("the comment lacks the variables:\n%s", comment)
	}
	if file, err := os.ReadFile("a.plan"); err != nil || strings.Contains(string(file)+errOut+comment, "hush") {
		t.Errorf("a secret is shown (%v):\n%s", err, errOut)
	}
}

func TestPlanRefusesAScheduleThatApplyWouldRefuse(t *testing.T) {
	inReviewWith(t, "  schedule {\n    at = \"03:10\"\n    on = \"m1\"\n  }\n")
	status, _, errOut := typed("plan", "-state", "state.json", "-out", "a.plan", "-var-file", "vars/staging.rqvars")
	if status != 1 || !strings.Contains(unwrapped(errOut), "Scheduled runs can't read vars/staging.rqvars") || strings.Contains(unwrapped(errOut), "To run exactly") {
		t.Errorf("exit %d:\n%s", status, errOut)
	}
	if status, _, errOut := typed("plan", "-state", "state.json", "-var", "stage=staging"); status != 0 {
		t.Errorf("with -var: exit %d:\n%s", status, errOut)
	}
}

func TestAVariableInsideASecretIsNotShown(t *testing.T) {
	inReviewWith(t, "  notify { urls = [\"ntfy://localhost/${var.note}\"] }\n")
	status, out, errOut := typed("plan", "-state", "state.json", "-out", "a.plan", "-var", "note=hushhushhush")
	if file, err := os.ReadFile("a.plan"); status != 0 || err != nil || strings.Contains(string(file)+out+errOut, "hushhushhush") {
		t.Errorf("exit %d, or the secret is shown (%v):\n%s", status, err, errOut)
	}
}
