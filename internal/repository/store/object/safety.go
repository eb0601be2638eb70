package object

import (
	"context"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// ProbeSafety tests whether the store's credentials, or the bucket's lifecycle rules, could irreversibly destroy the
// objects in dirs. It experiments only on a test object at key.
func (s *Store) ProbeSafety(ctx context.Context, key string, dirs ...string) state.Safety {
	bucket, err := s.ensureBucketOpen(ctx)
	if err != nil || s.ProbeDeletionProtection == nil {
		return state.Safety{Result: state.SafetyUnknown, Reason: "the bucket could not be probed", IsTransient: true}
	}
	return s.ProbeDeletionProtection(ctx, bucket, s.KeyPrefix+key,
		lists.Map(dirs, func(dir string) string { return s.KeyPrefix + dir }))
}
