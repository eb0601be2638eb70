package contents

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
)

// isData tells whether an object is an archive of an application's data.
func isData(b state.Backup, object string) bool {
	return slices.ContainsFunc(b.Data, func(d state.BackupData) bool { return d.Object == object && object != "" })
}

// checkData opens an object of an application's data. Of one in restic it opens only the password: to read
// all data each night would undo what incremental saves, and VerifySnapshots checks them.
func checkData(ctx context.Context, repo *repository.Repository, b state.Backup, o state.StoredObject) error {
	if !o.InRestic() {
		return listData(ctx, repo, b, o.Name)
	}
	stream, err := repo.OpenOwn(ctx, b.ID, o.Name)
	if err != nil {
		return err
	}
	_, err = archive.ListTar(stream)
	return errors.Join(err, stream.Close())
}

// listData opens an archive of data and lists it to its end, of any size: nothing of it
// is kept.
func listData(ctx context.Context, repo *repository.Repository, b state.Backup, object string) (err error) {
	stream, err := repo.OpenObject(ctx, b.ID, object)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stream.Close()) }()
	entries, err := archive.ListTar(stream)
	if err != nil {
		return fmt.Errorf("%s of backup %s: %w", object, b.ID, err)
	}
	for _, d := range b.Data {
		if d.Object == object && !d.HasEntries(entries) {
			return diag.Diagnostic{Severity: diag.Error, Summary: "The archive is not the one that the manifest describes",
				Detail: fmt.Sprintf("The manifest says %d entries of %s; %s of backup %s holds %d.", d.Files, d.ID(), object, b.ID, entries),
				Remedy: "somebody changed the repository: don't restore from this backup"}
		}
	}
	return nil
}
