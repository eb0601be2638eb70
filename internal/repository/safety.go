package repository

import (
	"context"
	"time"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

// safetyProber is a store that can test whether its credentials could permanently destroy the files in dirs. It uses a
// test object with the given key.
type safetyProber interface {
	ProbeSafety(ctx context.Context, key string, dirs ...string) state.Safety
}

// ProbeDeletionProtection tests whether this process's credentials could permanently destroy the cluster's backups. The result is
// unknown if the storage has no such test.
func (r *Repository) ProbeDeletionProtection(ctx context.Context) state.Safety {
	prober, ok := store.As[safetyProber](r.store)
	if !ok {
		return state.Safety{Result: state.SafetyUnknown}
	}
	return prober.ProbeSafety(ctx, r.cluster+"/.requeen-versions", r.cluster+"/", r.cluster+layout.ResticDirSuffix+"/")
}

// safetyProbeTimeout limits ProbeCredentials.
const safetyProbeTimeout = 30 * time.Second

// ProbeCredentials opens a repository, and returns the result of its ProbeDeletionProtection.
func ProbeCredentials(ctx context.Context, opts Options) state.Safety {
	ctx, cancel := context.WithTimeout(ctx, safetyProbeTimeout)
	defer cancel()
	r, err := Open(ctx, opts)
	if err != nil {
		return state.Safety{Result: state.SafetyUnknown, Reason: "the repository could not be opened", IsTransient: true}
	}
	defer func() { _ = r.Close() }() // there are no pending writes
	return r.ProbeDeletionProtection(ctx)
}
