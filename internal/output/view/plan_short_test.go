package view_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/planfile"
)

// serverRecovery returns the plan that recovers the lab's server of twenty applications onto an empty host.
func serverRecovery(t *testing.T) *plan.Plan {
	t.Helper()
	p, _, err := planfile.Read(filepath.Join("testdata", "plan", "server-recovery.json"))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func planText(s view.Screen, p *plan.Plan) string {
	return shown(s, func(s view.Screen) { s.Plan(p, "sha256:0") })
}

func TestServerRecoveryFits35Lines(t *testing.T) {
	p := serverRecovery(t)
	text := planText(view.Screen{Width: 80}, p)
	fits(t, "server", text, 80)
	golden(t, filepath.Join("testdata", "plan", "server-recovery-80.txt"), text)
	if n := strings.Count(text, "\n"); n > 35 {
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
	verbose := planText(view.Screen{Verbose: true}, p)
	for _, step := range p.Steps {
		if !strings.Contains(verbose, step.Reason) {
			t.Errorf("-verbose lacks step %d", step.ID)
		}
	}
}

func TestServerRecoveryWithAnHourlyBackupFits35Lines(t *testing.T) {
	const hourly = "20261228T082800Z-aaaaaa"
	p, newer := serverRecovery(t), map[string]string{"app01": hourly, "app17": hourly}
	for _, step := range p.Steps {
		if step.Kind == plan.Resume {
			step.DataRestore.Newer = newer
		} else if step.Origin != nil && newer[step.Origin.Application] != "" {
			step.DataRestore.Backup = hourly
		}
	}
	p.Hazards = append(p.Hazards, plan.Hazard{Code: "RQ153", Text: "app01 and app17 come from backup " + hourly + "."})
	text := planText(view.Screen{Width: 80}, p)
	if strings.Count(text, "\n") > 35 || !strings.Contains(strings.Join(strings.Fields(text), " "), "app01 and app17 as of 2026-12-28 08:25 UTC (3 min ago), from backup "+hourly) {
		t.Errorf("the plan is too long, or does not name the hourly backup:\n%s", text)
	}
}

// A group hides nothing that sets one of its sources apart.
func TestGroupedSourcesKeepTheirDifferences(t *testing.T) {
	p := serverRecovery(t)
	p.Fingerprint.Hosts = append(p.Fingerprint.Hosts, plan.HostPrint{Name: "m2"})
	for i := range p.Steps {
		step := &p.Steps[i]
		if step.Kind != plan.RestoreVolume || step.DataRestore.Volume == "" {
			continue
		}
		fate := "They are moved aside, not deleted."
		if step.DataRestore.Volume == "app17_state1" {
			fate, step.DataRestore.Backup = "What an earlier restore set aside is deleted.", "20250101T000000Z-0a1b2c"
		}
		if step.DataRestore.Volume == "app01_db" {
			step.Origin.Node = "w1"
		}
		step.Risk, step.Reason = plan.Destructive, "Restores it. "+fate
		p.Hazards = append(p.Hazards, plan.Hazard{Code: diag.DataReplaced, Step: step.ID, Node: step.Node, Remedy: "Approve it.",
			Text: fmt.Sprintf("The current data of volume %q on m1 are replaced. %s", step.DataRestore.Volume, fate)})
	}
	text := planText(view.Screen{}, p)
	for _, want := range []string{
		"restore 45 volumes (destructive): From backups ", "20 directories and 20 images: From", "volume.app01_db: From w1 to m1.\n", "20250101T000000Z-0a1b2c", "3. restore m1 (destructive)",
		"44 sources: They are moved aside, not deleted.\n", "volume.app17_state1: What an earlier restore set aside is deleted.\n",
		"RQ135 (45 steps) needs approval\n", " and volume.app20_uploads1.\n",
		"The current data of volume \"app17_state1\" on m1 are replaced. What an earlier restore set aside is deleted.\n",
	} {
		if strings.Count(text, want) != 1 {
			t.Errorf("%q does not stand once in:\n%s", want, text)
		}
	}
}

func TestStepsThatDifferInTheirNodesAreOneEntry(t *testing.T) {
	p := &plan.Plan{}
	for i, label := range []string{"ssd", "ssd", "hdd", "ssd", "ssd"} {
		node := fmt.Sprintf("w%d", i+1)
		p.Steps = append(p.Steps, plan.Step{ID: i + 1, Kind: plan.UpdateNode, Node: node, Risk: plan.Safe, Reason: "Gives " + node + " the label disk=" + label + "."})
	}
	want := "   1. update-node w1: Gives w1 the label disk=ssd. The same is true for w2, w4 and w5.\n   3. update-node w3: Gives w3 the label disk=hdd.\n"
	if text := planText(view.Screen{}, p); !strings.Contains(text, want) {
		t.Errorf("want\n%s\nin\n%s", want, text)
	}
}

// Of every plan of the planner's own cases: each hazard is there, and nothing stands between the approvals and the digest.
func TestShortPlansEndWithTheirDecisions(t *testing.T) {
	files, err := filepath.Glob(filepath.Join("..", "..", "..", "plan", "testdata", "*", "plan.json"))
	if err != nil || len(files) == 0 {
		t.Fatal(len(files), err)
	}
	heads := regexp.MustCompile(`(?m)^(\S[^:\n]*):`)
	for _, file := range files {
		p, _, err := planfile.Read(file)
		if err != nil {
			t.Fatal(err)
		}
		text := planText(view.Screen{}, p)
		for _, h := range p.Hazards {
			isShown := strings.Contains(text, "  "+h.Code) && (h.Node != "" || strings.Contains(text, h.Text))
			if isShown == (h.Code == diag.ContainersPaused) {
				t.Errorf("%s: %s is shown: %v\n%s", file, h.Code, isShown, text)
			}
		}
		_, decisions, _ := strings.Cut(text, "\nTo decide:\n")
		asked := strings.Count(planText(view.Screen{Verbose: true}, p), "needs approval\n")
		if have := strings.Count(decisions, "needs approval\n"); (have > 0) != (asked > 0) || have != strings.Count(text, "needs approval\n") {
			t.Errorf("%s: the approvals do not all stand under To decide:\n%s", file, text)
		}
		if after := heads.FindAllString(decisions, -1); asked > 0 && !slices.Equal(after, []string{"Digest:"}) {
			t.Errorf("%s: %q follow the decisions", file, after)
		}
	}
}
