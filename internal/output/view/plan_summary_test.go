package view_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/runfiles/planfile"
	"github.com/requeen/requeen/plan/document"
)

// serverRecovery returns the plan that recovers the lab's server of twenty applications onto an empty host.
func serverRecovery(t *testing.T) *document.Plan {
	t.Helper()
	p, _, err := planfile.Read(filepath.Join("testdata", "plan", "server-recovery.json"))
	if err != nil {
		t.Fatal(err)
	}
	return withForecasts(p)
}

func planText(s view.Screen, p *document.Plan) string {
	return shown(s, func(s view.Screen) { s.Plan(p, "sha256:0") })
}

func TestServerRecoveryIsSummarised(t *testing.T) {
	p := serverRecovery(t)
	text := planText(view.Screen{Width: 80}, p)
	fits(t, "server", text, 80)
	golden(t, filepath.Join("testdata", "plan", "server-recovery-80.txt"), text)
	if n := strings.Count(text, "\n"); n > 40 {
		t.Errorf("the plan has %d lines", n)
	}
	for i := 1; i <= 20; i++ {
		if name := fmt.Sprintf("app%02d", i); !strings.Contains(text, name) {
			t.Errorf("%s is not named", name)
		}
	}
	if strings.Contains(text, "destructive") || strings.Contains(text, "quorum") || strings.Contains(text, "stops its engine") {
		t.Errorf("an empty host loses nothing, and a single server has no quorum to keep:\n%s", text)
	}
	verbose := unwrapped(planText(view.Screen{Verbose: true}, p))
	for _, step := range p.Steps {
		if !strings.Contains(verbose, strings.TrimSuffix(step.Reason, ".")) {
			t.Errorf("-verbose lacks step %d", step.ID)
		}
	}
}

func TestServerRecoveryWithAnHourlyBackupIsSummarised(t *testing.T) {
	const hourly = "20261228T082800Z-aaaaaa"
	p, newer := serverRecovery(t), map[string]string{"app01": hourly, "app17": hourly}
	for _, step := range p.Steps {
		if step.Kind == document.Resume {
			step.DataRestore.Newer = newer
		} else if step.Origin != nil && newer[step.Origin.Application] != "" {
			step.DataRestore.Backup = hourly
		}
	}
	p.Hazards = append(p.Hazards, document.Hazard{Code: "RQ153", Text: "app01 and app17 come from backup " + hourly + "."})
	text := planText(view.Screen{Width: 80}, p)
	if strings.Count(text, "\n") > 52 || !regexp.MustCompile("Restored from backup "+hourly+`(.+\n)+.*app01(.+\n)*.*app17`).MatchString(text) {
		t.Errorf("the plan is too long, or does not name the hourly backup:\n%s", text)
	}
}

// A group hides nothing that sets one of its sources apart.
func TestGroupedSourcesKeepTheirDifferences(t *testing.T) {
	p := serverRecovery(t)
	p.Fingerprint.Hosts = append(p.Fingerprint.Hosts, document.HostPrint{Name: "m2"})
	for i := range p.Steps {
		step := &p.Steps[i]
		if step.Kind != document.RestoreVolume || step.DataRestore.Volume == "" {
			continue
		}
		fate := "They are moved aside, not deleted."
		if step.DataRestore.Volume == "app17_state1" {
			fate, step.DataRestore.Backup = "What an earlier restore set aside is deleted.", "20250101T000000Z-0a1b2c"
		}
		if step.DataRestore.Volume == "app01_db" {
			step.Origin.Node = "w1"
		}
		step.Risk, step.Reason = document.Destructive, "Restores it. "+fate
		p.Hazards = append(p.Hazards, document.Hazard{Code: diag.DataReplaced, Step: step.ID, Node: step.Node, Remedy: "Approve it.",
			Text: fmt.Sprintf("The current data of volume %q on m1 are replaced. %s", step.DataRestore.Volume, fate)})
	}
	text := unwrapped(planText(view.Screen{}, p))
	for _, want := range []string{
		"restore 45 volumes (45 of steps 27-90, destructive)", "+ 20 directories and 20 images", "~ volume.app01_db replaced on m1, from w1",
		"20250101T000000Z-0a1b2c", "old one aside (destructive)", "They are moved aside, not deleted.", "[RQ135]", " and volume.app20_uploads1.",
		`The current data of volume "app17_state1" on m1 are replaced. What an earlier restore set aside is deleted.`,
	} {
		if strings.Count(text, want) != 1 {
			t.Errorf("%q does not stand once in:\n%s", want, text)
		}
	}
}

