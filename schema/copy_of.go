package schema

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
)

// CopyOf is the copy_of block. It makes the cluster a copy, which is restored from the backups of another cluster, the
// original. A copy has no backup block, and one repository, which it only reads.
type CopyOf struct {
	Cluster      string   // the original's name
	Repository   string   // the name of the declared repository that holds the original's backups
	Applications []string // the sorted names of the applications to run, without "application."; nil for all
	// SQL maps a database's name, without "database.", to the script that runs in it before any other service starts.
	SQL map[string]string `json:",omitempty"`
	// Secrets maps the name of a swarm secret to the exact value that replaces the original's. A value is unknown if it
	// comes from an env() that is not set.
	Secrets map[string]Secret `json:",omitempty"`
	// Environment maps a service's name to the variables that are set in it. Their values may be unknown too.
	Environment map[string]map[string]Secret `json:",omitempty"`
	// PublicColumns maps a key of SQL to the columns that may keep a value which its script removes elsewhere.
	PublicColumns map[string][]string `json:",omitempty"`
	// AllowOutgoing has the sorted destinations that containers may connect to, as package egress writes them. If it
	// has egress.Everything, it has nothing else.
	AllowOutgoing []string `json:",omitempty"`
	// AllowBypass has the IDs of the services and containers that may run although they can bypass the seal.
	AllowBypass []string `json:",omitempty"`
	// Exclude has values of -exclude for every restore.
	Exclude []string `json:",omitempty"`
	Range   diag.Range
}

// IsCopy reports whether the cluster is a copy of another one.
func (c *Config) IsCopy() bool { return c.Cluster.CopyOf != nil }

// HistoryName returns the name of the cluster whose backups are read: the original's for a copy, and otherwise the
// cluster's own.
func (c *Config) HistoryName() string {
	if c.IsCopy() {
		return c.Cluster.CopyOf.Cluster
	}
	return c.Cluster.Name
}

const databasePrefix = "database."

var copyOfSpec = &blockSpec{
	name: "copy_of", count: "at most one",
	doc: "Makes this cluster [a copy of another one](../how-to/staging.md), such as a staging system. `apply` " +
		"restores it from the original's backups, and writes nothing to their repository.",
	misuse: []string{"a `backup` block, or a second `repository` block, in the same configuration", "`id` in the cluster block",
		"a node that declares a move"},
	attrs: []attrSpec{
		{name: "cluster", typ: "string", required: true, doc: "The name of the original cluster.",
			misuse: []string{"this cluster's own name"}},
		{name: "repository", typ: "string", required: true,
			doc:    "The name of the `repository` block that holds the original's backups. It needs no recipients.",
			misuse: []string{"a repository that is not declared"}},
		{name: "applications", typ: "list of strings", def: "all",
			doc:    "The applications that the copy runs, such as `shop`.",
			misuse: []string{"an empty list", "a duplicate name", "a pattern"}},
		{name: "sql", typ: "map of strings", secret: true,
			doc: "A `psql` script for each PostgreSQL database, such as `{ \"database.shop_db\" = file(\"mask.sql\") }`. It runs in " +
				"the restored database before any other service starts.",
			misuse: []string{"a key that does not begin with `database.`", "an empty script"}},
		{name: "secrets", typ: "map of strings", secret: true,
			doc:    "Values that replace the original's swarm secrets, such as `{ stripe_key = env(\"STRIPE_TEST_KEY\") }`.",
			misuse: []string{"an empty value"}},
		{name: "environment", typ: "map of maps of strings", secret: true,
			doc:    "Environment variables to set in services, such as `{ shop_web = { SMTP_HOST = \"mailpit\" } }`.",
			misuse: []string{"an invalid name of a service or a variable"}},
		{name: "public_columns", typ: "map of lists of strings",
			doc: "Columns that may keep a value which a script removes elsewhere, such as " +
				"`{ \"database.shop_db\" = [\"products.name\"] }`.",
			misuse: []string{"a database without a script", "a column without its table"}},
		{name: "allow_outgoing", typ: "list of strings", def: "nothing",
			doc:    "What the containers may connect to, such as `10.0.0.25:587`, `10.1.0.0/16`, `*:53`, or `*` for everything.",
			misuse: []string{"a host name", "an invalid network or port"}},
		{name: "allow_bypass", typ: "list of strings",
			doc:    "Workloads that may run although they can bypass the seal, such as `service.traefik`.",
			misuse: []string{"a name that does not begin with `service.` or `container.`", "a pattern"}},
		{name: "exclude", typ: "list of strings",
			doc:    "Parts that every restore leaves out, as in `-exclude`, such as `service.traefik`.",
			misuse: []string{"a name without its kind"}},
	},
}

