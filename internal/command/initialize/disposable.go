package initialize

import (
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// DeclareCachesDisposable writes the observed data that look like logs or caches into the cluster block, and adds a
// diagnostic that asks the user to check them.
func (a *Adopted) DeclareCachesDisposable(st *state.State) {
	ids := lists.Filter(cluster.Join(a.Config, st).Sources.LogAndCacheIDs(), func(id string) bool {
		return !strings.ContainsAny(id, `*?[\`) // as a pattern, it could match other data
	})
	if len(ids) == 0 {
		return
	}
	a.Config.Cluster.Disposable = ids
	block := "cluster " + a.Config.Cluster.Name
	a.Comments[block] = strings.TrimPrefix(a.Comments[block]+"\n"+
		"disposable lists what looks like a log or a cache. It is backed up, but a drain or a\n"+
		"recovery may leave it behind without asking. Remove the entries whose files matter.", "\n")
	a.Diagnostics = append(a.Diagnostics, diag.Diagnostic{
		Severity: diag.Warning, Summary: "Logs and caches are declared disposable",
		Detail: "A drain or a recovery may leave these behind without asking: " + words.List(ids) + ".",
		Remedy: "If their files matter, remove them from disposable in the cluster block.",
	})
}
