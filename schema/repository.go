package schema

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository/recipients"
)

var repositorySpec = &blockSpec{
	name: "repository", label: "the repository's name", count: "any number",
	doc: "A place for backups. Give either recipients or plaintext.",
	misuse: []string{
		"two repositories with the same name",
		"neither recipients nor plaintext = true, or both",
	},
	attrs: append([]attrSpec{
		{name: "url", typ: "URL", required: true, doc: "`file:///absolute/path` on the machine where requeen runs, `sftp://user@host/path` (`/~/path` in the home directory), or `s3://`, `gs://` or `azblob://` with a bucket and a path in it.",
			misuse: []string{"another scheme", "a `file://` URL with a relative path, a host or a query", "a password or key in the URL", "an unknown parameter"}},
		{name: "recipients", public: true, typ: "list of strings", doc: "The public keys that backups are encrypted for: `age1…`, `ssh-ed25519 …` or `ssh-rsa …`. Post-quantum keys, `age1pq1…`, can't be mixed with others, and need `age` 1.3 to decrypt a backup by hand.",
			misuse: []string{"an empty list", "a recipient that is mistyped or of another kind", "a private key", "a duplicate recipient (warning)"}},
		{name: "plaintext", typ: "bool", def: "false", doc: "Stores backups unencrypted. Anyone who can read the repository then has the swarm's keys and secrets."},
		{name: "identity", typ: "path", def: "none", secret: true, doc: "The file with the private key that decrypts the backups. The path is relative to the configuration's directory. You need it only to read and restore backups. If it comes from an `env()` that is not set, it is treated as omitted.",
			misuse: []string{"the key itself", "a path that begins with `~`"}},
		{name: "identity_has_copy", typ: "bool", def: "false",
			doc: "Declares that you keep a copy of the identity outside the swarm. Otherwise an application is [at " +
				"risk](../how-to/keys.md#keep-a-copy-of-the-identity) while the identity is only on the node with its data."},
		{name: "survives_host_loss", typ: "bool", def: "false",
			doc: "Declares that the backups outlive the node that has the repository, for example because another " +
				"program copies them away. Otherwise an application is [at " +
				"risk](../how-to/repositories.md#a-repository-on-a-node) if its only backups are on the node with its data."},
	}, signingAttrs...),
	notes: repositoryNotes,
	example: `repository "offsite" {
  url        = "file:///srv/swarm-backups"
  recipients = ["age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"]
  identity   = env("RQ_IDENTITY_FILE")
}`,
}

func stringVal(s string) cty.Value { return cty.StringVal(s) }

func (l *loader) readRepositories() {
	first := map[string]hcl.Range{}
	for _, b := range l.blocks["repository"] {
		c := l.read(repositorySpec, b)
		if c.name == "" || !l.goodName(c.name, c.label) || !l.once(first, c) {
			continue
		}
		r := Repository{Name: c.name, Range: toRange(c.def)}
		if f := l.str(c, "url", scope{}); f.ok {
			r.URL = f.val
			l.checkURL(f)
		}
		l.readRecipients(c, &r)
		r.Identity, r.IsIdentityUnset = l.readIdentity(c)
		r.IdentityHasCopy = l.bool(c, "identity_has_copy", scope{}).val
		r.SurvivesHostLoss = l.bool(c, "survives_host_loss", scope{}).val
		l.readSigning(c, &r)
		l.cfg.Repositories = append(l.cfg.Repositories, r)
	}
}

// once notes a block's label, and tells where it is used before.
func (l *loader) once(first map[string]hcl.Range, c *content) bool {
	if at, again := first[c.name]; again {
		l.err(c.label, "Duplicate name", fmt.Sprintf("%s %q is already declared at %s.", c.spec.name, c.name, place(at)), "Rename one of them.")
		return false
	}
	first[c.name] = c.label
	return true
}

