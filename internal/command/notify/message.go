package notify

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// Message is a notification: a title and a few lines of plain text. The text may contain arbitrary names from a swarm,
// so it is untrusted.
type Message struct {
	Title string
	Lines []string
}

var (
	// servicesWithTitle are the services that display a title. The others get the title as the first line.
	servicesWithTitle = []string{"bark", "discord", "gotify", "join", "lark", "ntfy", "pushbullet", "pushover",
		"slack", "smtp", "teams", "telegram"}
	// plainTextServices are the services that display text unchanged once their markupOptionByScheme are removed. Any other
	// service, including the receiver of a webhook, may interpret text as markup.
	plainTextServices = []string{"gotify", "ntfy", "pushover", "smtp", "telegram", "twilio"}
)

// maxBodyBytes is the size of a message body that Telegram and ntfy accept, with space left for the title.
const maxBodyBytes = 3500

// splitByLength splits a long message at line boundaries into messages of acceptable size, each with the same title.
func (m Message) splitByLength() []Message {
	size := 0
	for i, line := range m.Lines {
		size += len(line) + 1
		if size > maxBodyBytes && i > 0 {
			return append([]Message{{m.Title, m.Lines[:i]}}, Message{m.Title, m.Lines[i:]}.splitByLength()...)
		}
	}
	return []Message{m}
}

// titleAndBodyForService returns the title and body to send to the service with the given URL scheme. The title is
// empty if the service does not support one.
func (m Message) titleAndBodyForService(scheme string) (title, body string) {
	var lines []string
	for _, line := range append([]string{m.Title}, m.Lines...) {
		line = withoutChatMentions(oneLine(line))
		if !slices.Contains(plainTextServices, scheme) {
			line = withoutMarkup(line)
		}
		lines = append(lines, line)
	}
	if slices.Contains(servicesWithTitle, scheme) {
		title, lines = lines[0], lines[1:]
		// The title also stays in the body, since only the JSON form has a title, and not every receiver shows it.
	} else if scheme == "generic" {
		title = lines[0]
	}
	return title, strings.Join(lines, "\n")
}

// oneLine replaces each run of spaces, line breaks and invisible characters by a single space.
func oneLine(text string) string {
	isSeparator := func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }
	return strings.Join(strings.FieldsFunc(strings.ToValidUTF8(text, "?"), isSeparator), " ")
}

// chatMentionPattern matches an @ that would mention a user or group in a chat. It does not match the @ in a name such as
// volume.db@w1.
var chatMentionPattern = regexp.MustCompile(`(?i)\B@|@(everyone|here|channel|room|all\b)`)

func withoutChatMentions(text string) string {
	return chatMentionPattern.ReplaceAllString(text, "(at)$1")
}

var (
	// markupToLookalikeReplacer replaces the special characters of HTML, Markdown and their dialects by similar-looking ones,
	// because no form of escaping works in all dialects.
	markupToLookalikeReplacer = strings.NewReplacer("<", "‹", ">", "›", "[", "(", "]", ")", "*", "∗", "`", "'", "~", "∼", "|",
		"¦", "#", "♯", `\`, "∖")
	// markupUnderscores matches the underscores that may be read as markup. A single underscore within a word, as in
	// shop_db, is not markup.
	markupUnderscores = regexp.MustCompile(`__+|\b_|_\b`)
	// parenthesizedHCLListPattern matches an HCL list of strings whose brackets have been replaced. The brackets can be restored
	// safely, because a list before a full stop or the end of the line is not a Markdown link.
	parenthesizedHCLListPattern = regexp.MustCompile(`=\s\(("[\w./:-]+"(?:,\s"[\w./:-]+")*)\)(\.|$)`)
)

func withoutMarkup(text string) string {
	text = parenthesizedHCLListPattern.ReplaceAllString(markupToLookalikeReplacer.Replace(text), "= [$1]$2")
	return markupUnderscores.ReplaceAllStringFunc(text, func(run string) string { return strings.Repeat("ˍ", len(run)) })
}
