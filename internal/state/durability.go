package state

import (
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// Durability says whether the loss of a volume or directory matters, and why. DurabilityRules.Of decides it.
type Durability string

// The values of Durability.
const (
	Durable            Durability = ""
	DeclaredDurable    Durability = "durable"
	DeclaredDisposable Durability = "disposable"
	// LogOrCache is disposable without a declaration.
	LogOrCache Durability = "log-or-cache"
	// DurableStore looks like a log or a cache, but belongs to a database or another store.
	DurableStore Durability = "store"
)

// IsDisposable reports whether applications can do without the data.
func (d Durability) IsDisposable() bool { return d == DeclaredDisposable || d == LogOrCache }

// DisposableAdvice returns the sentence, without a full stop, that ends with the configuration line which marks
// sources as disposable. It returns "" if none of the IDs is that of a volume or a directory.
func DisposableAdvice(ids ...string) string {
	var patterns []string
	for _, id := range ids {
		if kind, _, _ := strings.Cut(id, "."); kind == DataVolume || kind == DataDirectory {
			onAnyNode, _, _ := strings.Cut(id, "@")
			patterns = lists.AppendNew(patterns, strconv.Quote(onAnyNode))
		}
	}
	if len(patterns) == 0 {
		return ""
	}
	return "If losing these files does no harm, add to the cluster block: disposable = [" + strings.Join(patterns, ", ") + "]"
}
