// Package contents opens backups: it checks them, reads their swarm and their lists, and compares them with a live swarm.
package contents

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/keyring"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/privatedir"
	"github.com/requeen/requeen/internal/world/raftdir"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// Reader reads the backups of the declared repositories.
type Reader struct {
	Reach  *reach.Reach
	Keys   *keyring.Ring
	Opened *Opened
}

// Opened has the objects and containers of the backups that were opened, by the backup's ID and in memory only.
// Several readers may share it.
type Opened struct {
	objects    parallel.SyncMap[string, *swarmobjects.Objects]
	containers parallel.SyncMap[string, map[string]engine.Definition]
}

// specsTimeout bounds the listings of a large swarm.
const specsTimeout = time.Minute

// Contents opens the swarm's archive of a backup on a private copy, and tells what the
// swarm was asked for at its time. Of the
// other archives it reads and proves nothing. Of the secrets that reveal names it gives
// the values, by their names, and of no other.
func Contents(ctx context.Context, repo *repository.Repository, b state.Backup, unlockKey []byte, reveal []string) (list []state.Spec, secrets map[string][]byte, err error) {
	err = readSwarm(ctx, repo, b, unlockKey, func(dir string, key []byte) (err error) {
		if list, err = raftdir.Specs(ctx, dir, key); err == nil && len(reveal) > 0 {
			secrets, err = raftdir.Secrets(ctx, dir, key, reveal)
		}
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	return list, secrets, nil
}

// readSwarm calls read with a private copy of a backup's swarm directory and its key, and compares the copy with the manifest.
func readSwarm(ctx context.Context, repo *repository.Repository, b state.Backup, unlockKey []byte, read func(dir string, key []byte) error) error {
	unlockKey, err := keyring.KeyOf(ctx, repo, b, unlockKey)
	if err == nil {
		err = keyring.KeyOfItsTime(b, unlockKey)
	}
	if err != nil {
		return err
	}
	report, err := openSwarm(ctx, repo, b, unlockKey, func(dir string) error {
		if len(unlockKey) == 0 {
			unlockKey = nil
		}
		return read(dir, unlockKey)
	})
	if err != nil {
		return err
	}
	return sameAsManifest(report, b)
}

// LiveSpecs asks the managers one after the other what a swarm is asked for now, and
// tells who answered. Nothing is changed.
func (reader *Reader) LiveSpecs(ctx context.Context, swarmID string) (list []state.Spec, node string, err error) {
	return specsOf(ctx, reader.Reach.Managers(""), swarmID, func(name string) (swarm string, list []state.Spec, err error) {
		return reach.QueryEngineWithSwarmID(ctx, reader.Reach, name, specsTimeout, (*engine.Client).Specs)
	})
}

// specsOf takes those of the first manager that answers for the swarm that is meant. Another swarm's, as of
// a manager on which somebody typed docker swarm init, are told only where none does.
func specsOf(ctx context.Context, names []string, meant string, ask func(name string) (swarm string, list []state.Spec, err error)) (list []state.Spec, node string, err error) {
	var refusals []error
	for _, name := range names {
		swarm, specs, err := ask(name)
		switch {
		case err == nil && (meant == "" || swarm == meant):
			return specs, name, nil
		case err == nil && node == "":
			list, node = specs, name
		case ctx.Err() != nil:
			return nil, "", ctx.Err()
		case err != nil:
			refusals = append(refusals, err)
		}
	}
	if node != "" {
		return list, node, nil
	}
	text := "no declared manager can be reached"
	if err := errors.Join(refusals...); err != nil {
		text = strings.ReplaceAll(err.Error(), "\n", "; ")
	}
	return nil, "", diag.Diagnostic{Severity: diag.Error, Code: diag.NotHealthy,
		Summary: "The current state of the swarm can't be read",
		Detail:  fmt.Sprintf("No manager answered with a leader: %s.", text),
		Remedy:  "requeen status shows the swarm's health; two backups can be compared without the swarm"}
}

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
	if err := cmp.Or(repo.VerifyWanted(ctx, b.ID, isSwarms), repo.ErrIfOnlyOlderBackupOpens(ctx, b)); err != nil {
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
	case reach.MatchesAnyError(err, Untried):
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
	if told, is := errors.AsType[*repoerr.Error](err); is {
		return told.What
	}
	return err.Error()
}
