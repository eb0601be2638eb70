package ui

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
)

// PublicOverviewHTML returns the overview as one HTML file that any web server can publish. It names no file, path, address or
// repository.
func PublicOverviewHTML(o Overview) string {
	return (&page{Overview: o, omitsPrivateDetails: true}).overviewPage()
}

func (p *page) overviewPage() string {
	p.begin(p.Config.Cluster.Name)
	p.writeHeadline()
	p.writeFindings()
	p.writeApplications()
	for _, block := range p.Config.Backups {
		p.writeCalendarAndCharts(block)
	}
	p.writeNodes()
	return p.end()
}

func (p *page) writeHeadline() {
	name := p.Config.Cluster.Name
	if p.Report == nil {
		p.writeMarkup(`<h1>{}</h1>`, name)
		if p.HostCheckError != nil {
			p.writeError(p.HostCheckError)
		} else {
			p.writeMarkup(`<p class="note" role="status" data-pending>requeen is checking the hosts. ` +
				`You can browse the backups in the meantime.<noscript> Reload this page for the result.</noscript></p>`)
		}
		return
	}
	classes := map[status.Verdict]string{status.Fine: "good", status.Unsure: "warn", status.Attention: "bad"}
	class := classes[p.Report.Verdict]
	problems, _ := p.Report.MergedFindings(false)
	text, isClear := p.Report.Headline(problems)
	if !isClear && p.Report.Verdict == status.Fine {
		class = "warn"
	}
	p.writeMarkup(`<h1>{} <span class="badge {}">{}</span></h1><p class="soft">{}The swarm is {}. Checked {}.</p>`,
		name, class, text, p.protectionCounts(), string(p.Report.Condition.Name), p.formatTime(p.Report.ObservedAt))
	if drills := p.Report.DrillSummary(); drills != "" && !p.omitsPrivateDetails {
		p.writeMarkup(`<p class="soft">{}</p>`, drills)
	}
	for _, r := range p.Report.Repositories {
		if r.Safety != nil && !p.omitsPrivateDetails { // the public must not learn whether an intruder could delete the backups
			p.writeMarkup(`<p class="soft">{}</p>`, status.DeletionSafetyLine(r.Name, *r.Safety, ""))
		}
	}
	var goodFor time.Duration
	for _, b := range p.Config.Backups {
		goodFor = max(goodFor, b.MaxAge)
	}
	p.writeMarkup(`<p class="note bad" role="alert" hidden data-stale="{}">`+
		`This page is out of date. Backups may have stopped since.</p>`,
		p.Report.ObservedAt.Add(goodFor+2*time.Hour).Format(time.RFC3339))
}

// isUnownedSource reports whether a verdict is on a source that no known application uses.
func isUnownedSource(a verdict.Application) bool {
	kind, _, isID := strings.Cut(a.Name, ".")
	kinds := []string{state.DataVolume, state.DataDirectory, state.DataImage, state.DataDatabase}
	return isID && slices.Contains(kinds, kind)
}

// protectionCounts returns a sentence on the protected applications and one on the other sources, if any are known.
// Each ends with a space.
func (p *page) protectionCounts() (text string) {
	count := func(list []verdict.Application, one, many string) {
		if len(list) > 0 {
			protected := lists.Count(list, func(a verdict.Application) bool { return a.State == verdict.Protected })
			text += strconv.Itoa(protected) + " of " + words.Count(len(list), one, many) + " protected. "
		}
	}
	count(slices.DeleteFunc(slices.Clone(p.Report.Protection), isUnownedSource), "application", "applications")
	count(lists.Filter(p.Report.Protection, isUnownedSource),
		"source without a known application", "sources without a known application")
	return text
}

func (p *page) writeFindings() {
	if p.Report == nil {
		return
	}
	problems, notes := p.Report.MergedFindings(false)
	if p.omitsPrivateDetails {
		notes = lists.Filter(notes, func(f status.Finding) bool { return f.Code == diag.SourcesDamaged })
	}
	findings := slices.Concat(problems, notes)
	hasCommand := func(f status.Finding) bool {
		_, command, _ := words.CutSuggestedCommand(f.Remedy)
		return command != ""
	}
	if !p.omitsPrivateDetails && slices.ContainsFunc(findings, hasCommand) {
		p.writeWhereToRun()
	}
	for _, f := range findings {
		if p.omitsPrivateDetails {
			f.Text, f.Remedy = titleOfCode(f.Code)+".", "For details: requeen status"
		}
		class := map[status.Severity]string{status.NeedsHand: "bad", status.CannotTell: "warn"}[f.Severity]
		p.writeMarkup(`<div class="note {}">{}`, class, f.Text)
		purpose, command, rest := words.CutSuggestedCommand(f.Remedy)
		for ; command != ""; purpose, command, rest = words.CutSuggestedCommand(rest) {
			if !p.omitsPrivateDetails {
				command = p.Invocation.WithGlobalFlags(command)
			}
			p.writeCommandLine(purpose, command)
		}
		p.writeMarkup(` <span class="soft">{}</span></div>`, purpose)
	}
}

