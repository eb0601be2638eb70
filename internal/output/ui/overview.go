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

// Public returns the overview as one HTML file that any web server can publish. It names no file, path, address or
// repository.
func Public(o Overview) string { return (&page{Overview: o, isPublic: true}).overview() }

func (p *page) overview() string {
	p.begin(p.Config.Cluster.Name, p.Report == nil && p.Failure == nil)
	p.headline()
	p.findings()
	p.applications()
	for _, block := range p.Config.Backups {
		p.history(block)
	}
	p.nodes()
	return p.end()
}

func (p *page) headline() {
	name := p.Config.Cluster.Name
	if p.Report == nil {
		p.put(`<h1>{}</h1>`, name)
		if p.Failure != nil {
			p.failure(p.Failure)
		} else {
			p.put(`<p class="note" role="status">requeen checks the hosts. You can open the backups meanwhile.</p>`)
		}
		return
	}
	classes := map[status.Verdict]string{status.Fine: "good", status.Unsure: "warn", status.Attention: "bad"}
	class := classes[p.Report.Verdict]
	problems, _ := p.Report.Items(false)
	text, isClear := p.Report.Headline(problems)
	if !isClear && p.Report.Verdict == status.Fine {
		class = "warn"
	}
	protected := lists.Filter(p.Report.Protection, func(a verdict.Application) bool { return a.State == verdict.Protected })
	p.put(`<h1>{} <span class="badge {}">{}</span></h1>`+
		`<p class="soft">{} of {} protected. The swarm is {}. Checked {}.</p>`,
		name, class, text, strconv.Itoa(len(protected)), words.Count(len(p.Report.Protection), "application", "applications"),
		string(p.Report.Condition.Name), p.when(p.Report.ObservedAt)+p.Now.Format(" MST"))
	if drills := p.Report.DrillSummary(); drills != "" && !p.isPublic {
		p.put(`<p class="soft">{}</p>`, drills)
	}
	for _, r := range p.Report.Repositories {
		if r.Safety != nil && !p.isPublic { // the public must not learn whether an intruder could delete the backups
			p.put(`<p class="soft">{}</p>`, status.SafetyLine(r.Name, *r.Safety, ""))
		}
	}
	var goodFor time.Duration
	for _, b := range p.Config.Backups {
		goodFor = max(goodFor, b.MaxAge)
	}
	p.put(`<p class="note bad" role="alert" hidden data-stale="{}">`+
		`This page is out of date. Backups may have stopped since.</p>`,
		p.Report.ObservedAt.Add(goodFor+2*time.Hour).Format(time.RFC3339))
}

func (p *page) findings() {
	if p.Report == nil {
		return
	}
	problems, notes := p.Report.Items(false)
	if p.isPublic {
		notes = lists.Filter(notes, func(f status.Finding) bool { return f.Code == diag.SourcesDamaged })
	}
	for _, f := range slices.Concat(problems, notes) {
		if p.isPublic {
			f.Text, f.Remedy = titleOf(f.Code)+".", "For details: requeen status"
		}
		class := map[status.Severity]string{status.NeedsHand: "bad", status.CannotTell: "warn"}[f.Severity]
		p.put(`<div class="note {}">{}`, class, f.Text)
		purpose, command, rest := words.CutCommand(f.Remedy)
		for ; command != ""; purpose, command, rest = words.CutCommand(rest) {
			if arguments, isOwn := strings.CutPrefix(command, "requeen "); isOwn && !p.isPublic {
				command = p.Program + " " + arguments
			}
			p.line(purpose, command)
		}
		p.put(` <span class="soft">{}</span></div>`, purpose)
	}
}

func titleOf(code string) string {
	row, _ := diag.Lookup(code)
	return cmp.Or(row.Title, "Something needs a check")
}

func (p *page) protection() []verdict.Application {
	if p.Report == nil {
		return nil
	}
	return p.Report.Protection
}

