// Package locking takes the locks for commands that run no plan, and waits for the locks that other runs hold.
package locking

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/user"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
)

// ProcessOwnerName returns how this process is named in the locks that it holds.
func ProcessOwnerName() string {
	name := "unknown"
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	machine, _ := os.Hostname()
	return fmt.Sprintf("%s@%s pid %d", name, machine, os.Getpid())
}

// HighestRunTokenOnHosts returns the highest run token that any host has seen.
func HighestRunTokenOnHosts(st *state.State) uint64 {
	token := uint64(0)
	for _, h := range st.Hosts {
		token = max(token, h.RunToken)
	}
	return token
}

// LockClusterIfManagerAnswers takes the cluster's lock for the named run. It returns nil if no manager answers, because the swarm
// stores the lock.
func LockClusterIfManagerAnswers(
	ctx context.Context, ws *workspace.Workspace, locker ports.Locker, st *state.State, run string,
) (ports.ClusterLock, error) {
	if st.Swarm == nil {
		return nil, nil
	}
	return locker.LockCluster(ctx, ports.LockRequest{Cluster: ws.Config().Cluster.Name, SwarmID: st.Swarm.ID, Run: run,
		Owner: ProcessOwnerName(), Above: HighestRunTokenOnHosts(st), Through: ports.AvailableManagers(st)})
}

// Locker takes the cluster's lock and the locks of repositories.
type Locker interface {
	ports.Locker
	Lock(ctx context.Context, repository, run string, above uint64) (ports.Lock, error)
}

// Request names the locks that LockClusterAndRepositories takes besides the cluster's.
type Request struct {
	// RunDescription is how the locks describe their holder's work to other runs.
	RunDescription string
	Repositories   []string
	// MaySkipFailedRepository reports whether the command continues without the lock of a repository that has failed.
	// If it is nil, the command does not. A lock that another run holds is never skipped.
	MaySkipFailedRepository func(repository string, err error) bool
}

// LockClusterAndRepositories takes the cluster's lock, if the swarm answers, and the locks of some repositories. It
// returns the run token for the hosts. The caller must call release even after an error.
func LockClusterAndRepositories(
	ctx context.Context, ws *workspace.Workspace, locker Locker, st *state.State, request Request,
) (token uint64, release func(), err error) {
	var locks []ports.Lock
	release = func() {
		for _, l := range locks {
			_ = l.Release(context.WithoutCancel(ctx)) // it becomes stale by itself
		}
	}
	token = HighestRunTokenOnHosts(st)
	clusterLock, err := LockClusterIfManagerAnswers(ctx, ws, locker, st, request.RunDescription)
	if err != nil {
		return 0, release, err
	}
	if clusterLock != nil {
		locks, token = append(locks, clusterLock), clusterLock.Number()
	}
	for _, name := range request.Repositories {
		if !ws.Config().Capabilities().StoresBackups {
			break
		}
		held, err := locker.Lock(ctx, name, request.RunDescription, token)
		switch {
		case err == nil:
			locks, token = append(locks, held), max(token, held.Number())
		case clusterLock != nil && errors.Is(err, ports.ErrNoRepositoryLock): // the cluster's lock excludes other runs
		case errors.As(err, new(*ports.HeldError)), request.MaySkipFailedRepository == nil,
			!request.MaySkipFailedRepository(name, err):
			return 0, release, err
		}
	}
	if clusterLock != nil {
		err = clusterLock.Raise(ctx, token)
	}
	return token, release, err
}

// ExplainLockHeldError turns an *ports.HeldError into a diagnostic with the consequence for this command, and advice on how to
// wait. It returns any other error unchanged.
func ExplainLockHeldError(err error, consequence, howToWait string) error {
	held, isHeld := errors.AsType[*ports.HeldError](err)
	if !isHeld {
		return err
	}
	summary := "Another run is active on this cluster"
	if held.Repository != "" {
		summary = fmt.Sprintf("Another run holds the lock of repository %q", held.Repository)
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.LockHeld, Summary: summary,
		Detail: held.Error() + ". " + consequence + ".",
		Remedy: fmt.Sprintf("%s. If its machine is gone for good: requeen force-unlock %d", howToWait, held.Lock.Number)}
}

// ContextCancelledOnLockLoss returns a context that is cancelled when a lock is lost.
func ContextCancelledOnLockLoss(ctx context.Context, held ports.Lock) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		select {
		case <-held.Lost():
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// RequestHeartbeatFromQuietHolder asks the holder of a quiet lock for a sign of life, so that a later plan can tell
// whether it is dead. A recent heartbeat is enough, or a waiting command would cause two writes with each of its plans.
// st may be nil.
func RequestHeartbeatFromQuietHolder(ctx context.Context, ws *workspace.Workspace, st *state.State) {
	if st == nil || st.Swarm == nil || st.Swarm.Lock == nil {
		return
	}
	if held := st.Swarm.Lock; held.IsQuiet && st.ObservedAt.Sub(held.AliveAt) >= state.LockStale/2 {
		// If this fails, a dead holder is only noticed later.
		_ = effects.New(ws.EffectsOptions()).Locks.RequestHeartbeat(ctx, st.Swarm.ID, ports.AvailableManagers(st))
	}
}
