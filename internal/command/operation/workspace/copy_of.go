package workspace

import (
	"fmt"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/schema"
)

// NotOnCopyError returns the error for a command or a flag that needs the cluster's own backups, which a copy lacks.
func NotOnCopyError(cfg *schema.Config, request string) error {
	return diag.Diagnostic{Severity: diag.Error, Summary: "A copy does not support " + request,
		Detail: fmt.Sprintf("Cluster %q has no backups of its own, and only reads those of cluster %q. Nothing was done.",
			cfg.Cluster.Name, cfg.HistoryName()),
		Remedy: fmt.Sprintf("If you mean cluster %q, run it in the directory of that configuration.", cfg.HistoryName())}
}
