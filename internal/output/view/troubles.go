package view

import (
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// Ways returns the remedy of a trouble, and how to give it up on purpose.
func Ways(t document.Trouble) string { return strings.Join(ways(t), ". ") }

func ways(t document.Trouble) []string {
	return lists.Filter([]string{t.Remedy, t.IfDisposable, health.GivingUp(health.State(t.State), t.GiveUp)}, func(way string) bool { return way != "" })
}

// troubleEffects returns troubles in the form of a plan's outcomes. Those that differ only in their names are one.
func troubleEffects(troubles []document.Trouble) (list []effect) {
	for _, group := range words.Alike(troubles, func(t document.Trouble) string { return fmt.Sprint(t.Text, t.Fails, ways(t)) }) {
		e := effect{text: group[0].Text, remedy: strings.Join(ways(group[0]), "\n"), isTrouble: group[0].Fails,
			names: words.Few(lists.Map(group, func(t document.Trouble) string { return health.Finding{Name: t.Name, Node: t.Node}.Subject() }), mostRows)}
		if len(group) > 1 {
			e.text = "each " + e.text
		}
		list = append(list, e)
	}
	return list
}

// applyEnd says how an apply of the plan ends if its steps succeed, "" where nothing gives rise to a doubt.
func applyEnd(p *plan.Plan) string {
	var reasons []string
	if n := len(p.OpenGoals()); n > 0 {
		reasons = append(reasons, words.Count(n, "goal is", "goals are")+" not reached")
	}
	if failing := lists.Filter(p.Troubles, func(t document.Trouble) bool { return t.Fails }); len(failing) > 0 {
		names := lists.Map(failing, func(t document.Trouble) string { return t.Name })
		mayComeUp := func(t document.Trouble) bool {
			return t.State == string(health.Starting) || t.State == string(health.Crashes)
		}
		if len(reasons) == 0 && lists.Count(failing, mayComeUp) == len(failing) {
			return "apply will fail, unless " + words.Few(names, mostRows) + words.Plural(len(names), " comes up by itself.", " come up by themselves.")
		}
		reasons = append(reasons, "no step fixes "+words.Few(names, mostRows))
	}
	switch {
	case len(reasons) > 0:
		return "apply will fail, because " + strings.Join(reasons, ", and ") + "."
	case p.WillFail():
		return "apply will fail, because not everything can come back."
	case lists.Count(p.Unmet, func(u plan.Unmet) bool { return u.IsFollowUp }) > 0:
		return "apply will succeed if all goes as planned, and leaves the goals that are not reached for later."
	case len(p.Troubles) > 0 || hasTrouble(p) && p.Recovery == nil:
		return "apply will succeed if all goes as planned."
	}
	return ""
}

// troubles begins a plan with what is wrong now, and with how its apply ends.
func (s Screen) troubles(p *plan.Plan) {
	if len(p.Troubles) > 0 {
		s.printf("%s\n", s.paint(bold, "Wrong now:"))
		s.troubleList(p.Troubles, "", !s.Verbose)
	}
	if text := applyEnd(p); text != "" && len(p.Steps)+len(p.Troubles) > 0 {
		s.labelled("", "Result:", text)
	}
}

// FailingTroubles writes the troubles for which an apply fails. dir is the value of -chdir.
func (s Screen) FailingTroubles(troubles []document.Trouble, dir string) {
	if len(troubles) > 0 {
		s.printf("\n%s\n", s.paint(red, "Not as planned:"))
		s.troubleList(troubles, dir, false)
		s.printf("\n")
	}
}

// troubleList writes troubles. A short list has only the first of those that fail no apply.
func (s Screen) troubleList(troubles []document.Trouble, dir string, isShort bool) {
	effects := troubleEffects(troubles)
	for i, e := range effects {
		mark := "- "
		if e.isTrouble {
			mark = "! "
		} else if isShort && i >= mostRows && !document.AnyFails(troubles[i:]) {
			s.more("  ", fmt.Sprintf("and %d more", len(effects)-i), "requeen status")
			return
		}
		s.hanging("  ", plain(mark+e.names+": "+e.text))
		if e.remedy != "" {
			s.paragraph("      ", diag.Hide(strings.NewReplacer(": requeen ", ": "+Typed(dir, ""), "; requeen ", "; "+Typed(dir, "")).Replace(e.remedy)))
		}
	}
}

// LastLine writes one line that is never broken, since scripts and logs show the last line alone.
func (s Screen) LastLine(text string) { s.printf("%s\n", s.paint(yellow, plain(text))) }

// roomTroubles is how many bytes of markdown the troubles may take.
const roomTroubles = 8000

func (m *markdown) troubles(p *plan.Plan) {
	var rows []entry
	for _, e := range troubleEffects(p.Troubles) {
		names := prose(e.names, 1000)
		if e.isTrouble {
			names = "**" + names + "**"
		}
		ways := lists.Map(strings.Split(strings.ReplaceAll(e.remedy, "\n$ ", " "), "\n"), func(way string) string { return prose(way, 1000) })
		rows = append(rows, entry{fmt.Sprintf("| %s | %s | %s |\n", names, prose(e.text, 1000), strings.Join(ways, ". ")), 1 - boolInt(e.isTrouble)})
	}
	m.table("### Wrong now\n\n| service or container | how it stands | what to do |\n|---|---|---|\n", rows, roomTroubles, "troubles of applications")
}

// markdownEnd says how the apply ends, as an alert where it fails.
func markdownEnd(p *plan.Plan) string {
	switch text := applyEnd(p); {
	case text == "":
		return ""
	case p.WillFail():
		return "> [!CAUTION]\n> **" + prose(text, 1000) + "**\n\n"
	default:
		return prose(text, 1000) + "\n\n"
	}
}

func (m *markup) troubles(p *plan.Plan) {
	text := applyEnd(p)
	if text == "" {
		return
	}
	m.section("now", "Now")
	m.put("\n<p>%s</p>", plain(text))
	m.warn("Wrong now:", lists.Map(troubleEffects(p.Troubles), func(e effect) string { return plain(strings.TrimSpace(e.names + ": " + e.text + " " + e.remedy)) }))
	m.put("\n</section>")
}
