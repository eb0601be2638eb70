package repository

import (
	"context"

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
