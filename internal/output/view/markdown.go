package view

import (
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/plan"
)

// MaxMarkdown is how many bytes the markdown of a plan has at most. A comment on
// GitHub may have 65536 characters; the rest is left to the workflow that posts it.
const MaxMarkdown = 60000

// How many bytes the parts may take; what a part leaves is for those below it.
const (
	roomSteps   = 20000
	roomHazards = 12000
	roomUnmet   = 6000
	roomPicture = 7000
)

// Markdown is the plan as CI posts it on a pull request: what it comes to, the
// condition, the steps, the hazards with what approves them, what is not reached, a
// picture, the digest with the command that applies exactly this plan, and folded
// details. It never is longer than MaxMarkdown, and says what it left out.
func (r Review) Markdown() string {
	p := r.Plan
	m := &markdown{left: MaxMarkdown}
	foot := r.markdownApproval()
	m.left -= len(foot) + roomLeftOut
	m.add(r.markdownHead())
	m.troubles(p)
	m.forecast(p)
	m.losses(p)
	m.add(r.markdownCondition())
	m.otherProtection(p)
	m.steps(p)
	if text := afterSteps(p); text != "" {
		m.add("\n" + prose(text, 4000) + "\n")
	}
	m.hazards(r)
	m.unmet(p)
	m.foundSources(r)
	m.picture(p)
	details := m.left
	m.left += len(foot)
	m.add(foot)
	m.left = details
	m.pruned(p)
	m.reasons(p)
	m.recovery(p.Recovery)
	m.remedies(p)
	m.graph(p)
	m.ground(r)
	m.leftOut()
	return m.b.String()
}

// markdown is a page of markdown that is being written.
type markdown struct {
	b    strings.Builder
	left int      // bytes that may still be written
	cut  []string // what was left out
}

// add writes a whole part, or leaves it out where it does not fit.
func (m *markdown) add(part string) bool {
	if len(part) > m.left {
		return false
	}
	m.b.WriteString(part)
	m.left -= len(part)
	return true
}

// roomLeftOut is for the paragraph that says what was left out.
const roomLeftOut = 1200

// leftOut says what does not fit. It stands at the end, and is never left out.
func (m *markdown) leftOut() {
	if len(m.cut) == 0 {
		return
	}
	fmt.Fprintf(&m.b, "\n> **This page is cut to %d bytes.** Missing: %s. Read the whole plan before you approve it: %s\n",
		MaxMarkdown, strings.Join(m.cut, "; "), code("requeen show FILE"))
}

func (r Review) markdownHead() string {
	p := r.Plan
	var b strings.Builder
	// The mark is for the workflow that looks for its earlier comment.
	mark, name := marked(p.Cluster), code(p.Cluster)
	if values := r.environment(); len(values) > 0 {
		mark, name = mark+" "+marked(strings.Join(values, " ")), name+" with "+codes(values)
	}
	fmt.Fprintf(&b, "<!-- requeen plan %s -->\n## requeen plan: %s\n\n", mark, name)
	b.WriteString(strings.TrimSpace(fmt.Sprintf("**%s** %s", prose(r.verdict(), 3000), prose(r.summary(), 3000))) + "\n\n")
	b.WriteString(markdownEnd(p))
	b.WriteString(markdownLessProtection(p))
	if r.destroys() && r.IsApprovedByReview {
		fmt.Fprintf(&b, "> [!CAUTION]\n> %s. See %s under Hazards.\n\n", Stake(p, r.Approvals), codes(r.Approvals))
	} else if r.destroys() {
		fmt.Fprintf(&b, "> [!CAUTION]\n> %s. It runs only if you approve its digest or %s.\n\n", Stake(p, r.Approvals), codes(r.Approvals))
	}
	if list := deleted(p); len(list) > 0 {
		fmt.Fprintf(&b, "> [!WARNING]\n> %s\n\n", prose(strings.Join(list, " "), 1000))
	}
	return strings.TrimSuffix(b.String(), "\n")
}

func (r Review) markdownCondition() string {
	p := r.Plan
	var b strings.Builder
	fmt.Fprintf(&b, "\n**Condition:** %s. %s\n", prose(string(p.Condition.Name), 200), prose(words.Sentence(p.Condition.Reason), 2500))
	if !p.UndecidedUntil.IsZero() {
		fmt.Fprintf(&b, "\n**Undecided:** requeen can't tell before %s if the quorum is lost.\n", stamp(p.UndecidedUntil))
	}
	if p.Recovery != nil {
		fmt.Fprintf(&b, "\n**Recovery:** %s\n", prose(recoveryText(p.Recovery), 2500))
	}
	return b.String()
}

// marked is a name for an HTML comment, which it can't end.
func marked(name string) string {
	return strings.Map(func(r rune) rune {
		if r < 0x80 && isWordRune(r) || r == '_' || r == '.' {
			return r
		}
		return '_'
	}, clip(name, 80))
}

// codes lists words as code, as many as a sentence takes.
func codes(words []string) string {
	const most = 20
	list := lists.Map(words[:min(most, len(words))], code)
	if more := len(words) - most; more > 0 {
		list = append(list, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(list, ", ")
}

// markdownApproval is how this very plan is applied.
func (r Review) markdownApproval() string {
	p := r.Plan
	var b strings.Builder
	b.WriteString("\n### How to apply it\n\n")
	if r.HowToApply != "" {
		b.WriteString(strings.TrimSpace(clip(r.HowToApply, 4000)+"\n\n"+r.expires()) + "\n")
		return b.String()
	}
	if len(p.Steps) == 0 && protectionNews(p) == "" {
		fmt.Fprintf(&b, "Nothing to apply. The plan's digest is %s.\n", code(r.Digest))
		return b.String()
	}
	fmt.Fprintf(&b, "This command approves and runs exactly this plan:\n\n%s\n", fenced("sh", clip(r.Command(), 4000)))
	b.WriteString("If the swarm has changed since, requeen refuses it. Then plan and review again.")
	if e := r.expires(); e != "" {
		b.WriteString(" " + e)
	}
	b.WriteString("\n")
	return b.String()
}

// fenced returns a text as a block of code, which it can't end.
func fenced(language, text string) string {
	fence := "```"
	for strings.Contains(text, fence) {
		fence += "`"
	}
	return fence + language + "\n" + text + "\n" + fence + "\n"
}

// expires says until when a plan may be begun, where that is bounded.
func (r Review) expires() string {
	if until := r.Plan.BegunUntil(); !until.IsZero() {
		return "Valid until " + stamp(until) + ", for one run."
	}
	return ""
}

// picture draws the cluster before, at its thinnest and at the end.
func (m *markdown) picture(p *plan.Plan) {
	drawn := mermaidCluster(p)
	if drawn == "" {
		return
	}
	part := "\n### The cluster\n\n```mermaid\n" + drawn + "```\n"
	if len(part) > min(roomPicture, m.left) || !m.add(part) {
		m.cut = append(m.cut, "the picture of the cluster")
	}
}
