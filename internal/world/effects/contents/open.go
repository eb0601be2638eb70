package contents

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"syscall"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/keyring"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/privatedir"
	"github.com/requeen/requeen/internal/world/raftdir"
)

// OpenContents fetches a backup and opens it on a private copy, as the restore of it will,
// and says what came of that. It changes nothing: that the backup was opened is
// not recorded in it either. unlockKey is nil where none is known. The applications' data
// beside the swarm are not read: that can take hours, and the swarm may be down meanwhile.
// It also returns what the backup holds, as Contents does.
func OpenContents(ctx context.Context, repo *repository.Repository, b state.Backup, unlockKey []byte) (*state.Opening, []state.Spec) {
	if _, err := privatedir.Sweep(); err != nil {
		return notOpened(err), nil
	}
	unlockKey, err := keyring.KeyOf(ctx, repo, b, unlockKey)
	if err == nil {
		err = keyring.KeyOfItsTime(b, unlockKey)
	}
	if err != nil {
		return notOpened(err), nil
	}
	isSwarms := func(object string) bool { return isNeededBySwarm(b, object) }
	if err := cmp.Or(repo.VerifyWanted(ctx, b.ID, isSwarms), repo.VerifyRoots(ctx, b)); err != nil {
		return notOpened(err), nil
	}
	var store state.Store
	var specs []state.Spec
	swarms := slices.DeleteFunc(slices.Clone(b.Stored), func(o state.StoredObject) bool { return !isSwarms(o.Name) })
	report, err := openObjects(ctx, repo, b, swarms, unlockKey, func(dir string) (err error) {
		if store, err = raftdir.Content(ctx, dir, unlockKey); err == nil {
			specs, err = raftdir.Specs(ctx, dir, unlockKey)
		}
		return err
	})
	if err == nil {
		err = sameAsManifest(report, b)
	}
	if err != nil {
		return notOpened(err), nil
	}
	return &state.Opening{Store: &store}, specs
}

// isNeededBySwarm reports whether a recovery needs an object for all applications. It never reads the configuration.
func isNeededBySwarm(b state.Backup, object string) bool {
	return !isData(b, object) && !strings.HasPrefix(object, "config.tar")
}

// Untried are the reasons for which a backup could not be tried at all: they say
// nothing of it, and neither does an error that nobody has put into words. What was
// stored and does not open is damaged.
var Untried = []error{context.Canceled, context.DeadlineExceeded, repoerr.ErrURL, repoerr.ErrUnavailable, repoerr.ErrNoIdentity,
	repoerr.ErrEncryptedIdentity, repoerr.ErrNoPrivate, repoerr.ErrNoRoom, repoerr.ErrNoSpace,
	syscall.ENOSPC, syscall.EDQUOT, raftdir.ErrUnreadable}

func notOpened(err error) *state.Opening {
	o := &state.Opening{Problem: &state.Problem{Text: err.Error()}}
	var told diag.Diagnostic
	var ofCopy *raftdir.Error
	inWords := errors.As(err, &told)
	switch {
	case errors.Is(err, repoerr.ErrWrongIdentity):
		o.Problem.Code = diag.BackupUnfit
	case errors.Is(err, raftdir.ErrWrongUnlockKey), errors.Is(err, raftdir.ErrLocked):
		o.Problem.Code = diag.NoUnlockKey
	case reach.IsAny(err, Untried):
	default:
		o.Damaged = inWords || errors.As(err, &ofCopy)
	}
	if inWords {
		o.Problem.Text, o.Problem.Remedy = told.Summary+": "+told.Detail, told.Remedy
	}
	return o
}

// Damage says in a clause what is wrong with a stored object.
func Damage(err error) string {
	var told *repoerr.Error
	if errors.As(err, &told) {
		return told.What
	}
	return err.Error()
}
