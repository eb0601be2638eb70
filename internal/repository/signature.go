package repository

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"fmt"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/jsonlimit"
	"github.com/requeen/requeen/internal/repository/encryption"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
)

// sign gives the manifest's bytes with a signature over all that is in them.
func sign(m state.Backup, key ed25519.PrivateKey) ([]byte, error) {
	m.Signature = nil
	data, err := encodeManifest(m)
	if err != nil || key == nil {
		return data, err
	}
	if m.Signature, err = encryption.Sign(data, key); err != nil {
		return nil, err
	}
	return encodeManifest(m)
}

// decodeManifest reads a manifest. Where verify keys are declared, forged says why
// its signature does not hold, and what it gives was read out of the bytes that are
// signed and no others.
func (r *Repository) decodeManifest(data []byte) (b state.Backup, forged string, err error) {
	if err := jsonlimit.Check[state.Backup](data); err != nil {
		return b, "", err
	}
	if len(r.verify) > 0 {
		b, forged, err = encryption.Verify(data, r.verify)
	}
	if isVerified := len(r.verify) > 0 && forged == "" && err == nil; !isVerified {
		var invalid error
		if b, invalid = unmarshalManifest(data); invalid != nil || err != nil {
			return b, "", cmp.Or(invalid, err)
		}
	}
	b.Problem, b.Opening, b.KeptUntil, b.RemovalRefusedAt, b.Pinned = nil, nil, time.Time{}, time.Time{}, nil // of an observation, never of a manifest
	return b, forged, nil
}

// notSigned is the problem of a backup whose signature does not hold.
func notSigned(why string) *state.Problem {
	row, _ := diag.Lookup(diag.BackupNotSigned)
	return &state.Problem{Code: diag.BackupNotSigned, Text: why, Remedy: row.Remedy}
}

// getTrusted is Get of a backup whose signature holds.
func (r *Repository) getTrusted(ctx context.Context, id string) (state.Backup, error) {
	b, err := r.GetBackup(ctx, id)
	return b, cmp.Or(err, r.trusted(b))
}

// trusted refuses a backup whose signature does not hold: nothing of it is opened,
// and nothing is recorded in it.
func (r *Repository) trusted(b state.Backup) error {
	if b.Problem == nil || b.Problem.Code != diag.BackupNotSigned {
		return nil
	}
	return &repoerr.Error{Kind: repoerr.ErrSignature, Code: diag.BackupNotSigned, URL: r.url,
		What:   fmt.Sprintf("backup %s can't be trusted: %s", b.ID, b.Problem.Text),
		Why:    "Anyone with write access to the repository could have forged it",
		Remedy: b.Problem.Remedy}
}

// CanSign tells whether a backup that is made with these options would be taken
// for one: nil where no verify key is declared, or the private key of one is at hand.
func CanSign(o Options) error {
	_, err := o.signer()
	return err
}

func (o Options) signer() (ed25519.PrivateKey, error) { return o.SignKey.Private(o.VerifyKeys) }
