package encryption

import (
	"bytes"
	"cmp"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"

	"filippo.io/age"
	"filippo.io/age/agessh"
	"golang.org/x/crypto/ssh"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/savedtext"
	"github.com/requeen/requeen/internal/repository/repoerr"
)

const identityLimit = 1 << 20

// Identities are the private keys of an identity file.
type Identities struct {
	file string
	keys []age.Identity
}

// LoadIdentities reads an identity file: age's own identities, a line each, and
// OpenSSH private keys. What it holds is never in an error.
func LoadIdentities(path string) (*Identities, error) {
	if path == "" {
		return nil, &repoerr.Error{
			Kind: repoerr.ErrNoIdentity, What: "no identity is set",
			Why:    "The backup is encrypted and opens only with an identity that belongs to one of its recipients",
			Remedy: "set identity in the repository block to the path of the identity file",
		}
	}
	if key := currentRunKey.Load(); key != nil && path == RunIdentity {
		return &Identities{file: path, keys: []age.Identity{key.classic, key.hybrid}}, nil
	}
	data, err := readIdentity(path)
	if err != nil {
		return nil, &repoerr.Error{
			Kind: repoerr.ErrNoIdentity, What: fmt.Sprintf("identity file %s can't be read", path), Cause: err,
			Why:    "The backup is encrypted and opens only with an identity that belongs to one of its recipients",
			Remedy: "set identity in the repository block to the path of the identity file, readable by you",
		}
	}
	text := bytes.TrimSpace(savedtext.Plain(data))
	if bytes.HasPrefix(text, []byte("age-encryption.org/")) || bytes.HasPrefix(text, []byte("-----BEGIN AGE ENCRYPTED FILE-----")) {
		return nil, encryptedIdentity(path, "decrypt it into memory-backed storage first, age -d -o /dev/shm/identity FILE, and name that file")
	}
	keys, err := parseIdentities(path, text)
	return &Identities{file: path, keys: keys}, err
}

// Decrypt returns the plaintext of r. Explain puts its errors into words.
func (ids *Identities) Decrypt(r io.Reader) (io.Reader, error) { return age.Decrypt(r, ids.keys...) }

func readIdentity(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		var pathErr *fs.PathError
		if errors.As(err, &pathErr) {
			err = pathErr.Err
		}
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, identityLimit+1))
	if err == nil && len(data) > identityLimit {
		err = repoerr.ErrTooLong
	}
	return data, err
}

func sshIdentity(path string, pem []byte) ([]age.Identity, error) {
	id, err := agessh.ParseIdentity(pem)
	var locked *ssh.PassphraseMissingError
	if errors.As(err, &locked) {
		return nil, encryptedIdentity(path, "copy it into memory-backed storage, take the passphrase off the copy with ssh-keygen -p -N '' -f /dev/shm/identity, and name that file")
	}
	if err != nil {
		return nil, badIdentity(path, err)
	}
	signer, err := ssh.ParsePrivateKey(pem)
	if err != nil {
		return nil, badIdentity(path, err)
	}
	return []age.Identity{withPublicKey{id, publicLine(signer.PublicKey())}}, nil
}

func encryptedIdentity(path, remedy string) error {
	return &repoerr.Error{
		Kind: repoerr.ErrEncryptedIdentity, What: fmt.Sprintf("identity file %s has a passphrase", path),
		Why:    "requeen never prompts for one, so that what was planned also runs without a terminal",
		Remedy: remedy,
	}
}

func badIdentity(path string, cause error) error {
	return &repoerr.Error{
		Kind: repoerr.ErrNoIdentity, What: fmt.Sprintf("identity file %s holds no usable identity", path), Cause: cause,
		Why:    "Without it encrypted backups don't open",
		Remedy: "use the file that requeen keygen or age-keygen wrote, or an OpenSSH private key of type ed25519 or rsa",
	}
}

// DecryptSmall opens what EncryptSmall made.
func DecryptSmall(identityFile string, data []byte) ([]byte, error) {
	ids, err := LoadIdentities(identityFile)
	if err != nil {
		return nil, err
	}
	r, err := ids.Decrypt(bytes.NewReader(data))
	if err == nil {
		data, err = io.ReadAll(r)
	}
	if err != nil {
		return nil, ids.Explain(err, nil)
	}
	return data, nil
}

// Explain tells an identity that does not fit from bytes that are broken. The recipients are
// those of the backup, where it is one.
func (ids *Identities) Explain(err error, recipients []string) error {
	var none *age.NoIdentityMatchError
	if errors.As(err, &none) {
		why := "The file opens what is encrypted to " + strings.Join(ids.publicKeys(), ", ")
		if len(recipients) > 0 {
			why += ". The backup is encrypted to " + strings.Join(recipients, ", ")
		}
		return &repoerr.Error{
			Kind: repoerr.ErrWrongIdentity, What: fmt.Sprintf("identity file %s belongs to none of the recipients", ids.file), Why: why,
			Remedy: "find the identity file of one of the recipients. If nobody has one, name your own recipient, and while the swarm is up make another backup: requeen apply -backup",
		}
	}
	return &repoerr.Error{
		Kind: repoerr.ErrDigest, Code: diag.BackupDamaged, What: "encrypted bytes can't be opened", Cause: err,
		Why: "They were altered or cut after they were written", Remedy: "use another copy",
	}
}

