package operation

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
)

// ForceUnlock removes the lock with a number from the swarm and from every repository. A place that can't be reached does
// not keep the others locked.
func (c *Commands) ForceUnlock(ctx context.Context, number uint64) error {
	ws := c.ws
	open, err := ws.OpenRepositories(ctx, ws.OnlyRepositoryName, "")
	if err != nil {
		return err
	}
	hasRemoved := false
	var failures []error
	report := func(removed *state.Lock, where string, err error) {
		if err != nil {
			failures = append(failures, err)
		} else if removed != nil {
			hasRemoved = true
			fmt.Fprintf(ws.Out, "Lock %d of %s removed from %s.\n", number, removed.Owner, where)
		}
	}
	if ws.OnlyRepositoryName == "" {
		if err := ws.Open(); err != nil {
			return err
		}
		removed, err := effects.New(ws.EffectsOptions()).Locks.ForceUnlock(ctx, number)
		report(removed, "the swarm", err)
	}
	for _, repo := range open.RepositoriesInConfigOrder() {
		removed, err := forceUnlockRepository(ctx, repo, number)
		report(removed, fmt.Sprintf("repository %q", repo.Name()), err)
	}
	switch {
	case hasRemoved:
		for _, err := range failures {
			ws.Noticef("Another location of the lock could not be checked: %v\n", err)
		}
		return nil
	case len(failures) > 0:
		return diag.Diagnostic{Severity: diag.Error,
			Summary: fmt.Sprintf("requeen found no lock %d, but could not check all of its locations", number),
			Detail:  strings.Join(lists.Map(failures, describeUnlockFailure), " "),
			Remedy:  "try again once the swarm and the repositories can be reached. To see what is wrong: requeen status"}
	}
	return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("Nobody holds lock %d", number),
		Remedy: "the lock may already be released. Try again: requeen plan"}
}

// forceUnlockRepository removes a repository's lock and returns it. It returns nil if no lock there has the number.
func forceUnlockRepository(ctx context.Context, repo *repository.Repository, number uint64) (*state.Lock, error) {
	held, err := repo.Lock().ReadLock(ctx)
	if err != nil || held == nil || held.Number != number {
		return nil, err
	}
	return held, repo.Lock().ForceUnlock(ctx, number)
}

// describeUnlockFailure returns a sentence on a place whose lock could not be read. It leaves details and remedies to status.
func describeUnlockFailure(err error) string {
	text := err.Error()
	if d, is := errors.AsType[diag.Diagnostic](err); is {
		text = d.Summary
	}
	if errors.Is(err, ports.ErrNoManager) {
		text = ports.ErrNoManager.Error()
	}
	return words.Capital(words.Sentence(text))
}
