package observe

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// checkNoHostIsOfOriginal returns an error if a copy declares a host of the cluster that it copies. No command then gets
// an observation, so none can change that host. The backups must still have the original's swarm ID.
func checkNoHostIsOfOriginal(cfg *schema.Config, hosts []state.Host, repositories []state.Repository) error {
	if !cfg.IsCopy() {
		return nil
	}
	var backups []state.Backup
	for _, r := range repositories {
		backups = append(backups, r.Backups...)
	}
	var refusals diag.Diagnostics
	for i := range hosts {
		h := &hosts[i]
		if evidence := evidenceOfOriginal(h, cfg.Node(h.Name).Address, backups); evidence != "" {
			refusals = append(refusals, diag.Diagnostic{Severity: diag.Error, Code: diag.WrongCluster, Node: h.Name,
				Summary: fmt.Sprintf("Node %q of this copy is a host of cluster %q", h.Name, cfg.HistoryName()),
				Detail:  evidence + " A copy would replace the data on it. Nothing was changed.",
				Remedy: "Put the address and the connection of an empty host into the node's block. " +
					"If this host is empty, and only made from the same image, give it another hostname."})
		}
	}
	if len(refusals) == 0 {
		return nil
	}
	return refusals
}

// evidenceOfOriginal returns a sentence on why a host belongs to the cluster that made the backups, or "". backups are
// sorted newest first.
func evidenceOfOriginal(h *state.Host, address string, backups []state.Backup) string {
	swarms := slices.DeleteFunc([]string{h.Engine.ClusterID, h.SwarmDir.ClusterID}, func(id string) bool { return id == "" })
	for _, b := range backups {
		if slices.Contains(swarms, b.SwarmID) {
			return fmt.Sprintf("The host is in swarm %s, which made backup %s.", b.SwarmID, b.ID)
		}
	}
	// A host that has lost its swarm state may still have its volumes. The address alone proves nothing, because
	// another network may use the same ones. Nor does the machine ID, which hosts from one image may share.
	newest := slices.IndexFunc(backups, func(b state.Backup) bool { return len(b.Nodes) > 0 })
	if len(swarms) > 0 || newest < 0 || h.Hostname == "" {
		return ""
	}
	b, machine := &backups[newest], state.MachineMark(h.MachineID)
	wasReadHere := func(d state.BackupData) bool { return machine != "" && d.Machine == machine }
	for _, n := range b.Nodes {
		switch {
		case n.Hostname != h.Hostname:
		case n.Address == address:
			return fmt.Sprintf("The host has the address and the hostname of node %q in backup %s.", n.Name, b.ID)
		case slices.ContainsFunc(b.Data, wasReadHere):
			return fmt.Sprintf("The host has the machine ID and the hostname of node %q in backup %s.", n.Name, b.ID)
		}
	}
	return ""
}
