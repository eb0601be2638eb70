package observe

import (
	"os"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/recipients"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// locateIdentities sets IdentityOnlyOn for each repository whose identity is only known to be on nodes. A second recipient
// stands for a second identity.
func locateIdentities(cfg *schema.Config, s *state.State) {
	for _, declared := range cfg.Repositories {
		if seen := s.Repository(declared.Name); seen != nil && len(declared.Recipients) == 1 {
			seen.IdentityOnlyOn = onlyNodesWithIdentity(declared, s)
		}
	}
}

// onlyNodesWithIdentity returns the nodes that have a repository's identity, or nil if another machine has decrypted a
// backup with it, in any repository.
func onlyNodesWithIdentity(declared schema.Repository, s *state.State) (nodes []string) {
	if _, err := os.Stat(declared.Identity); err == nil && s.ObservedOn != "" {
		nodes = append(nodes, s.ObservedOn)
	}
	wanted := state.RecipientsMark(lists.Map(declared.Recipients, recipients.KeyWithoutComment))
	for _, r := range s.Repositories {
		for _, holder := range r.KeyHolders {
			if holder.Recipients != wanted || holder.Machine == state.UnidentifiedMachine {
				continue
			}
			if node := nodeWithMachineMark(s, holder.Machine); node != "" {
				nodes = append(nodes, node)
			} else if !holder.WasNode {
				return nil
			}
		}
	}
	return lists.SortedUnique(nodes)
}

// nodeWithMachineMark returns the name of the node on a machine, or "". In a container, requeen's own machine ID is not
// that of its node.
func nodeWithMachineMark(s *state.State, mark string) string {
	if own, _ := MachineIdentity(); s.ObservedOn != "" && state.MachineMark(own) == mark {
		return s.ObservedOn
	}
	if h := lists.FindPointer(s.Hosts, func(h *state.Host) bool { return state.MachineMark(h.MachineID) == mark }); h != nil {
		return h.Name
	}
	return ""
}
