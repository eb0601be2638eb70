package view

import (
	"fmt"
	"html"
	"io"
	"strconv"
	"strings"

	"github.com/requeen/requeen/plan"
)

// markup is the page in the making. html/template would do as well, but looks up methods by their
// names: with it the linker has to keep every method of the program, which is a quarter of it.
type markup struct{ b strings.Builder }

// put writes ours, in which each %s is a text from outside, escaped.
func (m *markup) put(ours string, texts ...string) {
	escaped := make([]any, len(texts))
	for i, text := range texts {
		escaped[i] = html.EscapeString(text)
	}
	fmt.Fprintf(&m.b, ours, escaped...)
}

// some writes what has a text in it, where there is one.
func (m *markup) some(ours, text string) {
	if text != "" {
		m.put(ours, text)
	}
}

func (m *markup) list(items []string) {
	m.put("\n<ul>")
	for _, item := range items {
		m.put("\n<li>%s</li>", item)
	}
	m.put("\n</ul>")
}

// folded is a list that is opened by a click.
func (m *markup) folded(title string, items []string) {
	if len(items) == 0 {
		return
	}
	m.put("\n<details><summary>%s (%s)</summary>", title, strconv.Itoa(len(items)))
	m.list(items)
	m.put("\n</details>")
}

// HTML writes the plan as one page that needs no other file, no network and no
// script, with a picture of the cluster before and after each step.
func (r Review) HTML(w io.Writer) error {
	d, m := r.page(), &markup{}
	m.head(d)
	m.put("\n<main id=\"main\">")
	m.troubles(r.Plan)
	m.forecast(d.Counts, d.Effects)
	m.apply(d)
	m.stepList(d)
	m.hazards(d.Hazards)
	m.unmet(d.Unmet)
	m.cluster(d)
	m.steps(d)
	m.evidence(d)
	m.facts(d.Facts)
	m.put("\n</main>\n<footer>This page loads nothing and runs no script. It shows the plan with the digest <code>%s</code>.</footer>\n</body>\n</html>\n", d.Digest)
	_, err := io.WriteString(w, m.b.String())
	return err
}

func (m *markup) head(d *page) {
	m.put(`<!DOCTYPE html>
<html lang="en">
<head>
<meta charset="utf-8" />
<meta http-equiv="Content-Security-Policy" content="%s" />
<meta name="viewport" content="width=device-width, initial-scale=1" />
<meta name="referrer" content="no-referrer" />
<title>requeen plan: %s</title>
<style>`, pagePolicy(), d.Cluster)
	m.b.WriteString(pageStyle)
	m.put(`</style>
</head>
<body>
<a class="skip" href="#main">To the plan</a>
<header>
<h1>requeen plan: %s</h1>
<p class="soft">planned %s by requeen %s</p>
<p class="verdict">%s</p>`, d.Cluster, d.PlannedAt, d.ToolVersion, d.Verdict)
	m.some("\n<p>%s</p>", d.Summary)
	m.warn(lessProtection+":", d.LessProtection)
	m.warn(d.Stake+". It runs only if you approve this:", d.Destroys)
	m.warn("This plan deletes backups:", d.Deletes)
	m.put("\n<p><strong>Condition:</strong> %s</p>", d.Condition)
	m.some("\n<p><strong>Undecided:</strong> %s</p>", d.Undecided)
	m.some("\n<p><strong>Recovery:</strong> %s</p>", d.Recovery)
	if len(d.OtherProtection) > 0 {
		m.put("\n<p><strong>%s:</strong></p>", otherChanges)
		m.list(d.OtherProtection)
	}
	m.put("\n<nav aria-label=\"Parts of this page\"><ul>")
	for _, p := range d.Parts {
		m.put("\n<li><a href=\"#%s\">%s</a></li>", p.ID, p.Title)
	}
	m.put("\n</ul></nav>\n</header>")
}

// warn is a red box with what is lost.
func (m *markup) warn(title string, items []string) {
	if len(items) > 0 {
		m.put("\n<div class=\"note destructive\"><p><strong>%s</strong></p>", title)
		m.list(items)
		m.put("\n</div>")
	}
}