func unwrapped(text string) string { return strings.Join(strings.Fields(text), " ") }

func TestEqualChangesAndProblemsAppearOnce(t *testing.T) {
	p := &document.Plan{}
	for i, label := range []string{"ssd", "ssd", "hdd", "ssd", "ssd"} {
		node, source := fmt.Sprint("w", i+1), fmt.Sprint("volume.data", i+1)
		p.Steps = append(p.Steps, document.Step{ID: i + 1, Kind: document.UpdateNode, Node: node, Risk: document.Safe,
			OldNode: &document.NodeChange{}, Change: &document.NodeChange{Labels: map[string]string{"disk": label}}})
		p.Unmet = append(p.Unmet, cluster.Unmet{Code: diag.DataUnfit, Goal: source + " is restored", Reason: source + " has no node.",
			Remedy: "To do without it: requeen plan -exclude=" + source})
	}
	const text, remedy = "runs on w2 without its data.", "Send it back."
	p.Troubles = []document.Trouble{{Name: "shop", Text: text, Remedy: remedy, Fails: true}}
	p.Applications = []document.Forecast{{Name: "shop", Outcome: document.WithoutData, Text: text, Remedy: remedy}}
	p.Unmet = append(p.Unmet, cluster.Unmet{Code: diag.DataLeftBehind, Goal: "run shop with its data", Reason: "shop " + text, Remedy: remedy})
	golden(t, filepath.Join("testdata", "plan", "equal.txt"), planText(view.Screen{}, p))
}

// Each of the planner's own cases fits a log, shows its hazards, and asks for the approvals that apply needs.
func TestPlansHideNoDecision(t *testing.T) {
	files, err := filepath.Glob(filepath.Join("..", "..", "..", "plan", "testdata", "*", "plan.json"))
	if err != nil || len(files) == 0 {
		t.Fatal(len(files), err)
	}
	commands := regexp.MustCompile(`(?m)^ +(requeen|docker|systemctl|mv) .*`)
	for _, file := range files {
		p := reviewed(t, filepath.Base(filepath.Dir(file))).Plan
		text, verbose := planText(view.Screen{}, p), planText(view.Screen{Verbose: true}, p)
		fits(t, file, commands.ReplaceAllString(text+verbose, ""), 100)
		for _, h := range p.Hazards {
			if isShown := strings.Contains(text, "["+h.Code+"]"); isShown == (h.Code == diag.ContainersPaused) {
				t.Errorf("%s: %s is shown: %v\n%s", file, h.Code, isShown, text)
			}
		}
		approvals := document.CodesNeedingApproval(p)
		_, decisions, asks := strings.Cut(text, "\nNeeds approval: ")
		hasFlag := strings.Contains(decisions, "-approve="+strings.Join(approvals, ",")+"\n")
		if asks != (len(approvals) > 0) || hasFlag != asks || strings.Contains(decisions, "\nGoal") {
			t.Errorf("%s does not end with the approvals %v:\n%s", file, approvals, text)
		}
	}
}

func TestDiffsHaveOldAndNewValues(t *testing.T) {
	for _, name := range []string{"shape-availability", "shape-labels", "shape-prune", "reshape-settings", "reshape-swap", "schedule-moved"} {
		golden(t, filepath.Join("testdata", "plan", name+".txt"), planText(view.Screen{}, reviewed(t, name).Plan))
	}
}
