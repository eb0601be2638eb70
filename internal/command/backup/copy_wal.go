package backup

import (
	"cmp"
	"context"
	"fmt"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
	"github.com/requeen/requeen/internal/world/effects/wal"
)

// copyWAL copies the stored WAL that follows the databases in a backup. Without -from, any repository of the block that
// stores that WAL may supply it.
func (s *Commands) copyWAL(
	ctx context.Context, opts CopyOptions, open catalog.Catalog, to, from *repository.Repository, b state.Backup,
) (list []wal.Copied, _ error) {
	for _, held := range b.Data {
		for _, db := range held.Databases {
			base, isBase := walchain.BaseIn(b.ID, held, db.Name)
			if !isBase {
				continue
			}
			sources := lists.Filter(withOtherPlaces(from, open, open.Config.WALBackup(db.Name)), func(r *repository.Repository) bool {
				return r == from || r != to && opts.FromRepositoryName == ""
			})
			copied, err := wal.Copy(ctx, db.Name, base, to, sources...)
			if err != nil {
				return list, cmp.Or[error](ctx.Err(), diag.Diagnostic{Severity: diag.Error, Code: diag.WALNotStored,
					Summary: fmt.Sprintf("Backup %s was copied, but the WAL of %s after it was not", b.ID, db.Name),
					Detail:  words.Capital(words.Sentence(workspace.DescribeErrorWithoutRemedy(err))),
					Remedy:  "Fix the cause, and run the same command again."})
			}
			if copied.IsIncomplete {
				s.ScreenOf(s.Err).Diagnostics(diag.Diagnostics{incompleteCopyWarning(copied, b)})
			}
			if copied.IsIncomplete || !copied.Until.IsZero() {
				list = append(list, copied)
			}
		}
	}
	return list, nil
}

func incompleteCopyWarning(copied wal.Copied, b state.Backup) diag.Diagnostic {
	return diag.Diagnostic{Severity: diag.Warning, Code: diag.WALGap,
		Summary: "The copy lacks the newest commits of " + copied.Database,
		Detail:  "The WAL after " + words.Second(cmp.Or(copied.Until, b.TakenAt).UTC()) + " is damaged or missing.",
		Remedy:  "Copy a later backup too. To make one: requeen apply -backup"}
}

func (s *Commands) showCopiedWAL(list []wal.Copied) {
	for _, copied := range list {
		if !copied.Until.IsZero() {
			_, _ = fmt.Fprintf(s.Out, "The copy has the WAL of %s up to %s, with %s.\n", copied.Database,
				words.Second(copied.Until.UTC()), words.Count(copied.Batches, "new batch", "new batches"))
		}
	}
}
