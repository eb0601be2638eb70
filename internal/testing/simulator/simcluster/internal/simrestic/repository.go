// Package simrestic stands in for the restic executable. It speaks restic's REST protocol to requeen's real server, and
// writes restic's format, because requeen composes, scans and salvages snapshots itself. Each file is one blob.
package simrestic

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"

	"golang.org/x/crypto/poly1305" //nolint:staticcheck // restic's format uses it
	"golang.org/x/crypto/scrypt"

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/restic"
)

// These are the messages by which requeen recognises damage.
var (
	errCiphertext = errors.New("ciphertext verification failed")
	errNoBlob     = errors.New("a blob was not found in index")
)

// key encrypts with AES-CTR, and authenticates with Poly1305-AES.
type key struct {
	MAC struct {
		K []byte `json:"k"`
		R []byte `json:"r"`
	} `json:"mac"`
	Encrypt []byte `json:"encrypt"`
}

func (k key) apply(nonce, in []byte) (out []byte, once [32]byte) {
	forData, _ := aes.NewCipher(k.Encrypt) // requeen makes keys of the right size
	forTag, _ := aes.NewCipher(k.MAC.K)
	out = make([]byte, len(in))
	cipher.NewCTR(forData, nonce).XORKeyStream(out, in)
	copy(once[:16], k.MAC.R)
	forTag.Encrypt(once[16:], nonce)
	return out, once
}

func (k key) seal(plain []byte) []byte {
	nonce := []byte(rand.Text()[:aes.BlockSize])
	sealed, once := k.apply(nonce, plain)
	var tag [poly1305.TagSize]byte
	poly1305.Sum(&tag, sealed, &once)
	return slices.Concat(nonce, sealed, tag[:])
}

func (k key) open(sealed []byte) ([]byte, error) {
	end := len(sealed) - poly1305.TagSize
	if end < aes.BlockSize {
		return nil, errCiphertext
	}
	plain, once := k.apply(sealed[:aes.BlockSize], sealed[aes.BlockSize:end])
	if !poly1305.Verify((*[poly1305.TagSize]byte)(sealed[end:]), sealed[aes.BlockSize:end], &once) {
		return nil, errCiphertext
	}
	return plain, nil
}

type index struct {
	Packs []pack `json:"packs"`
}

type pack struct {
	ID    string `json:"id"`
	Blobs []blob `json:"blobs"`
}

type blob struct {
	ID           string `json:"id"`
	Type         string `json:"type"`
	Offset       int    `json:"offset"`
	Length       int    `json:"length"`
	Uncompressed int    `json:"uncompressed_length"`

	pack string
}

// Repository is a repository that one run of restic has opened.
type Repository struct {
	ctx     context.Context
	handler http.Handler
	key     key
	packs   []pack
	blobs   map[string]blob

	// lastPack is the pack that was read last.
	lastPackID string
	lastPack   []byte

	// unsaved are the blobs of the next pack, with their contents. unindexed are the packs for the next index.
	unsaved        []blob
	unsavedContent []byte
	unindexed      []pack
}

// Open reads the key and the index.
func Open(ctx context.Context, served restic.Served) (*Repository, error) {
	r := &Repository{ctx: ctx, handler: served.Handler, blobs: map[string]blob{}}
	if err := r.loadKey(served.Password); err != nil {
		return nil, err
	}
	names, err := r.list("index")
	for _, name := range names {
		listed, err := readJSON[index](r, "index/"+name)
		if err != nil {
			return nil, err
		}
		for _, p := range listed.Packs {
			r.packs = append(r.packs, p)
			for _, b := range p.Blobs {
				b.pack = p.ID
				r.blobs[b.ID] = b
			}
		}
	}
	return r, err
}

func (r *Repository) loadKey(password string) error {
	names, err := r.list("keys")
	if err != nil || len(names) == 0 {
		return errors.Join(errors.New("no key found"), err)
	}
	var file struct {
		N, R, P    int
		Salt, Data []byte
	}
	text, err := r.request(http.MethodGet, "keys/"+names[0], nil)
	if err := errors.Join(err, json.Unmarshal(text, &file)); err != nil {
		return err
	}
	derived, err := scrypt.Key([]byte(password), file.Salt, file.N, file.R, file.P, 64)
	if err != nil {
		return err
	}
	user := key{Encrypt: derived[:32]}
	user.MAC.K, user.MAC.R = derived[32:48], derived[48:]
	if text, err = user.open(file.Data); err != nil {
		return err
	}
	return json.Unmarshal(text, &r.key)
}

func (r *Repository) request(method, name string, body []byte) (_ []byte, err error) {
	defer func() {
		if cause := recover(); cause == http.ErrAbortHandler { //nolint:errorlint // the server panics with this value
			err = errors.New("the server has closed the connection")
		} else if cause != nil {
			panic(cause)
		}
	}()
	response := httptest.NewRecorder()
	r.handler.ServeHTTP(response, httptest.NewRequestWithContext(r.ctx, method, "/"+name, bytes.NewReader(body)))
	if response.Code >= http.StatusMultipleChoices {
		return nil, fmt.Errorf("%s %s has the status %d", method, name, response.Code)
	}
	return response.Body.Bytes(), nil
}

func (r *Repository) list(dir string) (names []string, _ error) {
	text, err := r.request(http.MethodGet, dir+"/", nil)
	if err != nil {
		return nil, err
	}
	var files []struct{ Name string }
	err = json.Unmarshal(text, &files)
	for _, f := range files {
		names = append(names, f.Name)
	}
	return names, err
}

func idOf(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }

// add stores a file under its ID.
func (r *Repository) add(dir string, content []byte) (id string, err error) {
	id = idOf(content)
	_, err = r.request(http.MethodPost, dir+"/"+id, content)
	return id, err
}

func readJSON[T index | snapshot](r *Repository, name string) (value T, _ error) {
	const compressed = 2
	text, err := r.request(http.MethodGet, name, nil)
	if err == nil {
		text, err = r.key.open(text)
	}
	if err == nil && text[0] == compressed {
		text, err = archive.DecompressAll(text[1:])
	}
	if err == nil {
		err = json.Unmarshal(text, &value)
	}
	return value, err
}

func addJSON[T index | snapshot](r *Repository, dir string, value T) error {
	text, err := json.Marshal(value)
	if err == nil {
		_, err = r.add(dir, r.key.seal(text))
	}
	return err
}
