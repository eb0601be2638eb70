package operation

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// trafficNote says how much of a recovery's data pass through this machine, and how to avoid that. It is empty if
// none do, or if this machine is a node. direct has the repositories from which hosts fetch incremental data.
func trafficNote(cfg *schema.Config, st *state.State, p *plan.Plan, direct map[string]bool) string {
	var total, linked int64
	byNode, largest := map[string]int64{}, ""
	for _, step := range p.Steps {
		if step.DataRestore == nil || direct[step.Repository] && isIncrementalTree(st.Repository(step.Repository), step.DataRestore) {
			continue
		}
		total += step.DataRestore.Bytes
		if repo := st.Repository(step.Repository); isIncrementalTree(repo, step.DataRestore) && strings.HasPrefix(repo.URL, "s3://") {
			linked += step.DataRestore.Bytes
		}
		if byNode[step.Node] += step.DataRestore.Bytes; byNode[step.Node] > byNode[largest] {
			largest = step.Node
		}
	}
	n := cfg.Node(largest)
	if n == nil || nodeHere(cfg, st) != "" {
		return ""
	}
	less := ""
	if linked > 0 {
		less = ", or " + words.Size(total-linked) + " if the hosts reach the bucket"
	}
	return fmt.Sprintf("up to %s pass through this machine, in and out again%s. On a slow line, run requeen on the new host instead: there, type requeen backup get with -host %s=local,%s and then requeen apply.",
		words.Size(total), less, n.Name, n.Address)
}

// isIncrementalTree reports whether a restore is of a volume or directory that restic holds. repo may be nil.
func isIncrementalTree(repo *state.Repository, r *plan.DataRestore) bool {
	isTree := r.Kind == state.DataVolume || r.Kind == state.DataDirectory
	return isTree && repo != nil && slices.ContainsFunc(repo.Backups, func(b state.Backup) bool {
		return b.ID == r.Backup && slices.ContainsFunc(b.Stored, state.StoredObject.InRestic)
	})
}
