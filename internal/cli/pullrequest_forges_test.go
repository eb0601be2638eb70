//go:build slow

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// forge is a scratch repository with a planned branch, on GitHub or on GitLab.
type forge struct {
	*scratch
	run   func(job string) error
	merge func() // without an approved digest
}

func onBothForges(t *testing.T, test func(*testing.T, forge)) {
	t.Parallel()
	t.Run("GitHub", func(t *testing.T) {
		s, _, _ := onGitHub(t)
		test(t, forge{s, func(job string) error {
			s.Output.Reset()
			return s.Run(readWorkflow(t), job)
		}, func() { s.merges("younger") }})
	})
	t.Run("GitLab", func(t *testing.T) {
		s, _, _ := onGitLab(t)
		test(t, forge{s, func(job string) error {
			s.Output.Reset()
			return s.RunPipeline(readPipeline(t), job, "41")
		}, func() { s.merged("younger") }})
	})
}

// commitFile writes a file of the checkout, and commits only that.
func (f forge) commitFile(name, text string) {
	f.must(os.WriteFile(filepath.Join(f.Workspace, name), []byte(text), 0o600))
	f.git("add", name)
	f.git("commit", "-q", "-m", "Change "+name)
}

// pinScript pins a requeen that runs a line of shell before it does what it did.
func (f forge) pinScript(line string) {
	program := filepath.Join(f.dir, "bin", "requeen")
	f.must(os.WriteFile(program, []byte(strings.Replace(f.read(program), "\n", "\n"+line+"\n", 1)), 0o700))
}

// pinWithoutSteps has requeen plan no steps and exit with a status, and runs a line of shell for apply.
func (f forge) pinWithoutSteps(status, apply string) {
	f.pinScript(`case $2 in
plan) while [ "$1" != -out ]; do shift; done; cd prod; echo '{"digest": "sha256:0", "steps": []}' >"$2"; exit ` + status + ` ;;
show) echo "the goals; $4"; exit ;;
apply) ` + apply + ` ;;
esac`)
}

func TestARequestBecomesFlagsAndNeverCode(t *testing.T) {
	onBothForges(t, func(t *testing.T, f forge) {
		f.commitFile("prod/requests.txt", "# Rows are lost\r\nrequeen -chdir=prod apply -restore='2026-03-10 14:00' -only=volume.* \"-files=$(touch ran)`touch ran`\"\r\n")
		f.refused(f.run("plan"))
		if calls := f.read(f.dir, "calls"); !strings.Contains(calls, "[-restore=2026-03-10 14:00][-only=volume.*][-files=$(touch ran)`touch ran`]") {
			t.Errorf("requeen got other words: %s", calls)
		}
		for request, refusal := range map[string]string{"-lock=false": "can't ask for -lock=false", "-backup; touch ran": "can't ask for -backup;",
			"-backup\n-create": "several new requests", "-restore='latest": "unmatched"} {
			f.commitFile("prod/requests.txt", request)
			f.refused(f.run("plan"), refusal)
		}
		f.commitFile("prod/requests.txt", "-backup") // and no end of the line
		f.must(f.run("plan"))
		f.merge()
		f.refused(f.run("apply"), "approved the digest of the new request")

		f.Values["CI_MERGE_REQUEST_TARGET_BRANCH_SHA"] = f.git("rev-parse", "main")
		f.git("switch", "-q", "-c", "later")
		f.commitFile("prod/requests.txt", "-backup\n# Only a check\n")
		f.must(f.run("plan"))
		if calls := f.read(f.dir, "calls"); strings.Count(calls, "[-backup]") != 1 {
			t.Errorf("a request counts again in a later pull request: %s", calls)
		}
	})
}

func TestAPlanWithoutStepsIsPostedAndApplied(t *testing.T) {
	onBothForges(t, func(t *testing.T, f forge) {
		f.pinWithoutSteps("1", "echo shop_db is down; exit 1")
		f.refused(f.run("plan"))
		f.must(f.run("comment"))
		if text := f.read(f.Forge, "comments", "1.md"); !strings.Contains(text, "the goals") || strings.Contains(text, "Requeen-Digest") {
			t.Errorf("the comment of a plan with unmet goals:\n%s", text)
		}
		f.merge()
		f.refused(f.run("apply"), "shop_db is down")
	})
}

func TestACancelledJobInterruptsOnceAndWaits(t *testing.T) {
	onBothForges(t, func(t *testing.T, f forge) {
		f.pinWithoutSteps("0", `trap 'n=$((n+1))' TERM; echo begun; until [ "$n" ]; do sleep 0.1; done
			sleep 0.5; [ -f "$RQ_SSH_CONFIG" ] && echo "returned after $n interrupt"; exit 130`)
		f.merge()
		f.Cancel = func() bool {
			inJob, _ := filepath.Glob(filepath.Join(f.Temp, "*", "apply.log"))
			log, _ := os.ReadFile(append(inJob, filepath.Join(f.Temp, "apply.log"))[0])
			return len(log) > 0
		}
		f.refused(f.run("apply"), "returned after 1 interrupt")
	})
}

func TestDriftFailsWithStatus(t *testing.T) {
	onBothForges(t, func(_ *testing.T, f forge) {
		f.pinScript(`[ "$*" = "-chdir=prod status" ] && [ -f broken ] && echo shop_db is down && exit 2; exit 0`)
		f.must(f.run("drift"))
		f.commitFile("broken", "")
		f.refused(f.run("drift"), "shop_db is down")
	})
}

func TestJobsRefuseAnotherProgramAndAUsedMachine(t *testing.T) {
	onBothForges(t, func(t *testing.T, f forge) {
		f.Home = t.TempDir()
		f.must(f.run("plan"))
		f.refused(f.run("plan"), "has run a job before")
		f.Home = ""
		f.commitFile("requeen.pin", strings.Repeat("0", 64)+f.read(f.Workspace, "requeen.pin")[64:])
		for _, job := range []string{"observe", "drift", "plan", "plan-untrusted"} {
			f.refused(f.run(job), "another checksum")
		}
		f.commitFile("requeen.pin", f.read("../../examples/github-actions/requeen.pin"))
		f.refused(f.run("apply"), "names no archive")
	})
}
