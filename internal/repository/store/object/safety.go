package object

import (
	"context"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// ProbeSafety tries, on the object key, whether files in dirs can be destroyed.
func (s *Store) ProbeSafety(ctx context.Context, key string, dirs ...string) state.Safety {
	bucket, err := s.opened(ctx)
	if err != nil || s.Probe == nil {
		return state.Safety{Result: state.SafetyUnknown, Reason: "the bucket could not be probed", IsTransient: true}
	}
	return s.Probe(ctx, bucket, s.Prefix+key, lists.Map(dirs, func(dir string) string { return s.Prefix + dir }))
}