func (m *markup) figures(class string, list []pageFigure) {
	m.put("\n<div class=\"%s\">", class)
	for _, f := range list {
		m.put("\n<figure><figcaption>%s</figcaption>", f.Caption)
		m.b.WriteString(f.SVG)
		m.put("</figure>")
	}
	m.put("\n</div>")
}

func (m *markup) section(id, title string) {
	m.put("\n<section id=\"%s\" aria-labelledby=\"%s-h\">\n<h2 id=\"%s-h\">%s</h2>", id, id, id, title)
}

func (m *markup) cluster(d *page) {
	if len(d.Overview) == 0 {
		return
	}
	m.section("cluster", "The cluster")
	m.put("\n<div class=\"beside\">")
	m.figures("frames overview", d.Overview)
	m.put(`
<ul class="legend">
<li>Square box: manager. Round box: worker. Crown: leader.</li>
<li>Dashed: not running. Dotted: outside the swarm.</li>
<li>Bold: changed by the step. Arrow: node of the step.</li>
<li>Filled slots: running managers. They must reach the line for a quorum.</li>
</ul>
</div>
</section>`)
}

func (m *markup) hazards(list []pageHazard) {
	if len(list) == 0 {
		return
	}
	m.section("hazards", "Hazards")
	m.put(`
<table class="stack">
<caption>Read this before you approve the plan</caption>
<thead><tr><th scope="col">Code</th><th scope="col">Step</th><th scope="col">What, and what to do</th><th scope="col">Approval</th></tr></thead>
<tbody>`)
	for _, h := range list {
		m.put("\n<tr><th scope=\"row\">%s</th><td data-head=\"Step\">", h.Code)
		for i, step := range h.Steps {
			if i > 0 {
				m.put(", ")
			}
			m.put("<a href=\"#step-%s\">%s</a>", strconv.Itoa(step), strconv.Itoa(step))
		}
		if len(h.Steps) == 0 {
			m.put("-")
		}
		m.put("</td><td data-head=\"What\">")
		m.some("<strong>%s.</strong> ", h.Title)
		m.put("%s", h.Text)
		m.some("<p class=\"soft\">%s</p>", h.Remedy)
		m.put("</td><td data-head=\"Approval\">")
		if h.Approve == "" {
			m.put("not needed")
		}
		m.some("with the digest or <code class=\"flag\">%s</code>", h.Approve)
		m.put("</td></tr>")
	}
	m.put("\n</tbody>\n</table>\n</section>")
}

func (m *markup) unmet(list []pageUnmet) {
	if len(list) == 0 {
		return
	}
	m.section("unmet", "Not reached by this plan")
	m.put(`
<table class="stack">
<caption>What the plan does not do, and what you can do about it</caption>
<thead><tr><th scope="col">Code</th><th scope="col">Goal</th><th scope="col">Why</th><th scope="col">What to do</th></tr></thead>
<tbody>`)
	for _, u := range list {
		m.put("\n<tr><th scope=\"row\">%s</th><td data-head=\"Goal\">%s</td><td data-head=\"Why\">%s</td><td data-head=\"What to do\">%s</td></tr>", u.Code, u.Goal, u.Reason, u.Remedy)
	}
	m.put("\n</tbody>\n</table>")
	for _, u := range list {
		m.some("\n<pre><code>%s</code></pre>", u.HCL)
	}
	m.put("\n</section>")
}

func (m *markup) stepList(d *page) {
	if len(d.Steps) == 0 {
		return
	}
	m.section("list", "Steps")
	m.put(`
<div class="scroll" tabindex="0" role="region" aria-labelledby="list-h">
<table>
<caption>In the order in which they run</caption>
<thead><tr><th scope="col" class="number">#</th><th scope="col">Step</th><th scope="col">Risk</th><th scope="col">Managers after it</th><th scope="col" class="wide">Why</th></tr></thead>
<tbody>`)
	for _, s := range d.Steps {
		id := strconv.Itoa(s.ID)
		m.put("\n<tr><td class=\"number\"><a href=\"#step-%s\">%s</a></td><td>%s <code>%s</code></td><td><span class=\"risk %s\">%s</span></td><td>%s</td><td class=\"wide\">%s</td></tr>", id, id, s.Kind, s.Nodes, s.Risk, s.Risk, s.Margin, s.Short)
	}
	m.put("\n</tbody>\n</table>\n</div>")
	m.some("\n<p>%s</p>", d.AfterSteps)
	m.put("\n</section>")
}

