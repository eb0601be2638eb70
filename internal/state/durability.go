package state

import (
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// Durability classifies whether the loss of a volume or directory matters, and why. The DurabilityRules of package
// cluster decide it.
type Durability string

const (
	// Durable is the default: losing the data raises an alarm.
	Durable Durability = ""
	// DeclaredDurable marks data that match the durable patterns of the cluster block.
	DeclaredDurable Durability = "durable"
	// DeclaredDisposable marks data that the user has declared as safe to lose.
	DeclaredDisposable Durability = "disposable"
	// LogOrCache marks data that look like logs or caches. They may shrink, and are durable in every other respect.
	LogOrCache Durability = "log-or-cache"
	// DurableStore marks data that look like a log or a cache, but belong to a database or another data store.
	DurableStore Durability = "store"
)

// IsDisposable reports whether losing the data is harmless. Only the user can declare that.
func (d Durability) IsDisposable() bool { return d == DeclaredDisposable }

// DeclareDisposableAdvice returns a sentence, without a full stop, that shows the configuration line which declares the given
// sources as disposable. It returns "" if none of the IDs names a volume or a directory.
func DeclareDisposableAdvice(ids ...string) string {
	var patterns []string
	for _, id := range ids {
		if kind, _, _ := strings.Cut(id, "."); kind == DataVolume || kind == DataDirectory {
			onAnyNode, _, _ := strings.Cut(id, "@")
			patterns = lists.AppendIfAbsent(patterns, strconv.Quote(onAnyNode))
		}
	}
	if len(patterns) == 0 {
		return ""
	}
	return "If losing these files does no harm, add to the cluster block: disposable = [" +
		strings.Join(patterns, ", ") + "]"
}
