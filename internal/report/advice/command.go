package advice

import (
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/plan"
)

// restoreRequest holds the flags of a restore command: -restore, -onto, -only, -exclude and -files.
type restoreRequest struct {
	backup, onto         string
	only, exclude, files []string
}

// restoreCommand is a restore command that was found in a message, with its byte offsets.
type restoreCommand struct {
	restoreRequest
	startOffset, endOffset int
	// needsOtherWorkFirst is set if the command's sentence asks for other work first, so that the planner can't check the
	// command yet.
	needsOtherWorkFirst bool
}

const flagPattern = `(?:-|'-[^']*')(?:'[^']*'|\\'|[^\s'])*`

var (
	flagRegexp         = regexp.MustCompile(flagPattern)
	commandRegexp      = regexp.MustCompile(`(?:\$ )?requeen(?: ` + flagPattern + `)? (?:plan|apply)(?: ` + flagPattern + `)+`)
	sentenceEndRegexp  = regexp.MustCompile(`[.?] |[^:]\n`)
	preconditionRegexp = regexp.MustCompile(`(?i)\b(?:then|once|afterwards)\b|&& $`)
	shellUnquoter      = strings.NewReplacer(`'\''`, "'", "'", "")
)

// findRestoreCommands returns the restore commands in a message that can be typed unchanged.
func findRestoreCommands(text string) (list []restoreCommand) {
	if !strings.Contains(text, cmdline.StoredBackupPrefix) {
		return nil
	}
	for _, at := range commandRegexp.FindAllStringIndex(text, -1) {
		typed := strings.TrimRight(text[at[0]:at[1]], ".,;:)")
		r, isComplete := parseRequest(typed)
		if isComplete {
			sentence := text[sentenceStartOffset(text, at[0]):at[0]]
			list = append(list, restoreCommand{r, at[0], at[0] + len(typed), preconditionRegexp.MatchString(sentence)})
		}
	}
	return list
}

// sentenceStartOffset returns the offset at which the sentence containing text[offset] begins.
func sentenceStartOffset(text string, offset int) int {
	ends := sentenceEndRegexp.FindAllStringIndex(text[:offset], -1)
	if len(ends) == 0 {
		return 0
	}
	return ends[len(ends)-1][1]
}

// parseRequest parses the flags of a command line. isComplete is false if -restore is absent, if a value is a
// placeholder, or if -as-of is present, because -as-of reads a state of the repositories that was not observed.
func parseRequest(typed string) (r restoreRequest, isComplete bool) {
	for _, flag := range flagRegexp.FindAllString(typed, -1) {
		switch name, value, _ := strings.Cut(shellUnquoter.Replace(flag), "="); name {
		case "-restore":
			r.backup = value
		case "-onto":
			r.onto = value
		case "-only":
			r.only = append(r.only, strings.Split(value, ",")...)
		case "-exclude":
			r.exclude = append(r.exclude, strings.Split(value, ",")...)
		case "-files":
			r.files = append(r.files, value)
		case "-as-of":
			return r, false
		}
	}
	namesNoPart := slices.ContainsFunc(r.only, func(part string) bool { return strings.HasSuffix(part, ".NAME") })
	return r, r.backup != "" && r.backup != "ID" && r.onto != "NODE" && !namesNoPart
}

func (r restoreRequest) restoresSwarm() bool {
	return (len(r.only) == 0 || slices.Contains(r.only, plan.PartSwarm)) && !slices.Contains(r.exclude, plan.PartSwarm)
}

// refusalSentence returns the sentence that replaces a refused command. isPartly is set if the restore would work with
// some parts excluded.
func (r restoreRequest) refusalSentence(isPartly bool) string {
	subject, backup := words.Some(r.only), "backup "+r.backup
	switch {
	case r.restoresSwarm():
		subject = "the swarm"
	case len(r.only) == 0 || slices.Contains(r.only, plan.PartMissing):
		subject = "the missing parts"
	}
	if r.backup == "latest" {
		backup = "the latest backup"
	}
	if isPartly {
		return subject + " can be restored from " + backup + " only in part."
	}
	return subject + " can't be restored from " + backup + " now."
}