func (p *page) verdictBadge(a verdict.Application) {
	classes := map[verdict.State]string{verdict.Protected: "good", verdict.AtRisk: "warn", verdict.NotProtected: "bad"}
	p.put(`<span class="badge {}">{}</span>`, classes[a.State], strings.ReplaceAll(string(a.State), "-", " "))
}

func (p *page) applications() {
	backups, list := p.backups(), slices.Clone(p.protection())
	slices.SortStableFunc(list, func(a, b verdict.Application) int {
		return slices.Index(verdict.States, a.State) - slices.Index(verdict.States, b.State)
	})
	p.put("<h2>Applications</h2>")
	if len(list) > 0 {
		p.table("Application", "Verdict", "Last good backup", "Size#")
		for _, a := range list {
			p.applicationRow(a)
		}
		p.endTable()
	}
	others := lists.Filter(ownersIn(backups), func(name string) bool {
		return !slices.ContainsFunc(list, func(a verdict.Application) bool { return a.Name == name })
	})
	if len(others) > 0 && !p.isPublic {
		p.put(`<p class="names"><span class="soft">In the backups:</span>`)
		for _, name := range others {
			p.put(` <a href="{}">{}</a>`, link("application", "name", name), name)
		}
		p.put("</p>")
	}
}

func (p *page) applicationRow(a verdict.Application) {
	switch {
	case !p.isPublic:
		p.put(`<tr><td><a href="{}">{}</a></td><td>`, link("application", "name", a.Name), a.Name)
	case strings.Contains(a.Name, "/"):
		p.put("<tr><td>data of no application</td><td>")
	default:
		p.put("<tr><td>{}</td><td>", a.Name)
	}
	p.verdictBadge(a)
	if a.Reason != "" && !p.isPublic {
		p.put(`<small>{}</small>`, a.Reason)
	}
	if a.Drills.Result != "" {
		p.put(`<small>{}</small>`, p.drillText(a.Drills))
	}
	age := "none"
	if !a.AsOf.IsZero() && p.isPublic { // the file is read later, so an age would be wrong
		age = p.when(a.AsOf)
	} else if !a.AsOf.IsZero() {
		age = words.ShortSpan(p.Now.Sub(a.AsOf)) + " ago"
	}
	p.put(`</td><td>{}</td><td class="number">{}</td></tr>`+"\n", age, words.Size(a.Bytes))
}

// drillText describes the results of an application's drills. The public page gives dates instead of ages, and omits
// the reason.
func (p *page) drillText(d verdict.Drills) string {
	if p.isPublic {
		return d.Text(p.when)
	}
	return strings.TrimSuffix(d.Text(verdict.Ago(p.Now))+": "+d.Reason, ": ")
}

// ownersIn returns the names of the applications with data in the backups, and the IDs of the sources that belong to no
// application.
func ownersIn(backups []*state.Backup) (names []string) {
	for _, b := range backups {
		for _, d := range b.Data {
			if d.Application != "" || d.Kind != state.DataImage {
				names = append(names, cmp.Or(d.Application, d.ID()))
			}
		}
	}
	return lists.Set(names)
}

func (p *page) nodes() {
	if p.Report == nil {
		return
	}
	p.put("<h2>Nodes</h2>")
	p.table("Node", "Role", "State", "Docker?", "Free disk#")
	for _, n := range p.Report.Nodes {
		class, free := "good", "unknown"
		if !n.Fine || n.Unseen() {
			class = "warn"
		}
		if n.DiskTotal > 0 {
			free = words.Size(n.DiskFree)
		}
		if p.isPublic {
			n.EngineVersion = "–"
		}
		p.put(`<tr><td>{}</td><td>{}</td><td><span class="badge {}">{}</span></td>`+
			`<td class="wide">{}</td><td class="number">{}</td></tr>`+"\n",
			n.Name, n.Role, class, string(n.State), n.EngineVersion, free)
	}
	p.endTable()
}
