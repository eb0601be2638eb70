package plan

import (
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/copyof"
	"github.com/requeen/requeen/schema"
)

// CopyRequest holds the flags that select the plan of a cluster with a copy_of block.
type CopyRequest = copyof.Request

// ResolveCopyRequest returns the flags that a request means for a copy in its observed state.
func ResolveCopyRequest(cfg *schema.Config, st *state.State, r CopyRequest) CopyRequest {
	return copyof.Resolve(cfg, st, r)
}
