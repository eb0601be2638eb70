package words

import (
	"regexp"
	"strings"
)

const (
	// commandStartPattern matches the start of a command that messages may suggest.
	commandStartPattern = `(?:requeen (?:-chdir=|(?:abandon|apply|backup|explain|fmt|force-unlock|host|init|` +
		`keygen|node|notify|observe|plan|show|status|validate)\b)|` +
		`(?:age -d|apt(?:-get)? install|ctr -n|mkdir -p|rm|ssh -L|ssh-keygen -[tR]) |` +
		`(?:docker|systemctl|journalctl|timedatectl|sudo|mv|ip route|sed -i|echo dockremap:\S+|ss -lntup) )`
	// hclSettingPattern matches an HCL attribute with a list value, or an HCL block, on one line.
	hclSettingPattern = `\w+ = \[[^\]\n]*\]|\w+ \{[^{}\n]*\}`
	// commandArgumentsPattern matches a command's arguments, and ends as early as possible. Punctuation only belongs to the
	// arguments inside a word or quotes, or before another command.
	commandArgumentsPattern = `(?:'[^']*'|"[^"]*"|\\.|[^'"()\\\n])*?`
)

var (
	// suggestedCommandPattern matches a command that begins a text or follows a colon, "then", "run" or "type", up to
	// the end of its clause. It captures the command.
	suggestedCommandPattern = regexp.MustCompile(`(?:^|: |\b(?:[Tt]hen|[Rr]un|[Tt]ype) |^or )(` +
		commandStartPattern + commandArgumentsPattern + `(?:; ` + commandStartPattern + commandArgumentsPattern + `)*|` +
		hclSettingPattern + `)(?:[.,;:](?:\s|$)|\n|$| \(| on | there\b)`)
	parenthesesPattern = regexp.MustCompile(`\(([^()]+)\)`)
	// commandWithProsePattern matches a supposed command that contains an English word outside of quotes. Such a clause only
	// mentions the command, as in "requeen plan shows how".
	commandWithProsePattern = regexp.MustCompile(
		`^(?:'[^']*'|\\.|[^'\\])*? (?:a|again|and|as|by|does|for|if|in|is|it|its|lists|` +
			`may|of|or|reads|says|shows|that|the|them|to|where|with|without)(?: |$)`)
)

// CutSuggestedCommand splits a message around the first command that it suggests, and drops the punctuation after the command.
// command is "" if the message suggests none. Use it only for layout, never for decisions.
func CutSuggestedCommand(text string) (before, command, after string) {
	start, end := findSuggestedCommandOffsets(text)
	if start == end {
		return text, "", ""
	}
	return strings.TrimSpace(text[:start]), text[start:end], strings.TrimLeft(text[end:], ".,;: \n")
}

// FindFirstCommandOffsets returns the byte offsets of the first command that a message suggests or gives in parentheses. If there
// is none, both offsets are len(text).
func FindFirstCommandOffsets(text string) (start, end int) {
	start, end = findSuggestedCommandOffsets(text)
	for _, at := range parenthesesPattern.FindAllStringSubmatchIndex(text[:start], -1) {
		if from, to := findSuggestedCommandOffsets(text[at[2]:at[3]]); to-from == at[3]-at[2] {
			return at[2], at[3]
		}
	}
	return start, end
}

// findSuggestedCommandOffsets returns the byte offsets of the first command that a message suggests. If there is none, both
// offsets are len(text).
func findSuggestedCommandOffsets(text string) (start, end int) {
	for _, at := range suggestedCommandPattern.FindAllStringSubmatchIndex(text, -1) {
		isNegated := strings.HasSuffix(text[:at[0]], "n't ")
		if !isNegated && !commandWithProsePattern.MatchString(text[at[2]:at[3]]) {
			return at[2], at[3]
		}
	}
	return len(text), len(text)
}
