package operation

import (
	"maps"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// secretsToCompare returns the secrets that a request restores or needs, and those of the backup's database servers.
func secretsToCompare(w Request, b *state.Backup, parts *state.Parts) map[string]string {
	names := map[string]string{}
	if servers := lists.Map(b.ServerNames(), func(name string) string { return "service." + name }); len(servers) > 0 {
		names = plan.SecretsToCompare(servers, nil, parts)
	}
	maps.Copy(names, plan.SecretsToCompare(w.Only, w.Exclude, parts))
	return names
}
