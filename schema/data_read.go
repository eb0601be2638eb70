package schema

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2"
)

func commandSpec(name, doc string) *blockSpec {
	return &blockSpec{
		name: name, count: "at most one", doc: doc,
		misuse: []string{"an empty command"},
		attrs: []attrSpec{
			{name: "service", typ: "service name", def: "on the host, as root", doc: "Runs the command in one of this service's containers on the node, as that container's user.",
				misuse: []string{"an invalid service name"}},
			{name: "command", typ: "list of strings", required: true, doc: "The program and its arguments. There is no shell, unless you start one: `[\"sh\", \"-c\", \"…\"]`. Plans show the command, so put secrets in a file that it reads. A non-zero exit status is an error, and requeen shows the command's output.",
				misuse: []string{"an empty list, an empty program, a null byte"}},
		},
	}
}

var (
	beforeSpec = commandSpec("before", "A command that runs before the data is read, and before services are stopped.")
	afterSpec  = commandSpec("after", "A command that runs after the data has been read and the services have restarted. It also runs if reading or the command in `before` failed.")
)

func dataAttrs(own ...attrSpec) []attrSpec {
	return append(append([]attrSpec{
		{name: "node", typ: "node name", required: true, doc: "The node whose host has the data.",
			misuse: []string{"a node that is not declared or has no connection"}}}, own...),
		attrSpec{name: "quiesce", typ: "list of service names", def: "none", doc: "The services that use this data. requeen scales them to 0 while it reads the data, and scales them up again afterwards. A global service gets a placement constraint that no node meets. The previous scale is recorded in the service's label `io.requeen.scale`, so if a run is interrupted, the next plan scales the service up again. After such a backup `docker service rollback` no longer returns to the previous release, because the swarm remembers only one earlier version of a service. Deploy that release again instead.",
			misuse: []string{"an empty list", "a duplicate service"}},
		attrSpec{name: "exclude", typ: "list of patterns", def: "none", doc: "Files to leave out. " + filePatternsDoc,
			misuse: []string{badFilePatternDoc}},
		attrSpec{name: "may_shrink", typ: "bool", def: "false", doc: "Whether the whole source is a [log or a cache](sources.md#logs-and-caches), and may shrink without raising an alarm."},
		attrSpec{name: "may_shrink_files", typ: "list of patterns", def: "none", doc: "Additional files to treat as logs or caches. Uses the same patterns as `exclude`.",
			misuse: []string{badFilePatternDoc}},
		attrSpec{name: "timeout", typ: "duration", def: `"1h"`, doc: "The time limit for each command, and for reading the data. If reading takes longer, the services are started again. Their tasks always get the service's `stop_grace_period` plus two minutes to stop.",
			misuse: []string{"less than a second, or more than a week"}},
		attrSpec{name: "on_error", typ: `"fail" or "continue"`, def: `"fail"`, doc: "What happens if this data can't be read. `fail`: no backup is made. `continue`: the backup is made without it, and records it as missing. If the command in `after` fails, the backup is made, but the run fails, unless this is `continue`.",
			misuse: []string{"anything else"}},
	)
}

var volumeSpec = &blockSpec{
	name: "volume", label: "the volume's name in this configuration", count: "any number", many: true,
	doc:    "A volume to back up in addition to the swarm's state. It may have driver options, or use another driver. Without quiesce or before, services may write to it while requeen reads it, and the plan points that out.",
	misuse: []string{"two volumes with the same label in a backup, or the same volume of a node twice", "a label that ends in .new, or contains .part."},
	attrs: dataAttrs(attrSpec{name: "volume", typ: "volume name", def: "the label", doc: "Its name in `docker volume ls`, such as stack_pgdata.",
		misuse: []string{"an invalid volume name"}}),
	blocks: []*blockSpec{beforeSpec, afterSpec, dataDrillSpec},
}

var directorySpec = &blockSpec{
	name: "directory", label: "the directory's name in this configuration", count: "any number", many: true,
	doc:    "A directory to back up in addition to the swarm's state. File systems that are mounted below it are left out, and the run names them. Btrfs subvolumes are included, and are restored as plain directories. The snapshots in `.snapshots` are left out.",
	misuse: []string{"two directories with the same label in a backup, or the same path of a node twice", "a label that ends in .new, or contains .part."},
	attrs: dataAttrs(attrSpec{name: "path", typ: "absolute path", required: true, doc: "The directory.",
		misuse: []string{"a relative path, a path with `..`, `/`, or a kernel file system such as /proc", "Docker's swarm directory, or a path inside or above it"}}),
	blocks: []*blockSpec{beforeSpec, afterSpec, dataDrillSpec},
}

// dataPlaces are what the checks over all blocks point at.
type dataPlaces struct{ label, node, path hcl.Range }

// readData reads the volumes and directories of a backup.
func (l *loader) readData(c *content) ([]Data, []dataPlaces) {
	var list []Data
	var places []dataPlaces
	for _, spec := range []*blockSpec{volumeSpec, directorySpec, databaseSpec} {
		first := map[string]hcl.Range{}
		for _, b := range c.blocks[spec.name] {
			in := l.read(spec, b)
			if in.name == "" || !l.goodName(in.name, in.label) || !l.goodDataName(in.name, in.label) || !l.once(first, in) {
				continue
			}
			d, at := l.readSource(in)
			list, places = append(list, d), append(places, at)
		}
	}
	return list, places
}

