//go:build lab && torture

package scenario

import (
	"regexp"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

// drillRealPrograms lets the schedule of init drill the twelve applications. All start, and only databases are proved.
func drillRealPrograms(t *testing.T) {
	h := deployRealPrograms(t, "reald")
	h.initsSchedule()
	results := h.scheduledProofs(len(realApplications))
	// The image of chat has no mongosh, so no backup counts its documents.
	checked := map[string]string{"shop": `\d tables and 700 keys`, "git": `\d+ tables`, "cron": `\d+ tables of git`}
	for _, a := range realApplications {
		if p := results[a.name]; p.Result != state.ProofPassed || !regexp.MustCompile("^"+checked[a.name]+"$").MatchString(p.Checked) {
			t.Errorf("%s: %+v, want the content %q", a.name, p, checked[a.name])
		}
	}
}
