package ui

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// writeCalendarAndCharts writes the calendar and the plots of a backup block.
func (p *page) writeCalendarAndCharts(block schema.Backup) {
	p.writeMarkup("<h2>History of backup “{}”</h2>", block.Name)
	p.warnOfUnreadRepositories(block.Places()...)
	backups := lists.Filter(p.distinctBackupsNewestFirst(), func(b *state.Backup) bool {
		return b.Backup == block.Name && (b.Kind == state.KindRegular || b.Kind == state.KindQuick)
	})
	if len(backups) == 0 {
		p.writeMarkup(`<p class="soft">No backup was found.</p>`)
		return
	}
	slices.Reverse(backups)
	regular := lists.Filter(backups, isRegular)
	p.writeCalendar(bestStatusByDate(block, regular, p.Now), backups[0].Taken())
	p.writeMarkup(`<div class="plots">`)
	p.writeBarChart("Size of the data", backups, totalDataBytes, words.Size)
	p.writeBarChart("Added to the repository", backups, (*state.Backup).Added, words.Size)
	p.writeBarChart("Duration", backups,
		func(b *state.Backup) int64 { return int64(b.Duration()) },
		func(n int64) string { return words.Span(time.Duration(n)) })
	p.writeMarkup("</div>\n")
	if len(regular) < len(backups) {
		p.writeMarkup(`<p class="legend">Pale bars are quick backups. They don't count for the calendar.</p>`)
	}
}

func isRegular(b *state.Backup) bool { return b.Kind == state.KindRegular }

func totalDataBytes(b *state.Backup) (n int64) {
	for _, d := range b.Data {
		n += d.Bytes
	}
	return n
}

// writeCalendar writes a calendar of the last twelve months, without the months before the first backup. The Tab key
// skips its links and those of the charts, since there are hundreds, and the list of backups leads to the same pages.
func (p *page) writeCalendar(days map[string]dayStatus, first time.Time) {
	isLinked := map[string]bool{}
	for _, b := range p.distinctBackupsNewestFirst() {
		isLinked[p.dateOf(b)] = !p.omitsPrivateDetails
	}
	p.writeMarkup(`<div class="card months">`)
	for back := 11; back >= 0; back-- {
		month := time.Date(p.Now.Year(), p.Now.Month()-time.Month(back), 1, 0, 0, 0, 0, p.Now.Location())
		if month.AddDate(0, 1, 0).After(first) {
			p.writeMonth(days, isLinked, month.Add(12*time.Hour))
		}
	}
	p.writeMarkup(`</div><p class="legend">`)
	for n := dayGood; n >= dayWithoutBackupDue; n-- {
		p.writeMarkup(`<span><i class="day {}"></i>{}</span>`, n.cssClass(), n.label())
	}
	p.writeMarkup("</p>\n")
}

func (p *page) writeMonth(days map[string]dayStatus, isLinked map[string]bool, first time.Time) {
	p.writeMarkup(`<section class="month"><h3>{}</h3>`, first.Format("Jan 2006"))
	for range (int(first.Weekday()) + 6) % 7 {
		p.writeMarkup("<i></i>")
	}
	today := p.Now.Format(time.DateOnly)
	for at := first; at.Month() == first.Month() && at.Format(time.DateOnly) <= today; at = at.AddDate(0, 0, 1) {
		date, number := at.Format(time.DateOnly), strconv.Itoa(at.Day())
		class, title := days[date].cssClass(), at.Format("2 Jan 2006: ")+days[date].label()
		if isLinked[date] {
			p.writeMarkup(`<a class="day {}" href="{}" tabindex="-1" title="{}" aria-label="{}">{}</a>`,
				class, pageURL("backups", "day", date), title, title, number)
		} else {
			p.writeMarkup(`<i class="day {}" role="img" title="{}">{}</i>`, class, title, number)
		}
	}
	p.writeMarkup("</section>\n")
}

// writeBarChart writes a bar chart with one bar for each backup, oldest first.
func (p *page) writeBarChart(title string, backups []*state.Backup, value func(*state.Backup) int64,
	inWords func(int64) string) {
	const height, fewestBars = 100, 30
	values := lists.Map(backups, value)
	most, current := max(1, slices.Max(values)), values[len(values)-1]
	if regular := lists.Filter(backups, isRegular); len(regular) > 0 {
		current = value(regular[len(regular)-1])
	}
	viewBox := fmt.Sprintf("%d 0 %d %d", min(0, len(values)-fewestBars), max(fewestBars, len(values)), height)
	p.writeMarkup(`<figure class="card"><figcaption><span class="soft">{}</span><b>{}</b></figcaption>`+
		`<svg viewBox="{}" preserveAspectRatio="none" role="group" aria-label="{}">`,
		title, inWords(current), viewBox, title+" of each backup")
	for i, v := range values {
		bar := max(1, int(float64(v)/float64(most)*height))
		b, end := backups[i], ""
		if !p.omitsPrivateDetails {
			p.writeMarkup(`<a href="{}" tabindex="-1">`, backupURL(b.ID))
			end = "</a>"
		}
		p.writeMarkup(`<rect class="{}" x="{}" y="{}" width="0.85" height="{}"><title>{}</title></rect>`+end, b.Kind,
			strconv.Itoa(i), strconv.Itoa(height-bar), strconv.Itoa(bar), p.formatTime(b.Taken())+": "+inWords(v))
	}
	p.writeMarkup(`</svg><small>since {}; at most {}</small></figure>`,
		backups[0].Taken().In(p.Now.Location()).Format("2 Jan 2006"), inWords(most))
}