func (l *loader) readCopyOf(cluster *content) *CopyOf {
	blocks := cluster.blocks[copyOfSpec.name]
	if len(blocks) == 0 {
		return nil
	}
	c := l.read(copyOfSpec, blocks[0])
	if id := cluster.attrs["id"]; id != nil {
		l.err(id.NameRange, "A copy has no fixed swarm ID", "requeen creates a new swarm for the copy.", "Remove id.")
	}
	copyOf := &CopyOf{
		Cluster: l.readOriginalName(c, cluster.name), Repository: l.readOriginalRepository(c),
		Applications: l.readCopiedApplications(c), SQL: l.readCopySQL(c), Secrets: l.readCopySecrets(c),
		Environment: l.readCopyEnvironment(c), AllowOutgoing: l.readAllowOutgoing(c),
		AllowBypass: l.readAllowBypass(c), Exclude: l.readCopyExclude(c), Range: toRange(c.def),
	}
	copyOf.PublicColumns = l.readPublicColumns(c, copyOf.SQL)
	return copyOf
}

func (l *loader) readOriginalName(c *content, own string) string {
	f := l.str(c, "cluster", scope{})
	if f.ok && l.goodName(f.val, f.at) && f.val == own {
		l.err(f.at, "A copy has the name of its original",
			fmt.Sprintf("Cluster %q can't be a copy of itself.", own), `Rename the cluster block, as in cluster "staging".`)
	}
	return f.val
}

func (l *loader) readOriginalRepository(c *content) string {
	f := l.str(c, "repository", scope{})
	if f.ok && len(l.repositoryBlocks(f.val)) == 0 && !l.broken {
		l.err(f.at, "Unknown repository", fmt.Sprintf("No repository %q is declared.", f.val),
			l.suggestOr(f.val, l.repositoryLabels(), fmt.Sprintf("Declare it: repository %q { … }.", f.val)))
	}
	return f.val
}

func (l *loader) readCopiedApplications(c *content) []string {
	f := l.strs(c, "applications", scope{})
	if f.ok && len(f.val) == 0 {
		l.err(f.at, "No applications", "With an empty list, the copy would run nothing.",
			`Name one, such as "shop", or remove applications to copy all.`)
	}
	for i, written := range f.val {
		f.val[i] = strings.TrimPrefix(written, "application.")
		if !IsApplicationName(f.val[i]) {
			l.err(itemRange(c.attrs["applications"].Expr, i, len(f.val)), "Invalid application name",
				fmt.Sprintf("%q is not the name of one application.", written),
				`Write the name that requeen status shows for the original, such as "shop".`)
		}
	}
	l.onceEach(c, "applications", f)
	return slices.Sorted(slices.Values(f.val))
}

// IsApplicationName reports whether name can be the name of one application, as opposed to a pattern.
func IsApplicationName(name string) bool {
	return name != "" && !strings.ContainsFunc(name, func(r rune) bool { return r <= ' ' || strings.ContainsRune("*?[", r) })
}

func (l *loader) readCopySQL(c *content) map[string]string {
	f := l.value(c, "sql", cty.Map(cty.String), scope{})
	if !f.ok {
		return nil
	}
	if !f.known {
		l.unknownHere(f.at, "sql", f.unset)
		return nil
	}
	scripts, values := map[string]string{}, l.secretsOf(f.val, f.at, "sql")
	for _, key := range keysOf(values) {
		name, isDatabase := strings.CutPrefix(key, databasePrefix)
		switch script := values[key].Reveal(); {
		case !isDatabase || name == "":
			l.errHidden(f.at, "Invalid database name", fmt.Sprintf("%q in sql is not the name of a database.", key),
				`Write "database." and the name of its service, such as "database.shop_db".`)
		case strings.TrimSpace(script) == "":
			l.errHidden(f.at, "Empty script", fmt.Sprintf("The script for %q is empty, so it would change nothing.", key),
				"Write the statements, or remove the entry.")
		default:
			scripts[name] = script
		}
	}
	return scripts
}

func (l *loader) readCopySecrets(c *content) map[string]Secret {
	f := l.mapWithKnownKeys(c, "secrets", cty.Map(cty.String))
	if !f.ok {
		return nil
	}
	secrets := l.secretsOf(f.val, f.at, "secrets")
	for _, name := range keysOf(secrets) {
		if value := secrets[name]; value.Known() && value.Reveal() == "" {
			l.errHidden(f.at, "Empty secret", fmt.Sprintf("The value for %q is empty, which Docker does not accept.", name),
				`Give it any value, such as "unused".`)
		}
	}
	return secrets
}

