package repository

import (
	"context"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

// safetyProber is a store that tries, on the object key, whether files in dirs can be destroyed.
type safetyProber interface {
	ProbeSafety(ctx context.Context, key string, dirs ...string) state.Safety
}

// ProbeSafety finds out whether this process's credentials can destroy the cluster's backups.
func (r *Repository) ProbeSafety(ctx context.Context) state.Safety {
	prober, ok := store.As[safetyProber](r.store)
	if !ok || r.opts.AsOf != "" { // a view of the past writes nothing
		return state.Safety{Result: state.SafetyUnknown}
	}
	return prober.ProbeSafety(ctx, r.cluster+"/.requeen-versions", r.cluster+"/", r.cluster+layout.ResticSuffix+"/")
}
