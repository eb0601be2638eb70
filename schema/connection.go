package schema

import (
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2"

	"github.com/requeen/requeen/internal/base/words"
)

var connectionSpec = &blockSpec{
	name: "connection", count: "at most one",
	doc: "How requeen reaches the node's host. By default it uses ssh, as root, at the node's address.",
	misuse: []string{
		"more than one of ssh, local and none",
		"local on more than one node",
		"none on a manager, which requeen then can't check or use (warning)",
	},
	attrs: []attrSpec{
		{name: "ssh", typ: "ssh target", def: "root@ and the node's address", doc: "`host`, `user@host`, `user@host:port`, `[v6]:port` or `ssh://user@host:port`. The host may be an alias from your ssh configuration.",
			misuse: []string{"a target that begins with `-`, contains spaces or control characters, or looks like an option", "a password in the target"}},
		{name: "become", typ: `"sudo"`, def: "none: the user is root", doc: "Uses `sudo -n` to become root. This needs a NOPASSWD rule.",
			misuse: []string{"anything but sudo", "with none"}},
		{name: "local", typ: "bool", def: "false", doc: "The node is the machine on which requeen runs."},
		{name: "timeout", typ: "duration", def: `"2m"`, doc: "How long requeen waits for a slow host: for its login, its checks and its Docker. If nothing answers at the ssh port, requeen gives up after a few seconds.",
			misuse: []string{"less than 5 seconds or more than an hour"}},
		{name: "none", typ: "bool", def: "false", doc: "requeen never connects to this host. Use it for workers on which requeen has nothing to do."},
	},
}

// readConnection reads the connection block c, nil where the node has none.
func (l *loader) readConnection(node, c *content, d *declared, sc scope) {
	out := &d.Connection
	out.Range, d.target = toRange(node.def), d.address
	if c == nil {
		l.defaultTarget(d)
		return
	}
	out.Range = toRange(c.def)
	ssh, local, none := l.str(c, "ssh", sc), l.bool(c, "local", sc), l.bool(c, "none", sc)
	become := l.str(c, "become", sc)
	out.Local, out.None, out.Become = local.val, none.val, become.val
	if f := l.str(c, "timeout", sc); f.ok {
		d, ok := l.duration(f, "timeout")
		if ok && !FitsTimeout(d) {
			l.err(f.at, "Duration out of bounds", fmt.Sprintf("timeout must be between 5 seconds and an hour, but is %s.", f.val), `Write a duration such as "5m".`)
		}
		out.Timeout = d
	}
	if become.ok && become.val != "sudo" {
		l.err(become.at, "Invalid value for become", fmt.Sprintf("%q is not supported. The only supported value is sudo.", become.val), `Write become = "sudo", or leave it out if the user is root.`)
	}
	if become.ok && none.val {
		l.err(become.at, "become without a connection", "With none = true nothing is run on the host.", "Remove one of the two.")
	}
	if l.twoWays(ssh, local, none) {
		out.Local, out.None = false, false // which of them is meant is not known
		return
	}
	if out.Local {
		d.target = local.at
	}
	switch {
	case !ssh.present && !out.Local && !out.None && (local.ok || !local.present) && (none.ok || !none.present):
		l.defaultTarget(d)
	case ssh.ok:
		d.target = ssh.at
		t, err := ParseTarget(ssh.val)
		if _, login, _ := strings.Cut(strings.TrimPrefix(ssh.val, "ssh://"), ":"); err != nil && strings.Contains(login, "@") {
			l.errHidden(ssh.at, "Password in an ssh target", "ssh does not accept a password in the target, and anyone who can read this file can see it.", "Write user@host, use an ssh key, and change the password.")
			return
		}
		if err != nil {
			l.err(ssh.at, "Invalid ssh target", fmt.Sprintf("%q is not a valid ssh target: %s.", ssh.val, err), `Write host, user@host, user@host:port, or ssh://user@host:port.`)
			return
		}
		out.SSH, d.okTarget = t, true
	}
}

// FitsTimeout tells whether a host can be waited for that long.
func FitsTimeout(d time.Duration) bool { return d >= 5*time.Second && d <= time.Hour }

func (l *loader) defaultTarget(d *declared) {
	if d.Address != "" {
		d.Connection.SSH = Target{User: "root", Host: d.Address}
		d.okTarget = true
	}
}

func (l *loader) twoWays(ssh field[string], local, none field[bool]) bool {
	var ways []string
	var last hcl.Range
	note := func(is bool, way string, at hcl.Range) {
		if is {
			ways, last = append(ways, way), at
		}
	}
	note(ssh.present, "ssh", ssh.at)
	note(local.val, "local", local.at)
	note(none.val, "none", none.at)
	if len(ways) < 2 {
		return false
	}
	l.err(last, "Conflicting connection methods", fmt.Sprintf("The connection block sets %s, but only one is allowed.", words.List(ways)), "Keep one of them.")
	return true
}
