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

// SealProblem is a reason why the containers of a copy may reach more than its block allows.
type SealProblem = copyof.SealProblem

// SealProblems judges the seals of a copy in an observation that has tested them.
func SealProblems(cfg *schema.Config, st *state.State) []SealProblem {
	return copyof.SealProblems(cfg.Cluster.CopyOf, st)
}

// CopiedData describes the data of a copy whose swarm answers.
type CopiedData struct {
	// BackupByApplication has the IDs of the backups that were last restored, where they are recorded.
	BackupByApplication map[string]string
	copyof.Databases
}

// DescribeCopiedData returns where the data of a copy are from, and which are masked. st must have a swarm.
func DescribeCopiedData(cfg *schema.Config, st *state.State) CopiedData {
	return CopiedData{copyof.DataOrigins(st), copyof.RunningDatabases(cfg.Cluster.CopyOf, st)}
}
