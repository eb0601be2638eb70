package observe

import (
	"fmt"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Unobserved returns a sentence for each declared host or repository that an observation does not cover.
func Unobserved(cfg *schema.Config, recorded *state.State) (sentences []string) {
	if recorded.Cluster != cfg.Cluster.Name {
		return []string{fmt.Sprintf("Cluster %q is new.", cfg.Cluster.Name)}
	}
	for _, n := range cfg.Nodes {
		switch seen := recorded.Host(n.Name); {
		case n.Connection.None:
		case seen == nil:
			sentences = append(sentences, fmt.Sprintf("Node %q is new.", n.Name))
		case seen.Target != shownTarget(n) || seen.Address != n.Address:
			sentences = append(sentences, fmt.Sprintf("Node %q has another address or connection.", n.Name))
		}
	}
	for _, r := range cfg.Repositories {
		if seen := recorded.Repository(r.Name); seen == nil || bare(seen.URL) != bare(r.URL) {
			sentences = append(sentences, fmt.Sprintf("Repository %q is new, or has another URL.", r.Name))
		}
	}
	return sentences
}
