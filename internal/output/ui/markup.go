package ui

import (
	"cmp"
	"crypto/sha256"
	_ "embed" // the style and the script
	"encoding/base64"
	"html"
	"net/url"
	"strings"
	"time"
	"unicode"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

var (
	//go:embed page.css
	pageCSS string
	//go:embed page.js
	pageScript string
)

// contentSecurityPolicy returns the Content-Security-Policy, which allows the page's own style and script, and no
// request to another site.
func contentSecurityPolicy() string {
	hash := func(text string) string {
		sum := sha256.Sum256([]byte(text))
		return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
	}
	return "default-src 'none'; img-src data:; style-src " + hash(pageCSS) + "; script-src " + hash(pageScript) +
		"; connect-src 'self'; base-uri 'none'; form-action 'self'"
}

// page builds one HTML page from an overview of the cluster.
type page struct {
	Overview
	text strings.Builder
	// omitsPrivateDetails is set for the page that anybody may read. It leaves out links, paths, addresses, and any text that may
	// contain them.
	omitsPrivateDetails bool
}

// writeMarkup writes markup, and replaces each {} in it with the next of texts, escaped.
func (p *page) writeMarkup(markup string, texts ...string) {
	for _, text := range texts {
		before, after, _ := strings.Cut(markup, "{}")
		p.text.WriteString(before + html.EscapeString(replaceControlCharacters(text)))
		markup = after
	}
	p.text.WriteString(markup)
}

// replaceControlCharacters replaces control characters, and those that reorder text, with U+FFFD.
func replaceControlCharacters(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) {
			return unicode.ReplacementChar
		}
		return r
	}, text)
}

func (p *page) begin(title string) {
	p.writeMarkup(
		`<!DOCTYPE html><html lang="en"><head><meta charset="utf-8"><meta http-equiv="Content-Security-Policy" content="{}">
<meta name="viewport" content="width=device-width, initial-scale=1"><meta name="referrer" content="no-referrer"><link rel="icon" href="data:,">
<title>{} · requeen</title>`, contentSecurityPolicy(), title)
	p.writeMarkup("<style>" + pageCSS + `</style></head><body><header><b>requeen</b>`)
	if !p.omitsPrivateDetails {
		p.writeMarkup(`<nav aria-label="Pages"><a href=".">{}</a><a href="backups">Backups</a>`+
			`<a href="sheet">If everything is lost</a></nav>`, p.Config.Cluster.Name)
	}
	p.writeMarkup("</header>\n<main>")
}

func (p *page) end() string {
	p.writeMarkup("</main>\n<script>" + pageScript + "</script></body></html>\n")
	return p.text.String()
}

// writeWhereToRun says where the commands that follow find the configuration and the identity.
func (p *page) writeWhereToRun() {
	p.writeMarkup(`<p class="soft">Run requeen's commands on <b>{}</b>, in <code>{}</code>.</p>`,
		cmp.Or(p.Hostname, "the machine that serves this page"), p.Config.Dir)
}

// writeRestoreCommand writes the command of a restore. If a name has control characters, it writes a note instead.
func (p *page) writeRestoreCommand(purpose string, r cmdline.Restore) {
	if line := r.String(); replaceControlCharacters(line) != line {
		p.writeMarkup(`<p class="soft">This name can't be typed. Restore a folder above it.</p>`)
		return
	}
	p.writeCommandLine(purpose, r.Command(p.Invocation))
}

// writeCommandLine writes a command line with a button that copies it. Each word gets an element of its own, since
// browsers break a line at any hyphen.
func (p *page) writeCommandLine(purpose, line string) {
	p.writeMarkup(`<div class="command"><span>{}</span><code>`, purpose)
	for i, word := range strings.Split(line, " ") {
		if i > 0 {
			p.writeMarkup(" ")
		}
		p.writeMarkup("<span>{}</span>", word)
	}
	p.writeMarkup(`</code><button type="button" class="copy">Copy</button></div>`)
}

// beginTable begins a table, which endTable ends. After a heading, # marks a column of numbers, and ? one that is
// hidden on phones.
func (p *page) beginTable(headings ...string) {
	p.writeMarkup(`<div class="card"><table><thead><tr>`)
	for _, h := range headings {
		title := strings.TrimRight(h, "#?")
		class := map[string]string{"#": "number", "?": "wide", "?#": "wide number"}[h[len(title):]]
		p.writeMarkup(`<th scope="col" class="{}">{}</th>`, class, title)
	}
	p.writeMarkup("</tr></thead><tbody>")
}

func (p *page) endTable() { p.writeMarkup("</tbody></table></div>\n") }

func (p *page) writeError(err error) {
	for _, d := range diag.From(err) {
		p.writeMarkup(`<p class="note bad" role="alert"><b>{}</b> {} {}</p>`,
			words.Sentence(words.Capital(d.Summary)), d.Detail, words.Capital(d.Remedy))
	}
}

func (p *page) formatTime(t time.Time) string {
	if t.IsZero() {
		return "never"
	}
	return t.In(p.Now.Location()).Format("Mon 2 Jan 2006, 15:04:05 MST")
}

func (p *page) formatBackupTime(id string) string {
	if b := p.backupByID(id); b != nil {
		return p.formatTime(b.Taken())
	}
	return p.formatTime(state.Backup{ID: id}.Taken()) // The ID of an unlisted backup still contains its time.
}

// pageURL returns the relative URL of a page. parameters alternates the names and values of the query.
func pageURL(name string, parameters ...string) string {
	query := url.Values{}
	for i := 1; i < len(parameters); i += 2 {
		query.Set(parameters[i-1], parameters[i])
	}
	return name + "?" + query.Encode()
}

func (at BackupPath) pageURL(name string) string {
	return pageURL(name, "backup", at.BackupID, "source", at.SourceID, "path", at.Path)
}
