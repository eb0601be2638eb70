package schema

import (
	"strings"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/words"
)

// builtInDumpKinds are the kinds of databases for which requeen has built-in dump and restore commands.
var builtInDumpKinds = database.DumpableKindNames()

// describeDumpKinds returns builtInDumpKinds in the form that the language reference uses: "a", "b" or "c".
func describeDumpKinds() string {
	quoted := words.Quoted(builtInDumpKinds)
	return strings.Join(quoted[:len(quoted)-1], ", ") + " or " + quoted[len(quoted)-1]
}

// Dump holds the settings of a database block: how the database is dumped, and how the dump is restored.
type Dump struct {
	Service string // the name of the service in whose container the commands run
	// Kind selects requeen's built-in commands. It is empty if the block has its own Command and Restore.
	Kind    string
	Command []string // the command that writes the dump to its standard output
	Restore []string // the command that reads the dump from its standard input
	// Clients are the names of the services that stay stopped while the dump is restored.
	Clients []string
	// StackClients reports that the block has no attribute clients, so the other services of Service's stack stay
	// stopped.
	StackClients bool
	SetAside     bool // whether the current data are dumped to a file before a restore
}

var databaseSpec = &blockSpec{
	name: "database", label: "the dump's name in this configuration", count: "any number", many: true,
	doc: "A dump of a database, made in the container of its service on whichever node the service runs. " +
		"`applications` backs up common databases without this block. [Databases](../how-to/databases.md#dumps) " +
		"explains when you need one.",
	misuse: []string{"two databases with the same label in a backup", "neither kind nor dump and restore, or both",
		"a label that ends in .new, or contains .part."},
	attrs: []attrSpec{
		{name: "service", typ: "service name", required: true, doc: "The database's service. It must have a single task.",
			misuse: []string{"an invalid service name"}},
		{name: "kind", typ: describeDumpKinds(), def: "dump and restore",
			doc:    "Dumps all databases and accounts of the server with the tools in its image.",
			misuse: []string{"anything else"}},
		{name: "dump", typ: "list of strings", def: "depends on kind",
			doc: "A command whose output is stored. It runs as the container's user, with its variables. There is no " +
				"shell, unless you start one: `[\"sh\", \"-c\", \"…\"]`. Plans show it, so take a password from a " +
				"variable or a file of the container.",
			misuse: []string{"an empty list, an empty program, a null byte"}},
		{name: "restore", typ: "list of strings", def: "depends on kind",
			doc: "A command that gets the stored output as its input. It must replace the existing data, and exit " +
				"with a non-zero status on any error. After an interruption it runs again.",
			misuse: []string{"an empty list, an empty program, a null byte"}},
		{name: "clients", typ: "list of service names", def: "the other services of its stack",
			doc:    "The services that are stopped during a restore, and started again once the data is restored.",
			misuse: []string{"a duplicate service"}},
		{name: "set_aside", typ: "bool", def: "true",
			doc: "Dumps the current data to a file on a node before a restore. If that dump fails, the restore does " +
				"not start."},
		{name: "timeout", typ: "duration", def: `"1h"`, doc: "How long the dump may take.",
			misuse: []string{"less than a second, or more than a week"}},
		{name: "on_error", typ: `"fail" or "continue"`, def: `"fail"`,
			doc: "What happens if the dump fails. `fail`: no backup is made. `continue`: the backup is made without " +
				"it, and records it as missing.",
			misuse: []string{"anything else"}},
	},
}

func (l *loader) readDatabase(c *content) Data {
	dump := &Dump{
		SetAside:     true,
		StackClients: c.attrs["clients"] == nil,
		Kind:         l.choice(c, "kind", "kind of database", builtInDumpKinds, scope{}),
		Command:      l.readProgram(c, "dump", `["pg_dump", "-Fc", "orders"]`),
		Restore:      l.readProgram(c, "restore", `["pg_restore", "--clean", "-d", "orders"]`),
	}
	const serviceRemedy = "Use the name that docker service ls shows, such as shop_db."
	if f := l.str(c, "service", scope{}); f.ok {
		dump.Service = f.val
		l.checkWord(f.val, f.at, "service", serviceRemedy)
	}
	if f := l.strs(c, "clients", scope{}); f.ok && len(f.val) > 0 {
		dump.Clients = f.val
		l.onceEach(c, "clients", f)
		for i, name := range f.val {
			l.checkWord(name, itemRange(c.attrs["clients"].Expr, i, len(f.val)), "service", serviceRemedy)
		}
	}
	if f := l.bool(c, "set_aside", scope{}); f.ok {
		dump.SetAside = f.val
	}
	hasKind := c.attrs["kind"] != nil
	hasDump, hasRestore := c.attrs["dump"] != nil, c.attrs["restore"] != nil
	if hasKind == hasDump || hasKind == hasRestore {
		l.err(c.label, "Missing or conflicting dump method", "A database block needs either kind, or both dump and restore.",
			`Write, for example, kind = "postgresql".`)
	}
	return Data{
		Kind:    DataDatabase,
		Name:    c.name,
		Dump:    dump,
		Timeout: l.readDataTimeout(c),
		OnError: l.readOnError(c),
		Range:   toRange(c.def),
	}
}

// writeDumpAttributes writes the attributes that are specific to a database block as HCL. It writes nothing if d is
// nil.
func (w *sourceWriter) writeDumpAttributes(d *Dump) {
	if d == nil {
		return
	}
	w.text("service", d.Service)
	w.text("kind", d.Kind)
	w.texts("dump", d.Command)
	w.texts("restore", d.Restore)
	w.texts("clients", d.Clients)
	if len(d.Clients) == 0 && !d.StackClients {
		w.b.WriteString("clients = []\n")
	}
	if !d.SetAside {
		w.b.WriteString("set_aside = false\n")
	}
}
