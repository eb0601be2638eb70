// Package encryption holds the keys of a repository: age's recipients and identities, and those
// that sign manifests. No private key is ever in one of its errors.
package encryption

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"filippo.io/age"
	"filippo.io/age/agessh"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository/recipients"
	"github.com/requeen/requeen/internal/repository/repoerr"
)

// Recipients are the public keys that backups are encrypted to.
type Recipients struct {
	Texts []string // as a manifest names them: without an ssh key's comment, which often is a person's name
	keys  []age.Recipient
}

// ParseRecipients reads a list of recipients, and names everything that is wrong with it at once.
func ParseRecipients(list []string) (*Recipients, error) {
	var (
		parsed []age.Recipient
		texts  []string
		faults []string
		seen   = map[string]int{}
	)
	if len(list) == 0 {
		faults = append(faults, "the list is empty")
	}
	for i, raw := range list {
		r, text, err := parseRecipient(strings.TrimSpace(raw))
		if err == nil && seen[text] > 0 {
			err = fmt.Errorf("it is the same as number %d", seen[text])
		}
		if err != nil {
			faults = append(faults, fmt.Sprintf("number %d: %v", i+1, err))
			continue
		}
		seen[text] = i + 1
		parsed, texts = append(parsed, r), append(texts, text)
	}
	hybrid := 0
	for _, r := range parsed {
		if _, is := r.(*age.HybridRecipient); is {
			hybrid++
		}
	}
	if hybrid > 0 && hybrid < len(parsed) {
		faults = append(faults, "post-quantum keys (age1pq1…) are mixed with other keys, "+
			"which would defeat their protection")
	}
	if len(faults) > 0 {
		return nil, &repoerr.Error{
			Kind: repoerr.ErrRecipients, What: "recipients can't be used: " + strings.Join(faults, "; "),
			Why: "Backups are encrypted to them and to nobody else",
			Remedy: "use the public key from your identity file (age1…), " +
				"or the line of an ssh-ed25519 or ssh-rsa public key. To make a new key: requeen keygen -out FILE",
		}
	}
	return &Recipients{Texts: texts, keys: parsed}, nil
}

// parseRecipient never repeats what it was given: it may be a private key that
// was pasted in the wrong place.
func parseRecipient(s string) (age.Recipient, string, error) {
	switch {
	case s == "":
		return nil, "", errors.New("it is empty")
	case strings.HasPrefix(s, "AGE-SECRET-KEY-"), strings.Contains(s, "PRIVATE KEY"):
		return nil, "", errors.New("it is a private key, which must never be in a configuration; take its public key, and make a new pair if the file was shared")
	case strings.Contains(recipients.KeyWithoutComment(s), "…"): // as the manual writes it
		return nil, "", errors.New("it is abbreviated with dots; write the whole key")
	case strings.HasPrefix(s, "age1pq1"):
		r, err := age.ParseHybridRecipient(s)
		if err != nil {
			return nil, "", errors.New("it begins with age1pq1 but is not a post-quantum public key, " +
				"so it is mistyped or cut off")
		}
		return r, r.String(), nil
	case strings.HasPrefix(s, "age1"):
		r, err := age.ParseX25519Recipient(s)
		if err != nil {
			return nil, "", errors.New("it begins with age1 but is not a native age public key " +
				"(plugin keys are not supported)")
		}
		return r, r.String(), nil
	case strings.HasPrefix(s, "ssh-ed25519"), strings.HasPrefix(s, "ssh-rsa"):
		r, err := agessh.ParseRecipient(s)
		if err != nil {
			return nil, "", fmt.Errorf("it begins with %s but can't be used: %v", strings.Fields(s)[0], err)
		}
		return r, recipients.KeyWithoutComment(s), nil
	}
	return nil, "", errors.New("it is neither age1…, ssh-ed25519 … nor ssh-rsa …")
}

// Encrypt returns a writer that encrypts to dst. Close writes the end.
func (r *Recipients) Encrypt(dst io.Writer) (io.WriteCloser, error) {
	return age.Encrypt(dst, appendEphemeralRecipient(r.keys)...)
}

// EncryptSmall encrypts a few bytes, such as a key, to the recipients; what it
// gives opens with age -d and with DecryptSmall.
func EncryptSmall(recipients []string, data []byte) ([]byte, error) {
	to, err := ParseRecipients(recipients)
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	w, err := to.Encrypt(&out)
	if err == nil {
		_, err = w.Write(data)
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		return nil, &repoerr.Error{Kind: repoerr.ErrRecipients, Code: diag.RepositoryUnusable, What: "can't encrypt to the recipients", Cause: err}
	}
	return out.Bytes(), nil
}
