package schema

import (
	"encoding/base64"
	"fmt"
	"strings"

	"github.com/hashicorp/hcl/v2"
)

// The two halves of a key for signatures begin with these; internal/repository
// reads them in full.
const (
	verifyKeyPrefix = "ed25519:"
	signKeyPrefix   = "ED25519-SECRET-KEY:"
)

var signingAttrs = []attrSpec{
	{name: "verify_key", public: true, typ: "list of strings", def: "none: nothing is signed", doc: "The public keys, `ed25519:…`, that check the signatures of backups. A backup needs a signature by one of them. Otherwise it is suspect: it does not satisfy max_age and is never restored. This prevents anyone with write access to the repository from planting their own swarm. `requeen backup keygen` makes a key. After you change keys, keep the old one in the list for as long as backups signed with it exist.",
		misuse: []string{"an empty list", "a key that is mistyped or listed twice", "a private key"}},
	{name: "sign_key", typ: "path or key", def: "none", secret: true, doc: "The private key that signs new backups. Give the path of its file (mode 0600, relative to the configuration's directory), or the key itself from `env()` or a sensitive variable. If it comes from an `env()` that is not set, it is treated as omitted. Without the key, requeen plans no backup.",
		misuse: []string{"without verify_key", "a path that begins with `~`", "a key written directly in the " +
			"configuration (warning)"}},
}

// Signs tells whether backups in the repository are signed.
func (r *Repository) Signs() bool { return len(r.VerifyKeys) > 0 }

// SignKeySet tells whether the private key is given at all, known here or not.
func (r *Repository) SignKeySet() bool { return r.SignKeyFile != "" || r.SignKey.Set() }

func (l *loader) readSigning(c *content, r *Repository) {
	keys := l.strs(c, "verify_key", scope{})
	if keys.ok && len(keys.val) == 0 {
		l.err(keys.at, "No verify key", "The list is empty, so no signature could be verified.", "Name the key that requeen backup keygen prints, or leave verify_key out.")
	}
	l.onceEach(c, "verify_key", keys)
	for i, s := range keys.val {
		s = strings.TrimSpace(s)
		if l.checkVerifyKey(s, itemRange(c.attrs["verify_key"].Expr, i, len(keys.val))) {
			r.VerifyKeys = append(r.VerifyKeys, s)
		}
	}
	f := l.str(c, "sign_key", scope{})
	if !f.ok {
		return
	}
	if !keys.present {
		l.err(f.at, "sign_key without verify_key", "Without verify_key, signatures are never checked.", "Add verify_key with the public key that requeen backup keygen prints, or leave sign_key out.")
		return
	}
	l.warnIfSecretMissing(f, "sign_key")
	l.readSignKey(f, r)
}

func (l *loader) checkVerifyKey(s string, at hcl.Range) bool {
	if strings.Contains(s, signKeyPrefix) || strings.Contains(s, "PRIVATE KEY") {
		l.errHidden(at, "Private key in verify_key", "A verify key must be a public key. Treat this private key as compromised.", "Make a new pair with requeen backup keygen, and name the public key that it prints.")
		return false
	}
	raw, is := strings.CutPrefix(s, verifyKeyPrefix)
	if key, err := base64.StdEncoding.Strict().DecodeString(raw); !is || err != nil || len(key) != 32 {
		l.err(at, "Invalid verify key", fmt.Sprintf("%q is not ed25519: followed by 44 characters of base64.", s), "Write it as requeen backup keygen prints it.")
		return false
	}
	return true
}

// readSignKey takes the private key, or the path of its file, which is not secret
// in itself.
func (l *loader) readSignKey(f field[string], r *Repository) {
	text := strings.TrimSpace(f.val)
	switch {
	case !f.known || text == "" || strings.Contains(text, privateKeyPlaceholder):
		r.SignKey = UnknownSecret()
	case strings.Contains(text, signKeyPrefix):
		r.SignKey = NewSecret(text)
		if !f.sensitive {
			l.warn(f.at, "Private key is not marked sensitive", "The key is written directly in the configuration, or in a variable that is not sensitive. Anyone who has it can sign backups that requeen trusts.", `Use env("…"), file("…") or a variable with sensitive = true, and make a new pair if the files are in git.`)
			l.diags[len(l.diags)-1].Snippet = redacted
			l.secret(stringVal(text))
		}
	case strings.Contains(text, "PRIVATE KEY") || strings.ContainsAny(text, "\x00\r\n"):
		l.errHidden(f.at, "Invalid signing key", "The value is neither a file path nor a key from requeen backup keygen.", "Make one with requeen backup keygen.")
	case l.unexpanded(f.at, text, `Write "${env("HOME")}/…".`):
	default:
		r.SignKeyFile = l.beside(text)
		l.warnIfKeyFileMissing(f, "sign_key", r.SignKeyFile)
	}
}

func (w *sourceWriter) signing(r *Repository) {
	w.texts("verify_key", r.VerifyKeys)
	w.text("sign_key", r.SignKeyFile)
	if r.SignKey.Set() {
		w.comment("", "sign_key is left out, because it is a secret. Where backups are made:\nsign_key = env(\"SIGN_KEY\")")
	}
}

// checkEscrow refuses an unlock key that would lie beside what it opens, in clear.
func (l *loader) checkEscrow(b Backup, at backupPlaces) {
	for _, name := range b.Places() {
		r := l.cfg.Repository(name)
		if !b.KeyEscrow || r == nil || !r.Plaintext {
			continue
		}
		l.err(at.escrow, "Unlock key in an unencrypted repository", fmt.Sprintf("Repository %q has plaintext = true. Anyone who can read it would get the unlock key, and auto-lock would protect nothing.", r.Name),
			"Name recipients in the repository block, or leave unlock_key_escrow out.")
	}
}
