package restic

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io/fs"
	"slices"
	"time"

	"github.com/restic/chunker"
	"golang.org/x/crypto/poly1305" //nolint:staticcheck // restic's format uses it
	"golang.org/x/crypto/scrypt"

	"github.com/requeen/requeen/internal/repository/store"
)

// NewPassword returns a password of 256 random bits.
func NewPassword() string { return hex.EncodeToString(randomBytes(32)) }

// IsPassword reports whether text has the format of the passwords that NewPassword returns.
func IsPassword(text string) bool { return IsID(text) }

func randomBytes(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b) // rand.Read never fails
	return b
}

// Exists reports whether the repository was created completely, that is, whether its config file exists.
func (r Repository) Exists(ctx context.Context) (bool, error) {
	_, err := store.ReadAll(ctx, r.Store, r.Prefix+configFile, store.MaxMetadataObjectBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// repositoryConfig is the decrypted content of a restic repository's config file.
type repositoryConfig struct {
	Version    int         `json:"version"`
	ID         string      `json:"id"`
	Polynomial chunker.Pol `json:"chunker_polynomial"`
}

// Create initializes a new repository. Its prefix must never have been used. Create does not run restic init, which
// would spend seconds on stretching the password.
func (r Repository) Create(ctx context.Context) error {
	if err := CheckInstalled(ctx); err != nil { // fail early, because restic is needed to check each snapshot
		return err
	}
	polynomial, err := chunker.RandomPolynomial()
	if err != nil {
		return err
	}
	master := masterKey{Encrypt: randomBytes(32)}
	master.MAC.K, master.MAC.R = randomBytes(16), randomBytes(16)
	key, err := newKeyFile(master, r.Password)
	if err != nil {
		return err
	}
	// Strings and numbers always encode.
	config, _ := json.Marshal(repositoryConfig{Version: 2, ID: hex.EncodeToString(randomBytes(32)), Polynomial: polynomial})
	return r.writeKeyAndConfig(ctx, key, master.encrypt(config))
}

// writeKeyAndConfig durably stores the key file and then the config file. The config comes last, because its presence
// means that the repository exists.
func (r Repository) writeKeyAndConfig(ctx context.Context, key, config []byte) error {
	id := sha256.Sum256(key)
	if _, err := r.writeAndVerifyFile(ctx, keysDir, hex.EncodeToString(id[:]), bytes.NewReader(key)); err != nil {
		return err
	}
	if err := r.Store.SyncDirectory(ctx, r.Prefix+keysDir+"/"); err != nil {
		return err
	}
	if err := store.WriteAll(ctx, r.Store, r.Prefix+configFile, config); err != nil {
		return err
	}
	return r.Store.SyncDirectory(ctx, r.Prefix)
}

// keyFile is restic's key file: the master key, encrypted with a key that scrypt derives from the password.
type keyFile struct {
	Created time.Time `json:"created"`
	KDF     string    `json:"kdf"`
	N       int       `json:"N"`
	R       int       `json:"r"`
	P       int       `json:"p"`
	Salt    []byte    `json:"salt"`
	Data    []byte    `json:"data"` // the nonce, the ciphertext and the authentication tag, concatenated
}

// newKeyFile returns a key file with cheap scrypt parameters, for which restic has no option. With its own parameters,
// restic spends half a second on the password at every start. A paused application would have to wait for that, and
// stretching adds no security to a password of 256 random bits.
func newKeyFile(key masterKey, password string) ([]byte, error) {
	master, _ := json.Marshal(key) // byte slices always encode
	k := keyFile{Created: time.Now(), KDF: "scrypt", N: 1024, R: 8, P: 1, Salt: randomBytes(64)}
	iv := randomBytes(aes.BlockSize)
	sealed, sum, err := k.applyCipher(password, iv, master)
	if err != nil {
		return nil, err
	}
	k.Data = slices.Concat(iv, sealed, sum[:])
	return json.Marshal(k)
}

// decryptKeyFile parses a key file and decrypts it with the password. master is the master key as JSON.
func decryptKeyFile(file []byte, password string) (k keyFile, master []byte, err error) {
	const nonce, tag = aes.BlockSize, poly1305.TagSize
	if err := json.Unmarshal(file, &k); err != nil || len(k.Data) <= nonce+tag {
		return k, nil, errors.Join(errors.New("restic's key has an unknown format"), err)
	}
	master, _, err = k.applyCipher(password, k.Data[:nonce], k.Data[nonce:len(k.Data)-tag])
	if err != nil || !json.Valid(master) {
		return k, nil, errors.Join(errors.New("restic's key can't be decrypted"), err)
	}
	return k, master, nil
}

// applyCipher applies AES-256-CTR to in, with a key that is derived from the password. It returns the result and its
// Poly1305-AES tag, as restic's design document describes.
func (k keyFile) applyCipher(password string, nonce, in []byte) (out []byte, tag [poly1305.TagSize]byte, err error) {
	derived, err := scrypt.Key([]byte(password), k.Salt, k.N, k.R, k.P, 64)
	if err != nil {
		return nil, tag, err
	}
	forData, _ := aes.NewCipher(derived[:32]) // the key sizes are valid
	forTag, _ := aes.NewCipher(derived[32:48])
	out = make([]byte, len(in))
	cipher.NewCTR(forData, nonce).XORKeyStream(out, in)
	var once [32]byte
	copy(once[:16], derived[48:])
	forTag.Encrypt(once[16:], nonce)
	poly1305.Sum(&tag, out, &once)
	return out, tag, nil
}
