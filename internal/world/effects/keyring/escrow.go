package keyring

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/raftdir"
)

// escrowName is the key's file in its archive.
const escrowName = "unlock-key/unlock-key"

func StoreKey(ctx context.Context, writer *repository.Writer, manifest *state.Backup, key []byte) error {
	return reach.PutFiles(ctx, writer, manifest, state.EscrowObject, archive.File{Name: escrowName, Data: append(bytes.TrimSpace(key), '\n'), Mode: 0o600})
}

// KeyOf gives the unlock key of the backup's time: the configured one where it is
// that, else the one that lies beside the backup. Where neither is, it gives what is
// configured, of which keyOfItsTime says what is wrong.
func KeyOf(ctx context.Context, repo *repository.Repository, b state.Backup, configured []byte) ([]byte, error) {
	if !b.Autolocked || !b.KeyEscrowed() || KeyOfItsTime(b, configured) == nil {
		return configured, nil
	}
	key, err := escrowedKey(ctx, repo, b)
	if err != nil {
		return nil, fmt.Errorf("the unlock key beside backup %s: %w", b.ID, err)
	}
	return key, nil
}

func escrowedKey(ctx context.Context, repo *repository.Repository, b state.Backup) (_ []byte, err error) {
	stream, err := repo.OpenObject(ctx, b.ID, state.EscrowObject)
	if err != nil {
		return nil, err
	}
	files, err := archive.ReadTar(stream)
	if err = errors.Join(err, stream.Close()); err != nil {
		return nil, err
	}
	for _, f := range files {
		if key := bytes.TrimSpace(f.Data); f.Name == escrowName && raftdir.Fingerprint(key) == b.KeySHA256 {
			return key, nil
		}
	}
	return nil, errors.New("it is not the one that the manifest names")
}

// Escrowed is the key that lay beside the backup which a recovery restores.
func (ring *Ring) Escrowed(backup string) []byte { return ring.besides.Get(backup) }

// RememberKey gives the unlock key of a backup that is restored, and keeps one that
// lay beside it for the steps to come, in memory only.
func (ring *Ring) RememberKey(ctx context.Context, repo *repository.Repository, b state.Backup) error {
	configured, _ := ring.Reach.ConfiguredKey()
	key, err := KeyOf(ctx, repo, b, []byte(configured))
	if err != nil || string(key) == configured {
		return errors.Join(err, ring.keyOfBackup(b))
	}
	ring.besides.Set(b.ID, key)
	return nil
}
