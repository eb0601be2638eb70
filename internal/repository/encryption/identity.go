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

// maxIdentityFileBytes is the size in bytes of the largest identity file that is read.
const maxIdentityFileBytes = 1 << 20

// Identities holds the private keys from an identity file, which decrypt backups.
type Identities struct {
	filePath string
	keys     []age.Identity
}

// LoadIdentities reads an identity file, which may contain age identities, one per line, and OpenSSH private keys. Its
// errors never include the file's content.
func LoadIdentities(path string) (*Identities, error) {
	if path == "" {
		return nil, &repoerr.Error{
			Kind: repoerr.ErrNoIdentity, What: "no identity is set",
			Why:    "The backup is encrypted and opens only with an identity that belongs to one of its recipients",
			Remedy: "set identity in the repository block to the path of the identity file",
		}
	}
	if key := currentEphemeralKey.Load(); key != nil && path == EphemeralIdentityPseudoPath {
		return &Identities{filePath: path, keys: []age.Identity{key.classic, key.hybrid}}, nil
	}
	data, err := readIdentityFile(path)
	if err != nil {
		return nil, &repoerr.Error{
			Kind: repoerr.ErrNoIdentity, What: fmt.Sprintf("identity file %s can't be read", path), Cause: err,
			Why:    "The backup is encrypted and opens only with an identity that belongs to one of its recipients",
			Remedy: "set identity in the repository block to the path of the identity file, readable by you",
		}
	}
	text := bytes.TrimSpace(savedtext.ToUTF8(data))
	isEncrypted := bytes.HasPrefix(text, []byte("age-encryption.org/")) ||
		bytes.HasPrefix(text, []byte("-----BEGIN AGE ENCRYPTED FILE-----"))
	if isEncrypted {
		return nil, newPassphraseError(path,
			"decrypt it into memory-backed storage first, age -d -o /dev/shm/identity FILE, and name that file")
	}
	keys, err := parseIdentities(path, text)
	return &Identities{filePath: path, keys: keys}, err
}

// Decrypt returns a reader of the plaintext of r. Pass its errors to ExplainDecryptError to get a message for the user.
func (ids *Identities) Decrypt(r io.Reader) (io.Reader, error) { return age.Decrypt(r, ids.keys...) }

func readIdentityFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		var pathErr *fs.PathError
		if errors.As(err, &pathErr) {
			err = pathErr.Err
		}
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, maxIdentityFileBytes+1))
	if err == nil && len(data) > maxIdentityFileBytes {
		err = repoerr.ErrTooLong
	}
	return data, err
}

// parseSSHIdentity parses an OpenSSH private key as an age identity. path is only used in errors.
func parseSSHIdentity(path string, pem []byte) ([]age.Identity, error) {
	id, err := agessh.ParseIdentity(pem)
	var locked *ssh.PassphraseMissingError
	if errors.As(err, &locked) {
		return nil, newPassphraseError(path, "copy it into memory-backed storage, "+
			"remove the passphrase from the copy with ssh-keygen -p -N '' -f /dev/shm/identity, and name that file")
	}
	if err != nil {
		return nil, newUnusableIdentityError(path, err)
	}
	signer, err := ssh.ParsePrivateKey(pem)
	if err != nil {
		return nil, newUnusableIdentityError(path, err)
	}
	return []age.Identity{sshIdentityWithPublicKey{id, authorizedKeyLine(signer.PublicKey())}}, nil
}

func newPassphraseError(path, remedy string) error {
	return &repoerr.Error{
		Kind: repoerr.ErrEncryptedIdentity, What: fmt.Sprintf("identity file %s has a passphrase", path),
		Why:    "requeen never prompts for one, so that what was planned also runs without a terminal",
		Remedy: remedy,
	}
}

func newUnusableIdentityError(path string, cause error) error {
	return &repoerr.Error{
		Kind: repoerr.ErrNoIdentity, What: fmt.Sprintf("identity file %s holds no usable identity", path), Cause: cause,
		Why: "Encrypted backups can't be decrypted without one",
		Remedy: "use the file that requeen keygen or age-keygen wrote, or an OpenSSH private key of type ed25519 or rsa, " +
			"saved as UTF-8",
	}
}

// DecryptSmall decrypts the output of EncryptSmall in memory, with the keys in identityFile.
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
		return nil, ids.ExplainDecryptError(err, nil)
	}
	return data, nil
}

// ExplainDecryptError converts a decryption error into an error for the user, which distinguishes a wrong identity from
// damaged data. recipients are the public keys to which the backup was encrypted, or nil if the data is not a backup.
func (ids *Identities) ExplainDecryptError(err error, recipients []string) error {
	var none *age.NoIdentityMatchError
	if errors.As(err, &none) {
		why := "The file decrypts backups that are encrypted to " + strings.Join(ids.publicKeys(), ", ")
		if len(recipients) > 0 {
			why += ". The backup is encrypted to " + strings.Join(recipients, ", ")
		}
		return &repoerr.Error{
			Kind: repoerr.ErrWrongIdentity, What: fmt.Sprintf("identity file %s belongs to none of the recipients", ids.filePath),
			Why: why,
			Remedy: "find the identity file of one of the recipients. If nobody has one, name your own recipient, " +
				"and while the swarm is up make another backup: requeen apply -backup",
		}
	}
	return &repoerr.Error{
		Kind: repoerr.ErrDigest, Code: diag.BackupDamaged, What: "the encrypted data can't be decrypted", Cause: err,
		Why: "It was altered or truncated after it was written", Remedy: "use another copy",
	}
}

