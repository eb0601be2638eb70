package view

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/plan/document"
)

// planView builds the one document of a plan, which text, Markdown and HTML render.
type planView struct {
	*document.Plan
	approvals          []string
	isVerbose          bool // every step has a row and its reason
	isCompact          bool // a warning has one line
	isReview           bool // the reader can't add -verbose
	isApprovedByReview bool
	isBackupRun        bool
	traffic, reasons   string // see Screen
	interrupted        []InterruptedRun
	figures            map[int][]layout.Block // by step ID
}

func (s Screen) planView(p *document.Plan) planView {
	return planView{Plan: p, approvals: document.CodesNeedingApproval(p), isVerbose: s.Verbose, isCompact: s.Compact,
		isBackupRun: s.IsBackupRun, traffic: s.Traffic, reasons: s.Reasons, interrupted: s.Interrupted}
}

func (s Screen) writeDocument(blocks ...layout.Block) {
	options := layout.TextOptions{Width: s.Width, Color: s.Color, Invocation: s.Invocation}
	_, _ = io.WriteString(s.Out, layout.Document(blocks).Text(options))
}

// Plan writes a plan. The digest is the last line, and is never wrapped.
func (s Screen) Plan(p *document.Plan, digest string) {
	v := s.planView(p)
	s.writeDocument(append(v.body(), layout.UntitledSection(v.conditions(), layout.Paragraph{Label: "Next", Text: s.Next}, v.total()))...)
	s.printf("Digest: %s\n", digest)
}

// Changes writes only the diff and the steps of a plan.
func (s Screen) Changes(p *document.Plan) {
	v := s.planView(p)
	s.writeDocument(append(v.diffSections(), v.steps())...)
	s.printf("\n")
}

func titled(title string, blocks ...layout.Block) layout.Section {
	return layout.Section{Title: title, Blocks: blocks}
}

// body returns all but the conditions and the total. The decisions come last, next to the prompt.
func (v planView) body() layout.Document {
	return slices.Concat(
		layout.Document{v.header()}, lists.Map(v.interrupted, InterruptedRun.section),
		layout.Document{titled("Current problems", problemDiff(v.Troubles, !v.isVerbose && !v.isReview))},
		v.diffSections(),
		layout.Document{v.survivors(), v.impactSection(), v.steps()},
		v.warnings(), layout.Document{v.partial()}, v.unmetDiagnostics(), v.decisionDiagnostics())
}

var soleQuorum = regexp.MustCompile(`; 1 of 1 manager is reachable, quorum 1`)

func (v planView) header() layout.Block {
	condition := string(v.Condition.Name) + ". " + v.Condition.Reason
	var blocks []layout.Block
	if !v.UndecidedUntil.IsZero() {
		text := "requeen can't tell before " + stamp(v.UndecidedUntil) + " if the quorum is lost; plan waits until then."
		blocks = append(blocks, layout.Paragraph{Label: "Undecided", Text: text})
	}
	if v.isVerbose {
		blocks = append(blocks, v.basis())
	} else {
		condition = soleQuorum.ReplaceAllString(condition, "")
	}
	return layout.UntitledSection(layout.Paragraph{Label: "Cluster " + v.Cluster, Text: condition}, layout.UntitledSection(blocks...))
}

// basis returns when the plan was made, and the planner's summary.
func (v planView) basis() layout.Block {
	return layout.UntitledSection(layout.Paragraph{Label: "Planned", Text: stamp(v.PlannedAt)},
		layout.Paragraph{Label: "Summary", Text: v.Summary}, recoveryDetails(v.Recovery))
}

// fingerprint returns the facts by which a saved plan is found stale.
func (v planView) fingerprint() (t layout.Table) {
	add := func(name, value string) { t.Rows = append(t.Rows, layout.Row{Cells: []string{name, dash(value)}}) }
	add("version", v.ToolVersion)
	add("configuration", "sha256:"+v.ConfigSHA256)
	add("swarm", v.SwarmID)
	add("epoch", v.Epoch)
	for _, b := range v.Fingerprint.NewestBackups {
		add("newest backup of "+b.Backup+" in "+b.Repository, b.ID)
	}
	for _, h := range v.Fingerprint.Hosts {
		add("host "+h.Name, "machine "+h.MachineID+", host key "+dash(h.HostKey))
	}
	return t
}

// conditions says how an apply ends, what it needs, and until when it can begin.
func (v planView) conditions() layout.Block {
	var result, approval, expiry layout.Paragraph
	if len(v.Steps)+len(v.Troubles) > 0 || v.isReview {
		result = v.expectedResultParagraph()
	}
	if len(v.approvals) > 0 {
		how := "Confirm it when apply asks, or pass its digest or " + cmdline.Approve(v.approvals...)
		if v.isApprovedByReview {
			how = "Approving " + words.List(v.approvals) + " is part of this review."
		}
		approval = layout.Paragraph{Label: "Approval", Tone: layout.Critical, Text: DescribeApprovalReason(v.Plan, v.approvals) + ". " + how}
	}
	if until := v.BegunUntil(); !until.IsZero() {
		expiry.Text = "Valid until " + stamp(until) + ", for one run."
	}
	return layout.UntitledSection(result, approval, expiry)
}

// total returns the plan in one line.
func (v planView) total() layout.Block {
	count := func(risk document.Risk) int {
		return lists.Count(v.Steps, func(s document.Step) bool { return v.displayedRisk(s) == risk })
	}
	total, deleted := layout.Paragraph{Label: "Plan"}, 0
	for _, s := range v.Steps {
		if s.Prune != nil {
			deleted += len(s.Prune.Remove)
		}
	}
	parts := slices.Concat([]string{words.Count(v.displayedStepCount(), "step", "steps")},
		countIfAny(count(document.Interrupts), "interrupting", "interrupting"), countIfAny(deleted, "backup to delete", "backups to delete"))
	losesNothing := len(v.Steps) > 0 && deleted+len(v.approvals) == 0 && !v.LessensProtection()
	if n := count(document.Destructive); n > 0 || losesNothing {
		parts = append(parts, fmt.Sprint(n, " destructive"))
	}
	parts = append(parts, countIfAny(len(v.unmetDiagnostics()), "unsolved problem", "unsolved problems")...)
	if v.LessensProtection() {
		parts = append(parts, "less protection")
	}
	if v.LessensProtection() || deleted > 0 {
		total.Tone = layout.Critical
	}
	total.Text = strings.Join(parts, ", ") + "."
	if counts := describeOutcomeCounts(v.Plan); counts != "" {
		total.Text += " Services: " + counts + "."
	}
	if len(v.interrupted) > 0 {
		verb := "closes"
		if slices.ContainsFunc(v.interrupted, func(r InterruptedRun) bool { return r.Continues }) {
			verb = "finishes"
		}
		total.Text += " But apply first " + verb + " an interrupted run; see above."
	}
	if len(v.Steps)+len(v.Unmet)+len(v.interrupted) > 0 {
		return total
	}
	if why, hasReason := strings.CutPrefix(v.Summary, "nothing to do: "); hasReason {
		total.Text += " " + words.Capital(words.Sentence(why))
	}
	return layout.UntitledSection(nothingToDo(v.Plan), total)
}
