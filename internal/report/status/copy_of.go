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
	return in.Config.IsCopy() && !slices.ContainsFunc(in.State.Hosts, isUnobservedHost) && in.pendingCopyRequest().Create
}

func isUnobservedHost(h state.Host) bool { return h.Looked != state.Present }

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
	problems := plan.SealProblems(j.in.Config, j.in.State)
	for _, problem := range problems {
		severity := NeedsHand
		if problem.IsUnknown {
			severity = CannotTell
		}
		j.find(severity, diag.CopyNotSealed, problem.Node, problem.Text, problem.Remedy)
	}
	if j.in.State.Swarm != nil {
		j.r.Copy = describeCopy(j.in)
		j.r.Copy.IsSealInForce = len(problems) == 0 && !slices.ContainsFunc(j.in.State.Hosts, isUnobservedHost)
	}
}

// CopyStatus describes a cluster with a copy_of block.
type CopyStatus struct {
	// Data lists the applications whose last restore is recorded, by name.
	Data []CopiedApplication `json:"data"`
	// Masked names the running database servers whose data went through their current scripts, with a proof.
	Masked []string `json:"masked"`
	// Unproven names those whose data went through their current scripts, but whose masking is not proven.
	Unproven []string `json:"unproven"`
	// Unmasked names all other running database servers.
	Unmasked []string `json:"unmasked"`
	// AllowOutgoing has the declared destinations. A finding reports a host whose seal differs.
	AllowOutgoing []string `json:"allow_outgoing"`
	// AllowBypass has the workloads that may bypass the seal.
	AllowBypass []string `json:"allow_bypass"`
	// IsSealInForce reports that every host is known to enforce those two lists.
	IsSealInForce bool `json:"is_seal_in_force"`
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
	c := &CopyStatus{Data: []CopiedApplication{}, Masked: nonNil(data.Masked), Unproven: nonNil(data.Unproven),
		Unmasked: nonNil(data.Unmasked), AllowOutgoing: nonNil(declared.AllowOutgoing), AllowBypass: nonNil(declared.AllowBypass)}
	for _, name := range slices.Sorted(maps.Keys(data.BackupByApplication)) {
		id := data.BackupByApplication[name]
		if at, err := time.Parse(state.IDTime, strings.Split(id, "-")[0]); err == nil {
			c.Data = append(c.Data, CopiedApplication{Name: name, Backup: id, TakenAt: at})
		}
	}
	return c
}
