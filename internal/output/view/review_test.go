package view_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/runfiles/planfile"
	"github.com/requeen/requeen/plan/document"
)

// reviewed is one of plan's golden plans as it is given to a reviewer.
func reviewed(t *testing.T, name string, approvals ...string) view.Review {
	t.Helper()
	p, digest, err := planfile.Read(filepath.Join("..", "..", "..", "plan", "testdata", name, "plan.json"))
	if err != nil {
		t.Fatal(err)
	}
	return view.Review{Plan: p, Digest: digest, File: "tonight.plan", Approvals: approvals}
}

func page(t *testing.T, r view.Review) string {
	t.Helper()
	var b bytes.Buffer
	if err := r.HTML(&b); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// What is posted on a pull request, opened in a browser, and drawn.
func TestReviews(t *testing.T) {
	for name, r := range map[string]view.Review{
		"due": reviewed(t, "due"), "force": reviewed(t, "force", "RQ120"), "start-and-unlock": reviewed(t, "start-and-unlock"),
		"fresh": reviewed(t, "fresh"), "prune": reviewed(t, "prune"), "shape-labels": reviewed(t, "shape-labels"), "restore-running": reviewed(t, "restore-running", "RQ125", "RQ130"),
	} {
		dir := filepath.Join("testdata", "review", name)
		golden(t, dir+".md", r.Markdown())
		golden(t, dir+".dot", view.DotGraph(r.Plan))
		golden(t, dir+".mmd", view.MermaidGraph(r.Plan))
		text := page(t, r)
		wellFormed(t, name, text)
		if name == "due" || name == "prune" {
			golden(t, dir+".html", text)
		}
	}
}

// TestReviewNamesEveryManagerOnce: what may still run is named in the red box, all of it. The same thing is not told
// anew for each node.
func TestReviewNamesEveryManagerOnce(t *testing.T) {
	r := reviewed(t, "force-unreachable", "RQ121")
	_, box, _ := strings.Cut(page(t, r), "[RQ121]")
	box, _, _ = strings.Cut(box, "</div>")
	if !strings.Contains(box, "m2 can&#39;t be reached") || !strings.Contains(box, "m3") {
		t.Errorf("two managers may still run: %s", box)
	}
	for _, text := range []string{page(t, r), r.Markdown()} {
		if strings.Contains(text, "m3 is a manager of the swarm") || !strings.Contains(text, "the loss of any. The same is true for m3.") {
			t.Errorf("a goal stands there for each node: %s", text)
		}
	}
}

// TestReviewNamesEveryServiceThatIsDown: hazards of one kind are one row of the table, and a reviewer reads all of it.
func TestReviewNamesEveryServiceThatIsDown(t *testing.T) {
	r := reviewed(t, "due")
	for i := range 40 {
		r.Plan.Hazards = append(r.Plan.Hazards, document.Hazard{Code: "RQ160", Step: 1, Remedy: "Choose a quiet hour.",
			Text: fmt.Sprintf("shop_db%d is down for up to 66 min, while volume \"data%d\" on w1 is read.", i, i)})
	}
	for i, text := 0, r.Markdown(); i < 40; i++ {
		if name := fmt.Sprintf("shop_db%d", i); !strings.Contains(text, name+"`") && !strings.Contains(text, name+" is down") {
			t.Errorf("%s is down, and the page does not say so", name)
		}
	}
}

// TestNoKeyInAReview: a command that checks a recovery may hold a key, and a review is posted where others read it.
func TestNoKeyInAReview(t *testing.T) {
	r := reviewed(t, "force", "RQ120")
	r.Plan.Steps[0].Command = "check SWMTKN-1-3pu6hszjas19xyp7ghgosyx9k8atbfcr8p2is99znpy26u2lkl -v"
	for _, text := range []string{r.Markdown(), page(t, r)} {
		if strings.Contains(text, "SWMTKN") || !strings.Contains(text, "check (sensitive) -v") {
			t.Errorf("the key is shown, or the command is not: %s", text)
		}
	}
}

// A plan of before there were pictures is shown without one.
func TestReviewWithoutPicture(t *testing.T) {
	r := reviewed(t, "due")
	r.Plan.Picture = nil
	if text := r.Markdown(); strings.Contains(text, "<summary>The cluster") || !strings.Contains(text, "apply -digest "+r.Digest) {
		t.Error(text)
	}
	text := page(t, r)
	wellFormed(t, "no picture", text)
	if strings.Contains(text, "<svg") {
		t.Error("a picture of nothing")
	}
}

// The page shows the cluster before and after each step, and the words of each
// picture say what it shows.
func TestPageShowsBeforeAndAfterEachStep(t *testing.T) {
	r := reviewed(t, "force", "RQ120")
	text := page(t, r)
	_, steps, _ := strings.Cut(text, "Every step with its reason")
	for i, part := range strings.Split(steps, `<td class="details"`)[1:] {
		pictures := strings.Count(part, "<svg ")
		if pictures != 2 && pictures != 0 || strings.Count(part, "<desc>") != pictures {
			t.Errorf("step %d has %d pictures", i+1, pictures)
		}
	}
	for _, want := range []string{"manager m2: up, leads", "m1: outside the swarm, fenced", "manager m1: fenced", "worker w1: waiting", "0 of 3 managers up, quorum 2, no quorum"} {
		if !strings.Contains(text, want) {
			t.Errorf("no picture says %q", want)
		}
	}
}

// The command names the file and directory so that a shell gives them back.
func TestReviewNamesTheCommand(t *testing.T) {
	r := reviewed(t, "due")
	for file, want := range map[string]string{
		"tonight.plan": " tonight.plan\n", "a b.plan": " 'a b.plan'\n", "-x": " ./-x\n", "it's; rm -rf $HOME": ` 'it'\''s; rm -rf $HOME'` + "\n", "a\nb`c": " 'a b`c'\n",
	} {
		r.File = file
		if text := r.Markdown(); !strings.Contains(text, "\nrequeen apply -digest "+r.Digest+want) {
			t.Errorf("%q: %s", file, text)
		}
	}
	r.Dir = "clusters/prod"
	if text := r.Markdown(); !strings.Contains(text, "\nrequeen -chdir=clusters/prod apply -digest ") {
		t.Error(text)
	}
}

// What must be approved is told with what approves it, also where no hazard tells of
// a destructive step.
func TestReviewTellsWhatApproves(t *testing.T) {
	r := reviewed(t, "force", "RQ120", "step:7")
	text := r.Markdown()
	for _, want := range []string{"its digest or `-approve=RQ120,step:7`", "`RQ103`", "```diff\n~ swarm", "> [!CAUTION]"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing:\n%s", want, text)
		}
	}
	r.Approvals = nil
	if text := r.Markdown(); strings.Contains(text, "CAUTION") || strings.Contains(text, "-approve") {
		t.Error("a plan that needs no approval asks for one")
	}
}

