package encryption

import (
	"bytes"
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/savedtext"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
)

// How the two halves of a key for signatures are written.
const (
	verifyKeyPrefix = "ed25519:"
	signKeyPrefix   = "ED25519-SECRET-KEY:"
	signKeyLimit    = 64 << 10
)

// SignKey says where the private key is with which manifests are signed: in a
// file, or given as it is. The zero SignKey is none.
type SignKey struct {
	File string
	// Text tells the key itself, nil where a file is meant; a function, so that
	// nothing that prints a SignKey prints the key.
	Text func() string
}

// None tells whether there is no key.
func (k SignKey) None() bool { return k.File == "" && k.Text == nil }

// NewSignKey makes a pair: the text of the private key, and the public one as it
// stands in verify_key.
func NewSignKey(random io.Reader) (private, public string, err error) {
	pub, key, err := ed25519.GenerateKey(random)
	if err != nil {
		return "", "", err
	}
	return signKeyPrefix + base64.StdEncoding.EncodeToString(key.Seed()), verifyKeyText(pub), nil
}

func verifyKeyText(key ed25519.PublicKey) string {
	return verifyKeyPrefix + base64.StdEncoding.EncodeToString(key)
}

// ParseVerifyKeys gives the public keys. What it was given is never repeated: it
// may be a private key in the wrong place.
func ParseVerifyKeys(list []string) ([]ed25519.PublicKey, error) {
	var keys []ed25519.PublicKey
	for i, text := range list {
		raw, is := strings.CutPrefix(strings.TrimSpace(text), verifyKeyPrefix)
		key, err := base64.StdEncoding.Strict().DecodeString(raw)
		if !is || err != nil || len(key) != ed25519.PublicKeySize {
			return nil, &repoerr.Error{Kind: repoerr.ErrSignature, What: fmt.Sprintf("verify key number %d can't be used", i+1),
				Why:    "A backup is only accepted if its manifest's signature matches one of these keys",
				Remedy: "write it as requeen backup keygen prints it: " + verifyKeyPrefix + "…"}
		}
		keys = append(keys, key)
	}
	return keys, nil
}

// load reads the private key. What it holds is in no error.
func (k SignKey) load() (ed25519.PrivateKey, error) {
	if k.None() {
		return nil, noSignKey("no signing key is available", nil)
	}
	var text string
	if k.Text != nil {
		text = k.Text()
	} else {
		data, err := readSignKey(k.File)
		if err != nil {
			return nil, noSignKey("the signing key, "+k.File+", can't be read", err)
		}
		text = data
	}
	for _, line := range strings.Split(text, "\n") {
		raw, is := strings.CutPrefix(strings.TrimSpace(line), signKeyPrefix)
		if !is {
			continue
		}
		if seed, err := base64.StdEncoding.Strict().DecodeString(raw); err == nil && len(seed) == ed25519.SeedSize {
			return ed25519.NewKeyFromSeed(seed), nil
		}
	}
	return nil, noSignKey("sign_key is not a key from requeen backup keygen", nil)
}

var errOpenToOthers = errors.New("users other than its owner may read or write it: chmod 600")

// readSignKey reads a key's file, which must be its owner's alone: who has the key
// can make backups that this configuration takes for its own.
func readSignKey(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	info, err := f.Stat()
	switch {
	case err != nil:
		return "", err
	case info.Mode().Perm()&0o077 != 0:
		return "", errOpenToOthers
	}
	data, err := io.ReadAll(io.LimitReader(f, signKeyLimit))
	return string(bytes.TrimSpace(savedtext.ToUTF8(data))), err
}

func noSignKey(what string, cause error) error {
	row, _ := diag.Lookup(diag.NoSignKey)
	return &repoerr.Error{Kind: repoerr.ErrSignature, Code: diag.NoSignKey, What: what, Cause: cause,
		Why:    "A verify_key is declared, so an unsigned backup would be rejected",
		Remedy: row.Remedy}
}