func (l *loader) readSource(c *content) (Data, dataPlaces) {
	d := Data{Kind: c.spec.name, Name: c.name, Range: toRange(c.def)}
	at := dataPlaces{label: c.label}
	if d.Kind == DataDatabase {
		return l.readDatabase(c), at
	}
	if f := l.str(c, "node", scope{}); f.ok {
		d.Node, at.node = f.val, f.at
	}
	if d.Kind == DataVolume {
		d.Volume = c.name
		if f := l.str(c, "volume", scope{}); f.ok {
			d.Volume = f.val
			l.checkWord(f.val, f.at, "volume", "Use the name that docker volume ls shows.")
		}
	} else if f := l.str(c, "path", scope{}); f.ok {
		if l.checkDataPath(f) {
			d.Path, at.path = f.val, f.at
		}
	}
	d.Quiesce, d.Exclude = l.readQuiesce(c), l.readFilePatterns(c, "exclude")
	d.MayShrink, d.MayShrinkFiles = l.bool(c, "may_shrink", scope{}).val, l.readFilePatterns(c, "may_shrink_files")
	d.Before, d.After, d.Drill = l.readCommand(c, beforeSpec), l.readCommand(c, afterSpec), l.readDataDrill(c)
	d.Timeout, d.OnError = l.readDataTimeout(c), l.readOnError(c)
	return d, at
}

func (l *loader) readOnError(c *content) string {
	return cmp.Or(l.choice(c, "on_error", "value of on_error", []string{OnErrorFail, OnErrorContinue}, scope{}), OnErrorFail)
}

func (l *loader) readDataTimeout(c *content) time.Duration {
	f := l.str(c, "timeout", scope{})
	if !f.ok {
		return DefaultDataTimeout
	}
	t, ok := l.duration(f, "timeout")
	if ok && (t < time.Second || t > 7*24*time.Hour) {
		l.err(f.at, "Duration out of bounds", fmt.Sprintf("timeout must be between a second and a week, but is %s.", f.val), `Write a duration such as "1h".`)
	}
	return t
}

func (l *loader) readQuiesce(c *content) []string {
	f := l.strs(c, "quiesce", scope{})
	if !f.ok {
		return nil
	}
	if len(f.val) == 0 {
		l.err(f.at, "Nothing to quiesce", "quiesce names no service.", "Name the services that use the data, or leave quiesce out.")
	}
	l.onceEach(c, "quiesce", f)
	for i, s := range f.val {
		l.checkWord(s, itemRange(c.attrs["quiesce"].Expr, i, len(f.val)), "service", "Use the name that docker service ls shows, such as db_postgres.")
	}
	return f.val
}

func (l *loader) readCommand(c *content, spec *blockSpec) *Command {
	blocks := c.blocks[spec.name]
	if len(blocks) == 0 {
		return nil
	}
	in := l.read(spec, blocks[0])
	out := &Command{Range: toRange(in.def)}
	if f := l.str(in, "service", scope{}); f.ok {
		out.Service = f.val
		l.checkWord(f.val, f.at, "service", "Use the name that docker service ls shows, or leave service out to run the command on the host.")
	}
	out.Args = l.readArgs(in, `["sync"]`)
	return out
}

// readArgs reads the program and its arguments in command.
func (l *loader) readArgs(in *content, example string) []string {
	return l.readProgram(in, "command", example)
}

// readProgram reads a program and its arguments in an attribute.
func (l *loader) readProgram(in *content, name, example string) []string {
	f := l.strs(in, name, scope{})
	if f.ok && (len(f.val) == 0 || f.val[0] == "" || strings.ContainsRune(strings.Join(f.val, ""), 0)) {
		l.err(f.at, "Invalid command", "A command is a program and its arguments, without null bytes.", "Write, for example, "+name+" = "+example+".")
	}
	return f.val
}

// wordPattern is for names that an engine gives to volumes and services.
var wordPattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,254}$`)

func (l *loader) checkWord(s string, at hcl.Range, what, remedy string) {
	if !wordPattern.MatchString(s) {
		l.err(at, "Invalid "+what+" name", fmt.Sprintf("%q is not a valid %s name.", s, what), remedy)
	}
}

// kernelDirs hold nothing that could be put back.
var kernelDirs = []string{"/proc", "/sys", "/dev"}

func (l *loader) checkDataPath(f field[string]) bool {
	p := f.val
	if !path.IsAbs(p) || path.Clean(p) != p || p == "/" || printable(p) != p || strings.ContainsAny(p, "\n\t") {
		l.err(f.at, "Invalid directory path", fmt.Sprintf("%q must be the absolute path of a directory, without \"..\" or a trailing slash.", p), "Write a path such as /etc/traefik.")
		return false
	}
	for _, k := range kernelDirs {
		if within(p, k) {
			l.err(f.at, "Directory is a kernel file system", fmt.Sprintf("%q is a virtual file system, and has no files to back up.", p), "Name a directory that holds the application's files.")
			return false
		}
	}
	return true
}

// within tells whether a clean path is a directory or lies in it.
func within(p, dir string) bool {
	return p == dir || strings.HasPrefix(p, strings.TrimSuffix(dir, "/")+"/")
}
