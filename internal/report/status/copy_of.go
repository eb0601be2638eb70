package status

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// isCopyWithoutSwarm reports whether the cluster is a copy whose hosts are all known to be empty.
func (in Input) isCopyWithoutSwarm() bool {
	isUnobserved := func(h state.Host) bool { return h.Looked != state.Present }
	return in.Config.IsCopy() && !slices.ContainsFunc(in.State.Hosts, isUnobserved) && in.pendingCopyRequest().Create
}

// pendingCopyRequest returns what a plain apply would do to a copy.
func (in Input) pendingCopyRequest() plan.CopyRequest {
	return plan.ResolveCopyRequest(in.Config, in.State, plan.CopyRequest{})
}

// checkCopy adds a finding if a copy is not restored as it is declared. Its data needs no protection, and the backups
// are judged by the status of the original.
func (j *judge) checkCopy() {
	j.r.CopyOf = j.in.Config.HistoryName()
	const remedy = "To see the steps: requeen plan. To run them: requeen apply"
	switch {
	case j.in.isCopyWithoutSwarm():
		j.find(NeedsHand, diag.NotHealthy, "", "The copy does not exist yet. Its hosts are in no swarm.", remedy)
	case j.in.State.Swarm != nil && j.in.pendingCopyRequest().Restore != "":
		j.find(NeedsHand, "", "", fmt.Sprintf("The copy differs from its copy_of block. An application of %s is missing, "+
			"or was restored with other scripts or replacements.", j.r.CopyOf), remedy)
	}
	if j.in.isCopyWithoutSwarm() {
		return
	}
	for _, problem := range plan.SealProblems(j.in.Config, j.in.State) {
		severity := NeedsHand
		if problem.IsUnknown {
			severity = CannotTell
		}
		j.find(severity, diag.CopyNotSealed, problem.Node, problem.Text, problem.Remedy)
	}
	if j.in.State.Swarm != nil {
		j.r.Copy = describeCopy(j.in)
	}
}

// CopyStatus describes a cluster with a copy_of block.
type CopyStatus struct {
	// Data lists the applications whose last restore is recorded, by name.
	Data []CopiedApplication `json:"data"`
	// Masked names the running database servers whose data went through their current scripts.
	Masked []string `json:"masked"`
	// Unmasked names all other running database servers.
	Unmasked []string `json:"unmasked"`
	// AllowOutgoing has the declared destinations. A finding reports a host whose seal differs.
	AllowOutgoing []string `json:"allow_outgoing"`
	// AllowBypass has the workloads that may bypass the seal.
	AllowBypass []string `json:"allow_bypass"`
}

// CopiedApplication tells where the data of a copy's application are from.
type CopiedApplication struct {
	Name    string    `json:"name"`
	Backup  string    `json:"backup"`   // the ID of the original's backup
	TakenAt time.Time `json:"taken_at"` // when that backup was made; replayed WAL may be newer
}

func describeCopy(in Input) *CopyStatus {
	data, declared := plan.DescribeCopiedData(in.Config, in.State), in.Config.Cluster.CopyOf
	nonNil := func(list []string) []string { return append([]string{}, list...) }
	c := &CopyStatus{Data: []CopiedApplication{}, Masked: nonNil(data.Masked), Unmasked: nonNil(data.Unmasked),
		AllowOutgoing: nonNil(declared.AllowOutgoing), AllowBypass: nonNil(declared.AllowBypass)}
	for _, name := range slices.Sorted(maps.Keys(data.BackupByApplication)) {
		id := data.BackupByApplication[name]
		if at, err := time.Parse(state.IDTime, strings.Split(id, "-")[0]); err == nil {
			c.Data = append(c.Data, CopiedApplication{Name: name, Backup: id, TakenAt: at})
		}
	}
	return c
}