func (m *markup) steps(d *page) {
	if len(d.Steps) == 0 {
		return
	}
	m.section("steps", "Details of each step")
	m.put("\n<ol class=\"steps\">")
	for _, s := range d.Steps {
		m.step(s)
	}
	m.put("\n</ol>")
	m.some("\n<p class=\"soft\">%s</p>", d.NotDrawn)
	m.put("\n</section>")
}

func (m *markup) step(s pageStep) {
	class, id := "step "+s.Risk, strconv.Itoa(s.ID)
	if len(s.Frames) == 0 {
		class += " words"
	}
	m.put(`
<li class="%s" id="step-%s">
<div>
<h3>%s. %s <code>%s</code></h3>
<div class="about"><span class="risk %s">%s</span><span>%s</span></div>`, class, id, id, s.Kind, s.Nodes, s.Risk, s.Risk, s.Margin)
	m.some("\n<p>At the same time as %s.</p>", s.With)
	m.put("\n<p>%s</p>", s.Reason)
	m.some("\n<p>Command: <code>%s</code></p>", s.Command)
	m.table("What the applications use ("+sourcesWords(s.Found)+")", sourceHead, sourceRows(s.Found))
	if len(s.Gone) > 0 {
		m.put("\n<p>Backups that are deleted (%s):</p>", strconv.Itoa(len(s.Gone)))
		m.list(s.Gone)
	}
	m.folded("Backups that stay", s.Kept)
	m.some("\n<p><a href=\"#hazards\">%s</a></p>", s.Codes)
	m.put("\n<p class=\"soft\">%s</p>\n</div>", s.Needs)
	if len(s.Frames) > 0 {
		m.figures("frames two", s.Frames)
	}
	m.put("\n</li>")
}

func (m *markup) evidence(d *page) {
	if !d.Evidence {
		return
	}
	m.section("evidence", "Basis of the recovery")
	m.survivors(d.Survivors)
	if len(d.Unfenced) > 0 {
		m.put("\n<h3>Could not be stopped (may still be running)</h3>")
		m.list(d.Unfenced)
	}
	m.folded("Containers that stop", d.Endings)
	m.put("\n</section>")
}

func (m *markup) survivors(list []plan.Survivor) {
	if len(list) == 0 {
		return
	}
	m.put(`
<table class="stack">
<caption>The managers that are left</caption>
<thead><tr><th scope="col">Manager</th><th scope="col">Term</th><th scope="col">Index</th><th scope="col">Commit</th><th scope="col">If chosen</th></tr></thead>
<tbody>`)
	for _, v := range list {
		means := "chosen"
		if !v.Chosen {
			means = "you would lose " + v.Loses
		}
		m.put("\n<tr><th scope=\"row\">%s</th><td data-head=\"Term\">%s</td><td data-head=\"Index\">%s</td><td data-head=\"Commit\">%s</td><td>%s</td></tr>",
			v.Node, strconv.FormatUint(v.Term, 10), strconv.FormatUint(v.Index, 10), strconv.FormatUint(v.Commit, 10), means)
	}
	m.put("\n</tbody>\n</table>")
}

func (m *markup) apply(d *page) {
	m.section("apply", "How to apply it")
	if len(d.Steps) > 0 || d.ChangesProtection {
		m.put("\n<p>This command approves and runs exactly this plan:</p>\n<pre>%s</pre>", d.Command)
		m.put("\n<p>If the swarm has changed since, requeen refuses it. Then plan and review again.")
		m.some(" %s", d.Expires)
		m.put("</p>")
	} else {
		m.put("\n<p>Nothing to apply. The digest of the plan is:</p>\n<pre>%s</pre>", d.Digest)
	}
	m.put("\n</section>")
}

func (m *markup) facts(list [][2]string) {
	m.section("facts", "Basis of the plan")
	m.put("\n<details><summary>Digests, swarm, backups and hosts</summary>\n<dl>")
	for _, fact := range list {
		m.put("\n<dt>%s</dt><dd><code>%s</code></dd>", fact[0], fact[1])
	}
	m.put("\n</dl>\n</details>\n</section>")
}
