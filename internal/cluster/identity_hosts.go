package cluster

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// NodesWithOnlyIdentity returns the nodes that have the named repository's identity. It returns nil if another machine
// has it too, if a copy is declared, and if it is not known where the identity is.
func NodesWithOnlyIdentity(cfg *schema.Config, st *state.State, repository string) []string {
	declared, seen := cfg.Repository(repository), st.Repository(repository)
	isKnown := declared != nil && seen != nil
	isKeptElsewhere := isKnown && declared.IdentityHasCopy
	belongsToOriginal := !cfg.Capabilities().StoresBackups
	if !isKnown || isKeptElsewhere || belongsToOriginal {
		return nil
	}
	return seen.IdentityOnlyOn
}

// IsIdentityLostWith reports whether no known machine has the named repository's identity once some nodes are lost.
func IsIdentityLostWith(cfg *schema.Config, st *state.State, repository string, lost ...string) bool {
	holders := NodesWithOnlyIdentity(cfg, st, repository)
	return len(holders) > 0 && !slices.ContainsFunc(holders, func(node string) bool { return !slices.Contains(lost, node) })
}

// CopyIdentityRemedy returns the remedy for a repository whose identity is only on nodes.
func CopyIdentityRemedy(repository string) string {
	return fmt.Sprintf("Copy the identity file to a safe place outside the swarm, and add to repository %q: "+
		"identity_has_copy = true. Or use the copy on another machine: requeen backup verify latest", repository)
}
