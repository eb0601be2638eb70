package schema

import (
	"fmt"
	"path"
	"regexp"
	"strings"
	"time"
)

var engineSpec = &blockSpec{
	name: "engine", count: "at most one",
	doc: "Settings for a non-standard Docker installation on this node.",
	attrs: []attrSpec{
		{name: "service", typ: "systemd unit", def: "detected on the host", doc: "Docker's systemd service. requeen looks for `docker.service`, then for the snap's service. You can leave out `.service`.",
			misuse: []string{"a unit of another kind, such as docker.socket", "an invalid unit name"}},
		{name: "data_root", typ: "absolute path", def: "detected on the host", doc: "Docker's data root: the directory that holds `swarm`. If Docker is down, requeen reads it from Docker's unit and from `daemon.json`. If neither gives it, or the disk contradicts them, `plan` replaces nothing and explains what to do (RQ241).",
			misuse: []string{"a relative path, `/`, or one with `..`, control characters or a slash at its end"}},
		{name: "down_max", typ: "duration", def: "120s", doc: "If a backup stops Docker and does not start it again, the host restarts Docker by itself after this time.",
			misuse: []string{"less than 30 seconds, or more than a day"}},
	},
}

var unitPattern = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9:_.@\\-]{0,250}$`)

// readEngine reads the engine block c, nil where the node has none.
func (l *loader) readEngine(c *content, sc scope) Engine {
	out := Engine{DownMax: DefaultDownMax}
	if c == nil {
		return out
	}
	if f := l.str(c, "service", sc); f.ok {
		out.Service = l.unit(f)
	}
	if f := l.str(c, "data_root", sc); f.ok {
		out.DataRoot = f.val
		if !path.IsAbs(f.val) || path.Clean(f.val) != f.val || f.val == "/" || printable(f.val) != f.val || strings.ContainsAny(f.val, "\n\t") {
			l.err(f.at, "Invalid data root", fmt.Sprintf("%q must be the absolute path of a directory, without \"..\" or a trailing slash.", f.val), "Write a path such as /var/lib/docker, as shown by docker info.")
		}
	}
	if f := l.str(c, "down_max", sc); f.ok {
		d, ok := l.duration(f, "down_max")
		if ok && (d < MinDownMax || d > 24*time.Hour) {
			l.err(f.at, "Duration out of bounds", fmt.Sprintf("down_max must be between 30 seconds and a day, but is %s. Stopping Docker can take 30 seconds, and if the host starts it again too early, the copy is useless.", f.val), `Write a duration such as "120s".`)
		}
		out.DownMax = d
	}
	return out
}

func (l *loader) unit(f field[string]) string {
	const remedy = "Write the name of the engine's unit, such as docker.service."
	if !unitPattern.MatchString(f.val) {
		l.err(f.at, "Not a systemd service", fmt.Sprintf("%q is not a valid unit name.", f.val), remedy)
		return ""
	}
	if strings.HasSuffix(f.val, ".service") {
		return f.val
	}
	for _, s := range []string{".socket", ".target", ".timer", ".mount", ".path", ".slice", ".scope", ".device", ".swap", ".automount"} {
		if strings.HasSuffix(f.val, s) {
			l.err(f.at, "Not a systemd service", fmt.Sprintf("%q is a unit of another kind.", f.val), remedy)
			return ""
		}
	}
	return f.val + ".service"
}

// duration reads a duration that was evaluated well.
func (l *loader) duration(f field[string], name string) (time.Duration, bool) {
	d, err := ParseDuration(f.val)
	if err != nil {
		l.err(f.at, "Invalid duration", fmt.Sprintf("%s = %q is not a duration: %s.", name, f.val, err), "Write "+durationForm+".")
		return 0, false
	}
	return d, true
}
