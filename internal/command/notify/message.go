package notify

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// Message is a title and a few lines of plain text. They may contain any name from a swarm.
type Message struct {
	Title string
	Lines []string
}

var (
	// titled are the services that show a title. The others get it as the first line.
	titled = []string{"bark", "discord", "gotify", "join", "lark", "ntfy", "pushbullet", "pushover", "slack", "smtp", "teams", "telegram"}
	// literal are the services that show text as it is, once markupOptions are removed. Any
	// other may read it as markup, and so may whatever is behind a webhook.
	literal = []string{"gotify", "ntfy", "pushover", "smtp", "telegram", "twilio"}
)

// longestBody is how many bytes Telegram and ntfy take, with room for the title.
const longestBody = 3500

// parts splits a long message between its lines.
func (m Message) parts() []Message {
	size := 0
	for i, line := range m.Lines {
		if size += len(line) + 1; size > longestBody && i > 0 {
			return append([]Message{{m.Title, m.Lines[:i]}}, Message{m.Title, m.Lines[i:]}.parts()...)
		}
	}
	return []Message{m}
}

// format returns the message as a service is to get it. The title is empty where it takes none.
func (m Message) format(scheme string) (title, body string) {
	var lines []string
	for _, line := range append([]string{m.Title}, m.Lines...) {
		line = withoutMentions(oneLine(line))
		if !slices.Contains(literal, scheme) {
			line = withoutMarkup(line)
		}
		lines = append(lines, line)
	}
	if slices.Contains(titled, scheme) {
		title, lines = lines[0], lines[1:]
	} else if scheme == "generic" { // only its JSON has the title, and not every receiver shows that field
		title = lines[0]
	}
	return title, strings.Join(lines, "\n")
}

// oneLine replaces line breaks and invisible characters by blanks.
func oneLine(text string) string {
	return strings.Join(strings.FieldsFunc(strings.ToValidUTF8(text, "?"), func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }), " ")
}

// mention matches an @ that calls somebody. The one in volume.db@w1 does not.
var mention = regexp.MustCompile(`(?i)\B@|@(everyone|here|channel|room|all\b)`)

func withoutMentions(text string) string { return mention.ReplaceAllString(text, "(at)$1") }

var (
	// lookalikes stand in for the marks of HTML, Markdown and their dialects. No escape works in all of them.
	lookalikes = strings.NewReplacer("<", "‹", ">", "›", "[", "(", "]", ")", "*", "∗", "`", "'", "~", "∼", "|", "¦", "#", "♯", `\`, "∖")
	// underscores matches those that may be marks. A single one within a word, as in shop_db, is none.
	underscores = regexp.MustCompile(`__+|\b_|_\b`)
	// replacedList matches a list of HCL strings after its brackets were replaced. With a full stop behind it, it is no link.
	replacedList = regexp.MustCompile(`=\s\(("[\w./:-]+"(?:,\s"[\w./:-]+")*)\)(\.|$)`)
)

func withoutMarkup(text string) string {
	text = replacedList.ReplaceAllString(lookalikes.Replace(text), "= [$1]$2")
	return underscores.ReplaceAllStringFunc(text, func(run string) string { return strings.Repeat("ˍ", len(run)) })
}