// Private returns the private key, which has to belong to one of verifyKeys. Without these nothing is signed, and it is nil.
func (k SignKey) Private(verifyKeys []string) (ed25519.PrivateKey, error) {
	if len(verifyKeys) == 0 {
		return nil, nil
	}
	verify, err := ParseVerifyKeys(verifyKeys)
	if err != nil {
		return nil, err
	}
	key, err := k.load()
	if err != nil {
		return nil, err
	}
	public := key.Public().(ed25519.PublicKey)
	if !slices.ContainsFunc(verify, func(v ed25519.PublicKey) bool { return v.Equal(public) }) {
		return nil, noSignKey("sign_key belongs to "+verifyKeyText(public)+", which is not listed in verify_key", nil)
	}
	return key, nil
}

// signedHeader stands before what is signed, so that the key's signature of
// anything else can't be shown for a manifest's.
const signedHeader = "requeen backup manifest v1\n"

// lateKeys are the keys of a manifest that are written after it was signed, by
// whoever checks the backup: he need not have the private key.
var lateKeys = []string{"signature", "opened_at", "checked"}

// signedPart is a manifest without its late keys, in one form: keys sorted at every
// depth, no white space, a new line at the end. Where a key stands twice in a
// manifest, one of the two is in it and the other nowhere.
func signedPart(data []byte) (signed []byte, late map[string]any, err error) {
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.UseNumber()
	var all map[string]any
	if err := dec.Decode(&all); err != nil {
		return nil, nil, err
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return nil, nil, errors.New("it has trailing data")
	}
	late = map[string]any{}
	for _, key := range lateKeys {
		if value, there := all[key]; there {
			late[key] = value
			delete(all, key)
		}
	}
	signed, err = oneForm(all)
	return signed, late, err
}

func oneForm(v any) ([]byte, error) {
	var out bytes.Buffer
	enc := json.NewEncoder(&out)
	enc.SetEscapeHTML(false)
	err := enc.Encode(v)
	return out.Bytes(), err
}

// Sign returns the signature of a manifest's bytes.
func Sign(manifest []byte, key ed25519.PrivateKey) (*state.Signature, error) {
	signed, _, err := signedPart(manifest)
	if err != nil {
		return nil, err
	}
	return &state.Signature{Key: verifyKeyText(key.Public().(ed25519.PublicKey)),
		Ed25519: base64.StdEncoding.EncodeToString(ed25519.Sign(key, append([]byte(signedHeader), signed...)))}, nil
}

// Verify decodes the signed bytes of a manifest. forged says why none of the keys vouches for them.
func Verify(data []byte, keys []ed25519.PublicKey) (b state.Backup, forged string, err error) {
	signed, late, err := signedPart(data)
	if err != nil {
		return b, "", err
	}
	rest, err := oneForm(late)
	if err != nil {
		return b, "", err
	}
	if err := errors.Join(json.Unmarshal(signed, &b), json.Unmarshal(rest, &b)); err != nil {
		return b, "", err
	}
	return b, checkSignature(signed, b.Signature, keys), nil
}

// SignedContent returns the part of a JSON document that its signature covers. forged says why none of the keys vouches
// for it.
func SignedContent(data []byte, keys []ed25519.PublicKey) (signed []byte, forged string, err error) {
	var envelope struct {
		Signature *state.Signature `json:"signature"`
	}
	if err := json.Unmarshal(data, &envelope); err != nil {
		return nil, "", err
	}
	if signed, _, err = signedPart(data); err != nil {
		return nil, "", err
	}
	return signed, checkSignature(signed, envelope.Signature, keys), nil
}

// checkSignature returns why a signature does not hold, or "". If it holds, its Key is set to the key that has made it.
func checkSignature(signed []byte, signature *state.Signature, keys []ed25519.PublicKey) (forged string) {
	if signature == nil {
		return "its manifest is not signed"
	}
	sum, err := base64.StdEncoding.DecodeString(signature.Ed25519)
	if err != nil || len(sum) != ed25519.SignatureSize {
		return "its manifest's signature is malformed"
	}
	message := append([]byte(signedHeader), signed...)
	for _, key := range keys {
		if ed25519.Verify(key, message, sum) {
			signature.Key = verifyKeyText(key)
			return ""
		}
	}
	return "no key in verify_key matches its manifest's signature"
}
