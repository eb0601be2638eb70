package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
	"github.com/requeen/requeen/internal/world/effects/wal"
)

// verifiedWAL is the stored WAL of one database that follows a backup, and has been read back.
type verifiedWAL struct {
	Database string    `json:"database"`
	Until    time.Time `json:"until"`
	// IsDecrypted is false if only the digests of the stored files were compared.
	IsDecrypted bool `json:"is_decrypted"`
}

func (v verifiedWAL) String() string {
	return fmt.Sprintf("the WAL of %s is complete and unchanged up to %s", v.Database, words.Second(v.Until.UTC()))
}

// verifyWAL reads back the WAL that a repository holds after the databases in a backup. With decrypts it also opens it.
func (s *Commands) verifyWAL(
	ctx context.Context, repo *repository.Repository, b state.Backup, decrypts bool,
) (list []verifiedWAL, _ error) {
	for _, held := range b.Data {
		for _, db := range held.Databases {
			base, isBase := walchain.BaseIn(b.ID, held, db.Name)
			if !isBase || s.Config().WALBackup(db.Name) == nil {
				continue
			}
			if err := wal.RecheckDamage(ctx, repo, db.Name); err != nil {
				return list, err
			}
			replay, err := wal.FindReplay(ctx, db.Name, base, time.Time{}, repo)
			if errors.Is(err, wal.ErrNoRoute) { // The backup is newer than the WAL, or its WAL has expired.
				continue
			}
			if err == nil {
				err = verifyReplay(ctx, replay, decrypts)
			}
			if err != nil {
				return list, diag.Diagnostic{Severity: diag.Error, Code: diag.WALGap,
					Summary: fmt.Sprintf("Backup %s is intact, but the WAL of %s after it is not", b.ID, db.Name),
					Detail:  words.Capital(words.Sentence(err.Error())),
					Remedy: "No time after that WAL can be restored from this backup, unless another repository has it intact. " +
						"To make a new backup: requeen apply -backup"}
			}
			list = append(list, verifiedWAL{Database: db.Name, Until: replay.Until(), IsDecrypted: decrypts})
		}
	}
	return list, nil
}

func verifyReplay(ctx context.Context, replay *wal.Replay, decrypts bool) error {
	if replay.IsCutByDamage || replay.Stream().Until().After(replay.Until()) {
		return fmt.Errorf("the WAL after %s is damaged or missing", words.Second(replay.Until().UTC()))
	}
	if decrypts {
		return replay.WriteArchive(ctx, io.Discard)
	}
	return replay.VerifyDigests(ctx)
}