func titleOfCode(code string) string {
	row, _ := diag.Lookup(code)
	return cmp.Or(row.Title, "Something needs a check")
}

func (p *page) applicationVerdicts() []verdict.Application {
	if p.Report == nil {
		return nil
	}
	return p.Report.Protection
}

func (p *page) writeVerdictBadge(a verdict.Application) {
	classes := map[verdict.State]string{verdict.Protected: "good", verdict.AtRisk: "warn", verdict.NotProtected: "bad"}
	p.writeMarkup(`<span class="badge {}">{}</span>`, classes[a.State], strings.ReplaceAll(string(a.State), "-", " "))
}

func (p *page) writeApplications() {
	backups, list := p.distinctBackupsNewestFirst(), slices.Clone(p.applicationVerdicts())
	slices.SortStableFunc(list, func(a, b verdict.Application) int {
		return slices.Index(verdict.States, a.State) - slices.Index(verdict.States, b.State)
	})
	p.writeMarkup("<h2>Applications</h2>")
	if len(list) == 0 && len(backups) == 0 && p.Report != nil {
		p.writeMarkup(`<p class="soft">No application is known from the swarm or from a backup.</p>`)
	}
	if len(list) > 0 {
		heading := "Application"
		if slices.ContainsFunc(list, isUnownedSource) {
			heading = "Application or source"
		}
		p.beginTable(heading, "Verdict", "Last good backup", "Size?#")
		for _, a := range list {
			p.writeApplicationRow(a)
		}
		p.endTable()
	}
	others := lists.Filter(applicationsAndUnownedSources(backups), func(name string) bool {
		return !slices.ContainsFunc(list, func(a verdict.Application) bool { return a.Name == name })
	})
	if len(others) > 0 && !p.omitsPrivateDetails {
		p.writeMarkup(`<p class="names"><span class="soft">In the backups:</span>`)
		for _, name := range others {
			p.writeMarkup(` <a href="{}">{}</a>`, pageURL("application", "name", name), name)
		}
		p.writeMarkup("</p>")
	}
}

func (p *page) writeApplicationRow(a verdict.Application) {
	switch {
	case !p.omitsPrivateDetails:
		p.writeMarkup(`<tr><td><a href="{}">{}</a></td><td>`, pageURL("application", "name", a.Name), a.Name)
	case strings.Contains(a.Name, "/"):
		p.writeMarkup("<tr><td>data of no application</td><td>")
	default:
		p.writeMarkup("<tr><td>{}</td><td>", a.Name)
	}
	p.writeVerdictBadge(a)
	if a.Reason != "" && !p.omitsPrivateDetails {
		p.writeMarkup(`<small>{}</small>`, a.Reason)
	}
	if a.Drills.Result != "" {
		p.writeMarkup(`<small>{}</small>`, p.drillText(a.Drills))
	}
	age := "none"
	if !a.AsOf.IsZero() && p.omitsPrivateDetails { // the file is read later, so an age would be wrong
		age = p.formatTime(a.AsOf)
	} else if !a.AsOf.IsZero() {
		age = words.ShortSpan(p.Now.Sub(a.AsOf)) + " ago"
	}
	p.writeMarkup(`</td><td>{}</td><td class="wide number">{}</td></tr>`+"\n", age, words.Size(a.Bytes))
}

// drillText describes the results of an application's drills. The public page gives dates instead of ages, and omits
// the reason.
func (p *page) drillText(d verdict.Drills) string {
	if p.omitsPrivateDetails {
		return d.Text(p.formatTime)
	}
	return strings.TrimSuffix(d.Text(verdict.RelativeTimeFormatter(p.Now))+": "+d.Reason, ": ")
}

// applicationsAndUnownedSources returns the names of the applications with data in the backups, and the IDs of the
// sources that belong to no application.
func applicationsAndUnownedSources(backups []*state.Backup) (names []string) {
	for _, b := range backups {
		for _, d := range b.Data {
			if d.Application != "" || d.Kind != state.DataImage {
				names = append(names, cmp.Or(d.Application, d.ID()))
			}
		}
	}
	return lists.SortedUnique(names)
}

func (p *page) writeNodes() {
	if p.Report == nil {
		return
	}
	p.writeMarkup("<h2>Nodes</h2>")
	p.beginTable("Node", "Role?", "State", "Docker?", "Free disk#")
	for _, n := range p.Report.Nodes {
		class, free := "good", "unknown"
		if !n.Fine || n.Unseen() {
			class = "warn"
		}
		if n.DiskTotal > 0 {
			free = words.Size(n.DiskFree)
		}
		if p.omitsPrivateDetails {
			n.EngineVersion = "–"
		}
		p.writeMarkup(`<tr><td>{}</td><td class="wide">{}</td><td><span class="badge {}">{}</span></td>`+
			`<td class="wide">{}</td><td class="number">{}</td></tr>`+"\n",
			n.Name, n.Role, class, string(n.State), n.EngineVersion, free)
	}
	p.endTable()
}