// large is a plan of many steps, with everything that a step can have.
func largePlan(steps int, word string) *document.Plan {
	p := forced()
	p.Steps, p.Hazards = nil, nil
	p.Picture = &document.Picture{}
	for i := range steps {
		name := "w" + strings.Repeat("0", i%3) + word + string(rune('a'+i%26))
		s := document.Step{ID: i + 1, Kind: document.UpdateNode, Node: name, Reason: strings.Repeat("The labels of "+word+" are put back. ", 8), Risk: document.Safe, Margin: document.Margin{Managers: 3, Up: 3, Quorum: 2, Spare: 1}}
		switch {
		case i%100 == 7:
			s.Kind, s.Risk = document.RemoveNode, document.Destructive
			p.Hazards = append(p.Hazards, document.Hazard{Code: "RQ121", Step: s.ID, Text: strings.Repeat("It is gone with "+word+". ", 30), Remedy: strings.Repeat("Look at "+word+". ", 20)})
		case i%50 == 3:
			s.Kind, s.Risk = document.Demote, document.Interrupts
		}
		p.Steps = append(p.Steps, s)
		p.Picture.Nodes = append(p.Picture.Nodes, document.PictureNode{Name: name + string(rune('A'+i/26%26)), Part: document.PartWorker, Look: document.LookUp})
		p.Picture.Changes = append(p.Picture.Changes, document.PictureChange{Step: s.ID, Nodes: []document.PictureNode{{Name: name, Part: document.PartWorker, Look: document.LookDown}}})
		p.Unmet = append(p.Unmet, cluster.Unmet{Code: "RQ218", Goal: name + " has its labels", Node: name, Reason: fmt.Sprintf("It has %s%d", word, i), Remedy: "Type docker node update " + word})
	}
	p.Summary = strings.Repeat("update "+word+", ", steps)
	p.Condition.Reason = strings.Repeat(word+" is down; ", steps)
	return p
}

// boundedButWhole looks for every step that destroys or interrupts, and the counts of
// the others.
func boundedButWhole(t *testing.T, text string) {
	t.Helper()
	for _, want := range []string{"(5 of steps 8-408, destructive)", "(10 of steps 4-454, interrupts)", "It is gone with x.",
		"500 steps, 10 interrupting, 5 destructive, 1 unsolved problem.", "requeen show -verbose FILE"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing:\n%s", want, text)
		}
	}
}

// A page of many steps draws a part of them, and says so.
func TestPageIsBounded(t *testing.T) {
	text := page(t, view.Review{Plan: largePlan(2000, "x"), Digest: "sha256:0", File: "large.plan"})
	wellFormed(t, "large", text)
	if n := strings.Count(text, "<svg "); n > 320 || !strings.Contains(text, "at most 150 of the 2000 steps") {
		t.Errorf("%d pictures", n)
	}
	if len(text) > 16<<20 {
		t.Errorf("%d bytes", len(text))
	}
}

func TestNoFormatShowsAPasswordLabel(t *testing.T) {
	r, labels := reviewed(t, "fresh"), map[string]string{"db_password": "hunter2"}
	r.Plan.Steps = []document.Step{{ID: 1, Kind: document.Join, Node: "w1", Join: &document.JoinAs{Role: "worker", Labels: labels}},
		{ID: 2, Kind: document.UpdateNode, Node: "w2", Change: &document.NodeChange{Labels: labels},
			OldNode: &document.NodeChange{Labels: map[string]string{"db_password": "hunter1"}}}}
	lines, err := json.Marshal(view.PlanLines(r.Plan, r.Digest))
	if err != nil || r.Plan.Steps[0].Join.Labels["db_password"] != "hunter2" {
		t.Fatalf("the plan has lost the value: %v", err)
	}
	for _, text := range []string{planText(view.Screen{}, r.Plan), r.Markdown(), page(t, r), string(lines)} {
		if strings.Contains(text, "hunter") || strings.Count(text, "(sensitive)") != 3 {
			t.Errorf("a password is shown, or its change is not:\n%s", text)
		}
	}
}

func TestACommentSaysThatAParagraphIsCut(t *testing.T) {
	for text, isCut := range map[string]bool{"Short.": false, strings.Repeat("word ", 1300): true, strings.Repeat("x", 300): true} {
		r := reviewed(t, "force", "RQ120")
		r.Plan.Hazards[0].Text = text
		if strings.Contains(r.Markdown(), "This plan was shortened") != isCut {
			t.Errorf("a text of %d bytes: want a notice: %v", len(text), isCut)
		}
	}
}
