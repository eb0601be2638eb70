package words

import (
	"regexp"
	"strings"
)

const (
	program = `(?:requeen (?:-chdir=|(?:abandon|apply|backup|explain|fmt|force-unlock|host|init|keygen|node|notify|observe|plan|show|status|validate)\b)|` +
		`(?:age -d|apt(?:-get)? install|ctr -n|mkdir -p|rm|ssh -L|ssh-keygen -[tR]) |` +
		`(?:docker|systemctl|journalctl|timedatectl|sudo|mv|ip route|sed -i|echo dockremap:\S+|ss -lntup) )`
	// setting is a list or a block of HCL.
	setting = `\w+ = \[[^\]\n]*\]|\w+ \{[^{}\n]*\}`
	// arguments ends as early as it can. Punctuation belongs to it inside a word or quotes, and before a further program.
	arguments = `(?:'[^']*'|"[^"]*"|\\.|[^'"()\\\n])*?`
)

var (
	// offeredCommand matches a command that begins a text or follows a colon, "then", "run" or "type", up to the end of its clause.
	offeredCommand = regexp.MustCompile(`(?:^|: |\b(?:[Tt]hen|[Rr]un|[Tt]ype) |^or )(` + program + arguments + `(?:; ` + program + arguments + `)*|` + setting + `)(?:[.,;:](?:\s|$)|\n|$| \(| on | there\b)`)
	inParentheses  = regexp.MustCompile(`\(([^()]+)\)`)
	// sentenceWord shows that a clause only speaks of a command, as in "requeen plan shows how".
	sentenceWord = regexp.MustCompile(`^(?:'[^']*'|\\.|[^'\\])*? (?:a|again|and|as|by|does|for|if|in|is|it|its|lists|may|of|or|reads|says|shows|that|the|them|to|where|with|without)(?: |$)`)
)

// CutCommand splits a message around the first command that it offers, without the punctuation after that.
// It is for layout only. command is "" if there is none.
func CutCommand(text string) (before, command, after string) {
	start, end := findOffered(text)
	if start == end {
		return text, "", ""
	}
	return strings.TrimSpace(text[:start]), text[start:end], strings.TrimLeft(text[end:], ".,;: \n")
}

// FindCommand returns the bounds of the first command that a message offers or has in parentheses. Without one, both
// are the message's length.
func FindCommand(text string) (start, end int) {
	start, end = findOffered(text)
	for _, at := range inParentheses.FindAllStringSubmatchIndex(text[:start], -1) {
		if from, to := findOffered(text[at[2]:at[3]]); to-from == at[3]-at[2] {
			return at[2], at[3]
		}
	}
	return start, end
}

func findOffered(text string) (start, end int) {
	for _, at := range offeredCommand.FindAllStringSubmatchIndex(text, -1) {
		isForbidden := strings.HasSuffix(text[:at[0]], "n't ")
		if !isForbidden && !sentenceWord.MatchString(text[at[2]:at[3]]) {
			return at[2], at[3]
		}
	}
	return len(text), len(text)
}
