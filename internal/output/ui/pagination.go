package ui

import "strconv"

// entriesPerPage is how many files, versions or backups a page shows.
const entriesPerPage = 200

// pagePosition is the number of a list's page, counted from 1, and the number of its pages.
type pagePosition struct{ number, pages int }

// paginate returns the entries on the page with a number, or on the nearest page that exists.
func paginate[T any](entries []T, number int) ([]T, pagePosition) {
	pages := max(1, (len(entries)+entriesPerPage-1)/entriesPerPage)
	number = min(max(number, 1), pages)
	return entries[(number-1)*entriesPerPage : min(len(entries), number*entriesPerPage)], pagePosition{number, pages}
}

// writePagination writes the links to the other pages of a list, if it has any. listURL must have a query.
func (p *page) writePagination(listURL string, at pagePosition) {
	if at.pages == 1 {
		return
	}
	to := func(title string, n int) {
		if n != at.number && n >= 1 && n <= at.pages {
			p.writeMarkup(`<a class="button" href="{}&amp;page={}">{}</a>`, listURL, strconv.Itoa(n), title)
		}
	}
	p.writeMarkup(`<nav class="actions" aria-label="Pages of this list"><span>Page {} of {}</span>`,
		strconv.Itoa(at.number), strconv.Itoa(at.pages))
	to("First", 1)
	to("Previous", at.number-1)
	to("Next", at.number+1)
	to("Last", at.pages)
	p.writeMarkup("</nav>")
}