// PublicKeys are the recipients that belong to the identities in a file.
func PublicKeys(identityFile string) ([]string, error) {
	ids, err := LoadIdentities(identityFile)
	if err != nil {
		return nil, err
	}
	return ids.publicKeys(), nil
}

func (ids *Identities) publicKeys() []string {
	var keys []string
	for _, id := range ids.keys {
		switch own := id.(type) {
		case *age.X25519Identity:
			keys = append(keys, own.Recipient().String())
		case *age.HybridIdentity:
			keys = append(keys, own.Recipient().String())
		case withPublicKey:
			keys = append(keys, own.public)
		}
	}
	return keys
}

// withPublicKey is an identity of ssh and the line of its public key, which age's library keeps to itself.
type withPublicKey struct {
	age.Identity
	public string
}

func publicLine(key ssh.PublicKey) string {
	return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key)))
}

// Identity gives the recipient that belongs to the identity in a file, and makes the file where it
// is not there yet, for its owner alone.
func Identity(path string) (recipient string, err error) {
	made, recipient, err := NewIdentity()
	if err != nil {
		return "", err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return recipientIn(path)
	}
	if err != nil {
		return "", badIdentity(path, err)
	}
	_, err = fmt.Fprintf(file, "# public key: %s\n%s\n", recipient, made)
	if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
		_ = os.Remove(path)
		return "", badIdentity(path, err)
	}
	return recipient, nil
}

func recipientIn(path string) (string, error) {
	keys, err := PublicKeys(path)
	if i := slices.IndexFunc(keys, func(key string) bool { return strings.HasPrefix(key, "age1") }); i >= 0 {
		return keys[i], nil
	}
	return "", cmp.Or(err, badIdentity(path, errors.New("there is no AGE-SECRET-KEY-1 in it")))
}

// NewIdentity makes a key that opens backups, and the recipient that they are encrypted to.
func NewIdentity() (identity, recipient string, err error) {
	key, err := age.GenerateX25519Identity()
	if err != nil {
		return "", "", err
	}
	return key.String(), key.Recipient().String(), nil
}

// parseIdentities reads all identities of a file, in any order: who has made a new key keeps the
// old one beside it, for the backups of before.
func parseIdentities(path string, text []byte) ([]age.Identity, error) {
	text = sshKey.ReplaceAllFunc(text, sshLines)
	var ids []age.Identity
	var own []byte // lines of age's own identities
	for {
		at := bytes.Index(text, []byte("-----BEGIN"))
		if at < 0 {
			own = append(own, text...)
			break
		}
		own = append(own, text[:at]...)
		key, err := sshIdentity(path, text[at:])
		if err != nil {
			return nil, err
		}
		ids = append(ids, key...)
		_, text = pem.Decode(text[at:])
	}
	ofPlugin := bytes.Contains(own, []byte("AGE-PLUGIN-"))
	own = ageLines(own)
	switch none := len(bytes.TrimSpace(own)) == 0; {
	case none && len(ids) > 0:
		return ids, nil
	case none && ofPlugin:
		return nil, badIdentity(path, errors.New("it holds only the key of a plugin, such as a YubiKey's, and requeen runs no plugins. The age command can open the backup by hand"))
	case none:
		return nil, badIdentity(path, errors.New("there is no private key in it"))
	}
	more, err := age.ParseIdentities(bytes.NewReader(own))
	if err != nil {
		return nil, badIdentity(path, err)
	}
	return append(ids, more...), nil
}

// sshKey finds a private key of ssh, and with it the quotes around it and what can't be seen.
var sshKey = regexp.MustCompile(`(?s)[\s"'\x00\x1a\x{200b}\x{feff}]*-----BEGIN ([A-Z0-9 ]+)-----(.*?)-----END [A-Z0-9 ]+-----(?:\\n|[\s"'\x00\x1a\x{200b}])*`)

// sshLines are the lines of such a key as its parser takes them: a password manager or a file of
// environment variables has indented them, or made one of them all. Those of an old form, which says
// more than the key, stay as they are.
func sshLines(key []byte) []byte {
	parts := sshKey.FindSubmatch(key)
	kind, text := parts[1], parts[2]
	if bytes.ContainsRune(text, ':') {
		return key
	}
	text = bytes.Join(bytes.Fields(bytes.ReplaceAll(text, []byte(`\n`), nil)), nil)
	return fmt.Appendf(nil, "\n-----BEGIN %s-----\n%s\n-----END %s-----\n", kind, text, kind)
}

// ageIdentity finds an identity in a line, whatever a password manager or a file of environment
// variables has put around it.
var ageIdentity = regexp.MustCompile(`AGE-SECRET-KEY-(PQ-)?1[0-9A-Z]+`)

// ageLines are lines as age's library takes them: the identity alone where one stands in the line,
// and no comments. An identity of a plugin is left out: another program would open with it, and
// others in the file may do.
func ageLines(text []byte) []byte {
	var out bytes.Buffer
	for line := range bytes.Lines(text) {
		line = bytes.TrimSpace(line)
		if !bytes.HasPrefix(line, []byte("#")) && !bytes.HasPrefix(line, []byte("AGE-PLUGIN-")) {
			if key := ageIdentity.Find(line); key != nil {
				line = key
			}
			out.Write(line)
		}
		out.WriteByte('\n')
	}
	return out.Bytes()
}
