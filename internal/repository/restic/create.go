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
func NewPassword() string { return hex.EncodeToString(random(32)) }

// IsPassword reports whether NewPassword could have returned a text.
func IsPassword(text string) bool { return IsID(text) }

func random(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b) // which never fails
	return b
}

// Exists reports whether the repository was made to its end.
func (r Repository) Exists(ctx context.Context) (bool, error) {
	_, err := store.ReadAll(ctx, r.Store, r.Prefix+configFile, store.RecordLimit)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// configuration is the content of configFile.
type configuration struct {
	Version    int         `json:"version"`
	ID         string      `json:"id"`
	Polynomial chunker.Pol `json:"chunker_polynomial"`
}

// Create makes the repository under a prefix that was never used. restic init would spend seconds on stretching the password.
func (r Repository) Create(ctx context.Context) error {
	if _, err := Program(); err != nil { // it checks each snapshot
		return err
	}
	polynomial, err := chunker.RandomPolynomial()
	if err != nil {
		return err
	}
	master := masterKey{Encrypt: random(32)}
	master.MAC.K, master.MAC.R = random(16), random(16)
	key, err := newKeyFile(master, r.Password)
	if err != nil {
		return err
	}
	config, _ := json.Marshal(configuration{Version: 2, ID: hex.EncodeToString(random(32)), Polynomial: polynomial}) // of texts and numbers
	return r.begin(ctx, key, master.seal(config))
}

// begin stores the key and then the configuration, with which the repository exists.
func (r Repository) begin(ctx context.Context, key, config []byte) error {
	id := sha256.Sum256(key)
	if _, err := r.put(ctx, keysDir, hex.EncodeToString(id[:]), bytes.NewReader(key)); err != nil {
		return err
	}
	if err := r.Store.Settle(ctx, r.Prefix+keysDir+"/"); err != nil {
		return err
	}
	if err := store.WriteAll(ctx, r.Store, r.Prefix+configFile, config); err != nil {
		return err
	}
	return r.Store.Settle(ctx, r.Prefix)
}

// keyFile is a repository's master key, sealed with a key that scrypt derives from the password.
type keyFile struct {
	Created time.Time `json:"created"`
	KDF     string    `json:"kdf"`
	N       int       `json:"N"`
	R       int       `json:"r"`
	P       int       `json:"p"`
	Salt    []byte    `json:"salt"`
	Data    []byte    `json:"data"` // nonce, ciphertext, tag
}

// newKeyFile returns a key file that opens at once. restic stretches a password for half a second at each start,
// which a paused application would wait for, and which adds nothing to 256 random bits. It has no option for that.
func newKeyFile(key masterKey, password string) ([]byte, error) {
	master, _ := json.Marshal(key) // of bytes
	k := keyFile{Created: time.Now(), KDF: "scrypt", N: 1024, R: 8, P: 1, Salt: random(64)}
	iv := random(aes.BlockSize)
	sealed, sum, err := k.crypt(password, iv, master)
	if err != nil {
		return nil, err
	}
	k.Data = slices.Concat(iv, sealed, sum[:])
	return json.Marshal(k)
}

// openKey returns a key file, and the master key in it as JSON.
func openKey(file []byte, password string) (k keyFile, master []byte, err error) {
	const nonce, tag = aes.BlockSize, poly1305.TagSize
	if err := json.Unmarshal(file, &k); err != nil || len(k.Data) <= nonce+tag {
		return k, nil, errors.Join(errors.New("restic's key has an unknown form"), err)
	}
	if master, _, err = k.crypt(password, k.Data[:nonce], k.Data[nonce:len(k.Data)-tag]); err != nil || !json.Valid(master) {
		return k, nil, errors.Join(errors.New("restic's key does not open"), err)
	}
	return k, master, nil
}

// crypt applies AES-256-CTR, and returns the result with its Poly1305-AES tag, as restic's design document describes.
func (k keyFile) crypt(password string, nonce, in []byte) (out []byte, tag [poly1305.TagSize]byte, err error) {
	derived, err := scrypt.Key([]byte(password), k.Salt, k.N, k.R, k.P, 64)
	if err != nil {
		return nil, tag, err
	}
	forData, _ := aes.NewCipher(derived[:32]) // the sizes are right
	forTag, _ := aes.NewCipher(derived[32:48])
	out = make([]byte, len(in))
	cipher.NewCTR(forData, nonce).XORKeyStream(out, in)
	var once [32]byte
	copy(once[:16], derived[48:])
	forTag.Encrypt(once[16:], nonce)
	poly1305.Sum(&tag, out, &once)
	return out, tag, nil
}
