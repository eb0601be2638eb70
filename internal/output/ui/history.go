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
	isUnread := func(name string) bool {
		return slices.ContainsFunc(p.Repositories, func(r state.Repository) bool {
			return r.Name == name && r.Looked != state.Present
		})
	}
	if unread := lists.Filter(block.Places(), isUnread); len(unread) > 0 {
		p.writeMarkup(`<p class="note warn">Repository {} can't be read, so its backups are not shown.</p>`,
			words.List(words.Quoted(unread)))
	}
	backups := lists.Filter(p.distinctBackupsNewestFirst(), func(b *state.Backup) bool {
		return b.Backup == block.Name && b.Kind == state.KindRegular
	})
	if len(backups) == 0 {
		p.writeMarkup(`<p class="soft">No backup was found.</p>`)
		return
	}
	slices.Reverse(backups)
	p.writeCalendar(bestStatusByDate(block, backups, p.Now), backups[0].Taken())
	p.writeMarkup(`<div class="plots">`)
	p.writeBarChart("Size of the data", backups, totalDataBytes, words.Size)
	p.writeBarChart("Added to the repository", backups, (*state.Backup).Added, words.Size)
	p.writeBarChart("Duration", backups,
		func(b *state.Backup) int64 { return int64(b.Duration()) },
		func(n int64) string { return words.Span(time.Duration(n)) })
	p.writeMarkup("</div>\n")
}

func totalDataBytes(b *state.Backup) (n int64) {
	for _, d := range b.Data {
		n += d.Bytes
	}
	return n
}

// writeCalendar writes a calendar of the last twelve months, without the months before the first backup.
func (p *page) writeCalendar(days map[string]dayStatus, first time.Time) {
	p.writeMarkup(`<div class="card months">`)
	for back := 11; back >= 0; back-- {
		month := time.Date(p.Now.Year(), p.Now.Month()-time.Month(back), 1, 0, 0, 0, 0, p.Now.Location())
		if month.AddDate(0, 1, 0).After(first) {
			p.writeMonth(days, month.Add(12*time.Hour))
		}
	}
	p.writeMarkup(`</div><p class="legend">`)
	for n := dayGood; n >= dayWithoutBackupDue; n-- {
		p.writeMarkup(`<span><i class="day {}"></i>{}</span>`, n.cssClass(), n.label())
	}
	p.writeMarkup("</p>\n")
}

func (p *page) writeMonth(days map[string]dayStatus, first time.Time) {
	p.writeMarkup(`<section class="month"><h3>{}</h3>`, first.Format("Jan 2006"))
	for range (int(first.Weekday()) + 6) % 7 {
		p.writeMarkup("<i></i>")
	}
	today := p.Now.Format(time.DateOnly)
	for at := first; at.Month() == first.Month() && at.Format(time.DateOnly) <= today; at = at.AddDate(0, 0, 1) {
		n := days[at.Format(time.DateOnly)]
		p.writeMarkup(`<i class="day {}" role="img" title="{}">{}</i>`,
			n.cssClass(), at.Format("2 Jan 2006: ")+n.label(), strconv.Itoa(at.Day()))
	}
	p.writeMarkup("</section>\n")
}

// writeBarChart writes a bar chart with one bar for each backup, oldest first.
func (p *page) writeBarChart(title string, backups []*state.Backup, value func(*state.Backup) int64,
	inWords func(int64) string) {
	const height, fewestBars = 100, 30
	values := lists.Map(backups, value)
	most := max(1, slices.Max(values))
	viewBox := fmt.Sprintf("%d 0 %d %d", min(0, len(values)-fewestBars), max(fewestBars, len(values)), height)
	p.writeMarkup(`<figure class="card"><figcaption><span class="soft">{}</span><b>{}</b></figcaption>`+
		`<svg viewBox="{}" preserveAspectRatio="none" role="img" aria-label="{}">`,
		title, inWords(values[len(values)-1]), viewBox, title+" of each backup")
	for i, v := range values {
		bar := max(1, int(float64(v)/float64(most)*height))
		p.writeMarkup(`<rect x="{}" y="{}" width="0.85" height="{}"><title>{}</title></rect>`,
			strconv.Itoa(i), strconv.Itoa(height-bar), strconv.Itoa(bar), p.formatTime(backups[i].Taken())+": "+inWords(v))
	}
	p.writeMarkup(`</svg><small>since {}; at most {}</small></figure>`,
		backups[0].Taken().In(p.Now.Location()).Format("2 Jan 2006"), inWords(most))
}
