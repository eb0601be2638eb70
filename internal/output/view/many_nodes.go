package view

import (
	"fmt"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/plan/document"
)

// abbreviateNames returns a short list of names unchanged. For a long list, it returns the first few names and a count
// of the others.
func abbreviateNames(names []string) []string {
	if len(names) <= defaultMaxTableRows {
		return names
	}
	return append(names[:maxUngroupedSimilarSteps:maxUngroupedSimilarSteps],
		fmt.Sprintf("%d more (-verbose)", len(names)-maxUngroupedSimilarSteps))
}

// unfencedManagerAddress returns the address of the undeclared old manager that a restore's hazard warns about, or "".
func unfencedManagerAddress(p *document.Plan, h document.Hazard) string {
	if h.Code != diag.ManagerUnfenced || p.Recovery == nil || p.Recovery.Rung != document.RungRestore {
		return ""
	}
	isNamed := func(u document.Unfenced) bool { return u.Node == "" && names(h.Text, u.Address) }
	return lists.Find(p.Recovery.Unfenced, isNamed).Address
}