func (l *loader) readRecipients(c *content, r *Repository) {
	rec, plain := l.strs(c, "recipients", scope{}), l.bool(c, "plaintext", scope{})
	r.Plaintext = plain.val
	const remedy = `Write recipients = ["age1…"], or plaintext = true to store backups unencrypted.`
	switch {
	case rec.present && !rec.ok || plain.present && !plain.ok || l.brokenFile[c.def.Filename]:
	case rec.present && len(rec.val) == 0:
		l.err(rec.at, "No recipients", "The list is empty, so nobody could decrypt the backups.", remedy)
	case rec.present && plain.val:
		l.err(plain.at, "Both recipients and plaintext", "A repository can't be both encrypted and unencrypted.", "Keep one of the two.")
	case !rec.present && !plain.val && !l.cfg.IsCopy():
		l.err(c.def, "Neither recipients nor plaintext", fmt.Sprintf("%s does not say which keys its backups are encrypted for.", c.title()), remedy)
	}
	seen := map[string]bool{}
	for i, s := range rec.val {
		s = strings.TrimSpace(s)
		at := itemRange(c.attrs["recipients"].Expr, i, len(rec.val))
		l.checkRecipient(s, at)
		if seen[recipients.KeyWithoutComment(s)] {
			l.warn(at, "Duplicate recipient", fmt.Sprintf("%q is named twice.", s), "Remove one.")
			continue
		}
		seen[recipients.KeyWithoutComment(s)] = true
		r.Recipients = append(r.Recipients, s)
	}
	isLater := func(s string) bool { return strings.HasPrefix(s, "age1pq1") }
	if slices.ContainsFunc(r.Recipients, isLater) && slices.ContainsFunc(r.Recipients, func(s string) bool { return !isLater(s) }) {
		l.err(rec.at, "Post-quantum keys mixed with other keys", "Anyone who breaks one of the other keys could decrypt the backups, so age refuses to mix them.", "Use keys of one kind: all of them age1pq1…, or none.")
	}
}

// itemRange is where an item of a list stands, if the list is written out.
func itemRange(e hclsyntax.Expression, i, n int) hcl.Range {
	if t, ok := e.(*hclsyntax.TupleConsExpr); ok && len(t.Exprs) == n {
		return t.Exprs[i].Range()
	}
	return e.Range()
}

func (l *loader) checkRecipient(s string, at hcl.Range) {
	if strings.Contains(strings.ToUpper(s), "AGE-SECRET-KEY-") || strings.Contains(s, "PRIVATE KEY") {
		l.errHidden(at, "Private key among the recipients", "A recipient must be a public key. Treat this private key as compromised.", "Make a new key, and write the public key that this prints: requeen keygen -out FILE")
		return
	}
	if err := recipientError(s); err != nil {
		remedy := "Write the public key from your identity file (age1…), or the line of an ssh-ed25519 or ssh-rsa public key. To make a new key: requeen keygen -out FILE"
		if s == "" || strings.HasPrefix(s, "#") || strings.ContainsAny(s, "\r\n") { // as it comes from a file
			remedy = `Remove it. For a file with one key in each line: recipients = compact(split("\n", nonsensitive(file("keys.txt")))).`
		}
		l.err(at, "Invalid recipient", fmt.Sprintf("%q is not a recipient: %s.", s, err), remedy)
	}
}

// unexpanded tells of a path with a part that only a shell replaces, and whether it is refused: a ~ is. With
// another one the first release made backups, and they go on.
func (l *loader) unexpanded(at hcl.Range, path, remedy string) (refused bool) {
	part := words.UnexpandedShellSyntax(path)
	if part == "" {
		return false
	}
	tell := l.warn
	if part == "~" {
		tell = l.err
	}
	tell(at, "Path is not expanded", fmt.Sprintf("requeen does not expand %s as a shell would.", part), remedy)
	return part == "~"
}

// readIdentity gives the identity's path, which may be sensitive but is not
// secret in itself.
func (l *loader) readIdentity(c *content) (path string, isUnset bool) {
	l.unneeded++
	f := l.str(c, "identity", scope{})
	l.unneeded--
	l.warnIfSecretMissing(f, "identity")
	if !f.ok || !f.known || f.val == "" {
		return "", f.ok && !f.known
	}
	p := strings.TrimRight(f.val, "\r\n")
	switch {
	case strings.Contains(strings.ToUpper(p), "AGE-SECRET-KEY-") || strings.Contains(p, "PRIVATE KEY"):
		l.errHidden(f.at, "Key instead of a path", "identity must be the path of a key file, but this value is the key itself.", "Store the key in a file of mode 0600 and name the file.")
		return "", false
	case l.unexpanded(f.at, p, `Write "${env("HOME")}/…".`):
		return "", false
	case strings.ContainsAny(p, "\x00\n"):
		l.err(f.at, "Invalid path", "A path must not contain a NUL or a newline.", "Name the identity's file.")
		return "", false
	}
	p = l.beside(p)
	l.warnIfKeyFileMissing(f, "identity", p)
	return p, false
}

// beside is a path that is relative to the configuration's directory.
func (l *loader) beside(path string) string {
	if filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return filepath.Join(l.dir, path)
}
