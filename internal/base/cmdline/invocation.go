package cmdline

import (
	"regexp"
	"strings"
)

// Invocation holds the flags of the user's command that a recommended command must repeat. They are added only on
// output, so a plan's digest does not depend on the directory in which the user typed the command.
type Invocation struct {
	Chdir string // the value of -chdir, or ""
	AsOf  string // the time or the snapshot at which repositories are read, or "" for the present
}

const quotedPattern = `'[^']*'|"[^"]*"|\\.`

var (
	quotedRegexp = regexp.MustCompile(quotedPattern)
	// commandRegexp matches one command of a command line, without the separator after it.
	commandRegexp = regexp.MustCompile(`[^ ;&|](?:` + quotedPattern + `|[^;&|])*`)
	// subcommandRegexp captures the program with its global flags, the subcommand and the arguments.
	subcommandRegexp = regexp.MustCompile(
		`^(requeen(?: -(?:` + quotedPattern + `|\S)*)*) (backup [a-z]+|[a-z][a-z-]*)(.*)$`)
)

// WithGlobalFlags returns a command line in which each requeen command has those flags of the invocation that apply to it. A
// command that already has a flag keeps its own value.
func (i Invocation) WithGlobalFlags(line string) string {
	if i == (Invocation{}) {
		return line
	}
	return commandRegexp.ReplaceAllStringFunc(line, func(command string) string {
		match := subcommandRegexp.FindStringSubmatch(command)
		if match == nil {
			return command
		}
		program, subcommand, arguments := match[1], match[2], match[3]
		unquoted := quotedRegexp.ReplaceAllStringFunc(command, flagNameInQuotes)
		hasFlag := func(name string) bool {
			return strings.Contains(unquoted, " -"+name) || strings.Contains(unquoted, " --"+name)
		}
		if i.Chdir != "" && readsConfiguration(subcommand) && !hasFlag("chdir") {
			program += " " + Flag("chdir", i.Chdir)
		}
		usesStoredBackups := readsBackups(subcommand) || hasFlag("restore")
		if i.AsOf != "" && usesStoredBackups && !hasFlag("as-of") {
			subcommand += " " + Flag("as-of", i.AsOf)
		}
		return program + " " + subcommand + arguments
	})
}

// flagNameInQuotes returns the start of a quoted word, which is the flag's name if the whole flag is quoted.
func flagNameInQuotes(quoted string) string {
	start, _, _ := strings.Cut(quoted[1:], " ")
	return start
}

func readsConfiguration(subcommand string) bool {
	switch subcommand {
	case "completion", "explain", "help", "keygen", "lab", "man", "schema", "version":
		return false
	}
	return true
}

// readsBackups reports whether a subcommand only reads stored backups, so that it should see the same ones as the
// user's command.
func readsBackups(subcommand string) bool {
	group, name, _ := strings.Cut(subcommand, " ")
	switch name {
	case "diff", "drill", "dump", "files", "find", "history", "list", "rows", "show", "verify":
		return group == "backup"
	}
	return false
}
