package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
)

// lockCluster takes the cluster's lock for a command that runs no plan; nil where no
// manager answers for the swarm, which keeps it.
func (s *session) lockCluster(ctx context.Context, world apply.Locker, st *state.State, run string) (apply.ClusterLock, error) {
	if st.Swarm == nil {
		return nil, nil
	}
	return world.LockCluster(ctx, apply.LockRequest{Cluster: s.cfg.Cluster.Name, SwarmID: st.Swarm.ID, Run: run, Owner: owner(),
		Above: highestToken(st), Through: apply.Through(st)})
}

// highestToken is the highest run token that any host has seen.
func highestToken(st *state.State) uint64 {
	token := uint64(0)
	for _, h := range st.Hosts {
		token = max(token, h.RunToken)
	}
	return token
}

// locker takes the cluster's lock and those of repositories.
type locker interface {
	apply.Locker
	Lock(ctx context.Context, repository, run string, above uint64) (apply.Lock, error)
}

// lockAll takes the cluster's lock, where the swarm answers, and those of repositories, for
// a command that runs no plan. goesOn says whether it does without one that can't be had.
// token is what hosts are told; release gives everything back.
func (s *session) lockAll(ctx context.Context, world locker, st *state.State, run string, repositories []string, goesOn func(repository string, err error) bool) (token uint64, release func(), err error) {
	var locks []apply.Lock
	release = func() {
		for _, l := range locks {
			_ = l.Release(context.WithoutCancel(ctx)) // it becomes stale by itself
		}
	}
	token = highestToken(st)
	cluster, err := s.lockCluster(ctx, world, st, run)
	if err != nil {
		return 0, release, err
	}
	if cluster != nil {
		locks, token = append(locks, cluster), cluster.Number()
	}
	for _, name := range repositories {
		lock, err := world.Lock(ctx, name, run, token)
		var held *apply.HeldError
		switch {
		case err == nil:
			locks, token = append(locks, lock), max(token, lock.Number())
		case cluster != nil && errors.Is(err, apply.ErrNoRepositoryLock): // the cluster's keeps every other run away
		case errors.As(err, &held) || !goesOn(name, err):
			return 0, release, err
		}
	}
	if cluster != nil {
		err = cluster.Raise(ctx, token)
	}
	return token, release, err
}

// keptOut says that another run has the lock which a command needs, why nothing was done then, and
// how to wait for that run. Every other error stays as it is.
func keptOut(err error, why, wait string) error {
	var held *apply.HeldError
	if !errors.As(err, &held) {
		return err
	}
	summary := "Another run is active on this cluster"
	if held.Repository != "" {
		summary = "Another run holds the lock of repository " + held.Repository
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.LockHeld, Summary: summary, Detail: held.Error() + ". " + why + ".",
		Remedy: fmt.Sprintf("%s. If its machine is gone for good: requeen force-unlock %d", wait, held.Lock.Number)}
}
