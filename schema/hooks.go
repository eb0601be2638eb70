package schema

import (
	"fmt"
	"strings"
)

var hookAttrs = []attrSpec{
	{name: "on_success", typ: "list of strings", def: "none", doc: "A command and its arguments. It runs when all repositories have the new backup, on the machine where requeen runs. For a schedule that is the schedule's host. The command receives the event as a JSON object on standard input, and may run for one minute. It inherits requeen's environment, and on a schedule's host also the variables in the schedule's `environment`. If the command fails, requeen reports that, and the backup still counts.",
		misuse: []string{"an empty list", "a command that is empty, or has a null byte"}},
	{name: "on_failure", typ: "list of strings", def: "none", doc: "Like `on_success`, but runs when a backup could not be made. The event gives the cause, and contains no secrets.",
		misuse: []string{"an empty list", "a command that is empty, or has a null byte"}},
}

// hook reads a command with its arguments; nil where none is given.
func (l *loader) hook(c *content, name string) []string {
	f := l.strs(c, name, scope{})
	if f.ok && (len(f.val) == 0 || !shellLine(f.val[0])) {
		l.err(f.at, "Hook without a command", fmt.Sprintf("%s names no program to run.", name), fmt.Sprintf(`Write %s = ["/usr/local/bin/notify", "swarm"], or leave it out.`, name))
		return nil
	}
	if strings.ContainsRune(strings.Join(f.val, ""), 0) {
		l.err(f.at, "Hook with a null byte", fmt.Sprintf("%s can't be run: no program takes an argument with a null byte.", name), "Save the file that it comes from as plain text in UTF-8.")
		return nil
	}
	return f.val
}