func (l *loader) readCopyEnvironment(c *content) map[string]map[string]Secret {
	f := l.mapWithKnownKeys(c, "environment", cty.Map(cty.Map(cty.String)))
	if !f.ok {
		return nil
	}
	environment, services := map[string]map[string]Secret{}, f.val.AsValueMap()
	for _, service := range keysOf(services) {
		if !serviceName.MatchString(service) {
			l.errHidden(f.at, "Invalid service name", fmt.Sprintf("%q in environment is not a valid service name.", service),
				"Write the name as docker service ls shows it, such as shop_web.")
		}
		switch variables := services[service]; {
		case !variables.IsKnown():
			l.unknownHere(f.at, "environment", f.unset)
		case !variables.IsNull():
			environment[service] = l.secretsOf(variables, f.at, "environment")
		}
		for _, name := range keysOf(environment[service]) {
			if name == "" || strings.ContainsAny(name, "=\x00") {
				l.errHidden(f.at, "Invalid variable name",
					fmt.Sprintf("A variable of service %q has an empty name, or one with an equals sign.", service),
					`Write NAME = "value".`)
			}
		}
	}
	return environment
}

// mapWithKnownKeys evaluates a map whose values may be unknown. It reports an error if the whole map is unknown.
func (l *loader) mapWithKnownKeys(c *content, name string, want cty.Type) field[cty.Value] {
	f := l.value(c, name, want, scope{})
	if f.ok && !f.val.IsKnown() {
		l.unknownHere(f.at, name, f.unset)
		f.ok = false
	}
	return f
}

// secretsOf converts a map of strings without trimming its values. It reports an error for each null.
func (l *loader) secretsOf(v cty.Value, at hcl.Range, attribute string) map[string]Secret {
	secrets, values := map[string]Secret{}, v.AsValueMap()
	for _, key := range keysOf(values) {
		switch value := values[key]; {
		case !value.IsKnown():
			secrets[key] = UnknownSecret()
		case value.IsNull():
			l.errHidden(at, "Value of the wrong type", fmt.Sprintf("The value of %q in %s is null.", key, attribute),
				"Give it a string value, or remove it.")
		default:
			text := value.AsString()
			secrets[key] = Secret{value: &text, set: true}
		}
	}
	return secrets
}

// checkCopyOf rejects the blocks that would make a copy write to a repository, and marks its repository as read-only.
func (l *loader) checkCopyOf() {
	copyOf := l.cfg.Cluster.CopyOf
	if copyOf == nil {
		return
	}
	for _, b := range l.blocks["backup"] {
		l.err(b.DefRange(), "A copy makes no backups",
			fmt.Sprintf("Cluster %q is a copy of %q, and only reads that cluster's backups.", l.cfg.Cluster.Name, copyOf.Cluster),
			"Remove the backup block.")
	}
	for _, b := range l.blocks["repository"] {
		if l.cfg.Repository(copyOf.Repository) != nil && !slices.Contains(b.Labels, copyOf.Repository) {
			l.err(b.DefRange(), "A copy has one repository",
				fmt.Sprintf("This copy only uses repository %q.", copyOf.Repository), "Remove this repository block.")
		}
	}
	for _, d := range l.nodes {
		if len(d.Takes) > 0 || slices.ContainsFunc(d.Replaces, func(name string) bool { return l.cfg.Node(name) != nil }) {
			l.err(d.name, "A copy can't be moved",
				fmt.Sprintf("Node %q declares a move, which needs a backup, and a copy makes none.", d.Name),
				"Remove takes, or the block of the node that it replaces.")
		}
	}
	for i := range l.cfg.Repositories {
		l.cfg.Repositories[i].IsReadOnly = true
	}
}

// copyOf returns the body of a copy_of block. It leaves out the replacements, because they may be secret.
func (w *sourceWriter) copyOf(c *CopyOf) *sourceWriter {
	in := &sourceWriter{}
	if c == nil {
		return in
	}
	in.text("cluster", c.Cluster)
	in.text("repository", c.Repository)
	in.texts("applications", c.Applications)
	in.texts("allow_outgoing", c.AllowOutgoing)
	in.texts("allow_bypass", c.AllowBypass)
	in.texts("exclude", c.Exclude)
	var scripts, public []string
	for _, name := range keysOf(c.PublicColumns) {
		columns := strings.Join(lists.Map(c.PublicColumns[name], in.quote), ", ")
		public = append(public, in.quote(databasePrefix+name)+" = ["+columns+"]")
	}
	if len(public) > 0 {
		in.line("public_columns", "{\n"+strings.Join(public, "\n")+"\n}")
	}
	for _, name := range keysOf(c.SQL) {
		scripts = append(scripts, in.quote(databasePrefix+name)+" = "+in.quote(c.SQL[name]))
	}
	if len(scripts) > 0 {
		in.line("sql", "{\n"+strings.Join(scripts, "\n")+"\n}")
	}
	return in
}