// PublicKeys returns the public keys (age recipients) of the private keys in an identity file.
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
		case sshIdentityWithPublicKey:
			keys = append(keys, own.public)
		}
	}
	return keys
}

// sshIdentityWithPublicKey is an SSH identity together with its public key in authorized_keys format, which the age
// library does not expose.
type sshIdentityWithPublicKey struct {
	age.Identity
	public string
}

func authorizedKeyLine(key ssh.PublicKey) string {
	return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key)))
}

// EnsureIdentityFile returns the public key of the age identity in the file at path. If the file does not exist, it creates one
// with a new identity, readable only by its owner.
func EnsureIdentityFile(path string) (recipient string, err error) {
	made, recipient, err := GenerateKeyPair()
	if err != nil {
		return "", err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return firstAgeRecipientInFile(path)
	}
	if err != nil {
		return "", newUnusableIdentityError(path, err)
	}
	_, err = fmt.Fprintf(file, "# public key: %s\n%s\n", recipient, made)
	if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
		_ = os.Remove(path)
		return "", newUnusableIdentityError(path, err)
	}
	return recipient, nil
}

// firstAgeRecipientInFile returns the public key of the first native age identity in a file, and an error if there is
// none.
func firstAgeRecipientInFile(path string) (string, error) {
	keys, err := PublicKeys(path)
	if i := slices.IndexFunc(keys, func(key string) bool { return strings.HasPrefix(key, "age1") }); i >= 0 {
		return keys[i], nil
	}
	return "", cmp.Or(err, newUnusableIdentityError(path, errors.New("there is no AGE-SECRET-KEY-1 in it")))
}

// GenerateKeyPair generates an age key pair. identity decrypts backups, and recipient is the public key to which they are
// encrypted.
func GenerateKeyPair() (identity, recipient string, err error) {
	key, err := age.GenerateX25519Identity()
	if err != nil {
		return "", "", err
	}
	return key.String(), key.Recipient().String(), nil
}

// parseIdentities parses all age identities and SSH private keys in text, in any order. A file may hold several,
// because users keep an old key next to a new one in order to open older backups.
func parseIdentities(path string, text []byte) ([]age.Identity, error) {
	text = sshPrivateKeyPattern.ReplaceAllFunc(text, normalizeSSHKeyPEM)
	var ids []age.Identity
	var ageText []byte // the text outside of PEM blocks, which holds the native age identities
	for {
		at := bytes.Index(text, []byte("-----BEGIN"))
		if at < 0 {
			ageText = append(ageText, text...)
			break
		}
		ageText = append(ageText, text[:at]...)
		key, err := parseSSHIdentity(path, text[at:])
		if err != nil {
			return nil, err
		}
		ids = append(ids, key...)
		_, text = pem.Decode(text[at:])
	}
	hasPluginKey := bytes.Contains(ageText, []byte("AGE-PLUGIN-"))
	ageText = extractAgeIdentityLines(ageText)
	switch none := len(bytes.TrimSpace(ageText)) == 0; {
	case none && len(ids) > 0:
		return ids, nil
	case none && hasPluginKey:
		return nil, newUnusableIdentityError(path, errors.New("it holds only the key of a plugin, such as a YubiKey's, "+
			"and requeen runs no plugins. The age command can open the backup by hand"))
	case none:
		return nil, newUnusableIdentityError(path, errors.New("there is no private key in it"))
	}
	more, err := age.ParseIdentities(bytes.NewReader(ageText))
	if err != nil {
		return nil, newUnusableIdentityError(path, err)
	}
	return append(ids, more...), nil
}

// sshPrivateKeyPattern matches a PEM-encoded SSH private key, including any quotes, whitespace and invisible characters
// around it.
var sshPrivateKeyPattern = regexp.MustCompile(`(?s)[\s"'\x00\x1a\x{200b}\x{feff}]*` +
	`-----BEGIN ([A-Z0-9 ]+)-----(.*?)-----END [A-Z0-9 ]+-----(?:\\n|[\s"'\x00\x1a\x{200b}])*`)

// normalizeSSHKeyPEM reformats a match of sshPrivateKeyPattern as valid PEM, because a password manager or an env file
// may have indented or joined its lines. A key in the legacy format with PEM headers is returned unchanged.
func normalizeSSHKeyPEM(key []byte) []byte {
	parts := sshPrivateKeyPattern.FindSubmatch(key)
	kind, text := parts[1], parts[2]
	if bytes.ContainsRune(text, ':') {
		return key
	}
	text = bytes.Join(bytes.Fields(bytes.ReplaceAll(text, []byte(`\n`), nil)), nil)
	return fmt.Appendf(nil, "\n-----BEGIN %s-----\n%s\n-----END %s-----\n", kind, text, kind)
}

// ageIdentityPattern matches an age private key within a line, regardless of what a password manager or an env file has
// put around it.
var ageIdentityPattern = regexp.MustCompile(`AGE-SECRET-KEY-(PQ-)?1[0-9A-Z]+`)

// extractAgeIdentityLines reduces each line of text to the bare age identity in it, as the age library requires. It
// blanks comments and plugin identities: those need an external program, and another key in the file may suffice.
func extractAgeIdentityLines(text []byte) []byte {
	var out bytes.Buffer
	for line := range bytes.Lines(text) {
		line = bytes.TrimSpace(line)
		if !bytes.HasPrefix(line, []byte("#")) && !bytes.HasPrefix(line, []byte("AGE-PLUGIN-")) {
			if key := ageIdentityPattern.Find(line); key != nil {
				line = key
			}
			out.Write(line)
		}
		out.WriteByte('\n')
	}
	return out.Bytes()
}
