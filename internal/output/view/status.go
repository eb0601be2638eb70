package view

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/internal/report/status"
)

// Status writes the verdict, the applications, the problems and notes, and then the nodes and backups.
// all adds the details, and lists what is otherwise counted.
func (s Screen) Status(r *status.Report, all bool) {
	problems, notes := r.MergedFindings(all)
	blocks := []layout.Block{statusVerdict(r, problems), statusOfCopy(r), statusApplicationTable(r, all)}
	blocks = append(blocks, lists.Map(problems, statusProblem)...)
	if r.Condition.Name != cluster.Healthy && r.Condition.Name != cluster.Degraded && r.CopyOf == "" {
		blocks = append(blocks, sentence("To read how a recovery works: requeen explain recovery"))
	}
	blocks = append(blocks, layout.UntitledSection(lists.Map(notes, statusNote)...), statusNodeTable(r, all))
	if a := r.Applications; all && a != nil {
		blocks = append(blocks, sourceSection("Not backed up", a.Unprotected), sourceSection("Not backed up yet", a.Pending))
	}
	s.writeDocument(append(blocks, layout.UntitledSection(statusStorageParagraphs(r, all), statusFooter(r, all)))...)
}

func statusVerdict(r *status.Report, problems []status.Finding) layout.Block {
	text, isClear := r.Headline(problems)
	tone := layout.Warning
	if isClear {
		tone = layout.Good
	} else if r.Verdict == status.Attention {
		tone = layout.Danger
	}
	name := r.Cluster
	if r.CopyOf != "" {
		name += " (a copy of " + r.CopyOf + ")"
	}
	return layout.UntitledSection(
		layout.Paragraph{Text: "Cluster " + name + ": " + strings.ToLower(text[:1]) + text[1:], Tone: tone},
		sentence("The swarm is %s: %s.", r.Condition.Name, statusQuorum(r)))
}

func statusQuorum(r *status.Report) string {
	q, up, leader := r.Quorum, "up", r.Leader+" leads"
	if r.Leader == "" {
		up, leader = "seen up", "no leader found"
		if r.Condition.Name == cluster.Stalled {
			leader = "no writes are being committed"
		}
	}
	text := fmt.Sprintf("%d of %s %s", q.Up, words.Count(q.Managers, "manager", "managers"), up)
	if q.Managers == 1 && r.Leader != "" {
		return text
	}
	text += fmt.Sprintf(", quorum %d", q.Quorum)
	if mayHaveQuorum := r.Condition.Name == cluster.Unknown && q.Spare < 0; !mayHaveQuorum {
		text += ", " + describeSpareManagers(q)
	}
	return text + "; " + leader
}

// statusProblem makes the first sentence of a finding its summary.
func statusProblem(f status.Finding) layout.Block {
	summary, detail, _ := strings.Cut(f.Text, ". ")
	d := layout.Diagnostic{Label: "Problem", Tone: layout.Danger, Summary: strings.TrimSuffix(summary, "."), Code: f.Code,
		Body: []layout.Block{layout.Paragraph{Text: detail}, layout.Paragraph{Text: f.Remedy}}}
	if f.Severity == status.CannotTell {
		d.Label, d.Tone = "Not checked", layout.Warning
	}
	return d
}

func statusNote(f status.Finding) layout.Block {
	if f.Code != "" {
		f.Text += " [" + f.Code + "]"
	}
	if f.Remedy != status.SeeDetailsRemedy { // the footer has that command
		f.Text += "\n" + f.Remedy
	}
	return layout.Paragraph{Label: "Note", Text: f.Text}
}

func statusFooter(r *status.Report, all bool) layout.Block {
	if !all {
		return sentence("Checked %s. %s", stamp(r.ObservedAt), status.SeeDetailsRemedy)
	}
	text := "not auto-locked"
	switch {
	case r.Autolock && r.UnlockKeyKnown:
		text = "auto-locked, unlock key known"
	case r.Autolock:
		text = "auto-locked, unlock key not known"
	case r.AutolockUnknown:
		text = "auto-lock unknown"
	}
	if r.Epoch != "" {
		text += "; epoch " + r.Epoch
	}
	return sentence("Checked %s; %s", stamp(r.ObservedAt), text)
}

// since returns how long before the report something happened.
func since(r *status.Report, t time.Time) string {
	if t.IsZero() {
		return "never"
	}
	return words.ShortSpan(r.ObservedAt.Sub(t)) + " ago"
}

func dash(s string) string { return cmp.Or(s, "-") }
