package sftp

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// onlyInternalSFTP are the options that allow only OpenSSH's built-in SFTP server, which needs no shell.
const onlyInternalSFTP = `restrict,command="internal-sftp"`

// keyOptions are the options of a schedule's key, in the order in which they are tried. The last two are for servers that
// can't force a command, or that accept no options.
var keyOptions = []string{onlySFTPAndHashes(), onlyInternalSFTP, "restrict", ""}

// sftpServerPath lists the directories in which systems install sftp-server.
const sftpServerPath = "/usr/lib/openssh:/usr/libexec/openssh:/usr/lib/ssh:/usr/libexec/ssh:/usr/libexec"

// onlySFTPAndHashes returns the options that allow SFTP, and each of hashPrograms on one file. The file's name is never
// evaluated, so a name that needs quotes is not found, and requeen reads the file instead.
func onlySFTPAndHashes() string {
	script := "c=$SSH_ORIGINAL_COMMAND; case $c in "
	for _, program := range hashPrograms {
		script += fmt.Sprintf(`'%[1]s '[./]*) exec %[1]s \"${c#'%[1]s '}\";; `, program)
	}
	return `restrict,command="` + script + "esac; PATH=" + sftpServerPath + `:$PATH; exec sftp-server"`
}

// lastResortNote ends a line whose server has refused every forced command.
const lastResortNote = " (this server takes no forced command)"

// keyLine is a line that requeen writes into authorized_keys.
type keyLine struct {
	from         string // the only address from which the key is accepted, or ""
	options      string // one of keyOptions
	public       string
	comment      string
	isLastResort bool // the stricter options were tried, and a login has succeeded only with these
}

func (l keyLine) String() string {
	text := strings.TrimSpace(l.options + " " + l.public + " " + l.comment)
	if l.from != "" {
		text = `from="` + l.from + `",` + text
	}
	if l.isLastResort {
		text += lastResortNote
	}
	return text
}

func (l keyLine) forcesCommand() bool { return strings.Contains(l.options, "command=") }

var keyLinePattern = regexp.MustCompile(`^(?:from="([0-9a-fA-F.:]+)",)?(?:(.+) )?(` + ed25519KeyPattern +
	`) (requeen-schedule-\S+)(` + regexp.QuoteMeta(lastResortNote) + `)?$`)

// parseKeyLine parses a line that requeen has written. It returns false for any other, and for one that was edited.
func parseKeyLine(text string) (keyLine, bool) {
	found := keyLinePattern.FindStringSubmatch(text)
	if found == nil {
		return keyLine{}, false
	}
	l := keyLine{from: found[1], options: found[2], public: found[3], comment: found[4], isLastResort: found[5] != ""}
	if !slices.Contains(keyOptions, l.options) || l.from != "" && !l.forcesCommand() {
		return keyLine{}, false
	}
	return l, true
}

// isUnrestricted reports whether requeen has written a line that allows any command, and has not found that the server
// requires this. Earlier releases and interrupted runs leave such lines.
func isUnrestricted(text string) bool {
	l, isOwn := parseKeyLine(text)
	return isOwn && !l.forcesCommand() && !l.isLastResort
}

// findKeyLine returns the first line of an authorized_keys file that accepts a public key, or "".
func findKeyLine(text, public string) string {
	return strings.TrimRight(lists.Find(strings.Split(text, "\n"), func(line string) bool { return hasKey(line, public) }), "\r")
}

func hasKey(line, public string) bool {
	return public != "" && isActive(line) && strings.Contains(line, public)
}

func isActive(line string) bool { return !strings.HasPrefix(strings.TrimSpace(line), "#") }

// isBlankedLine reports whether a line is the empty comment that replaceLines leaves in place of a key.
var isBlankedLine = regexp.MustCompile(`^# {79,}$`).MatchString
