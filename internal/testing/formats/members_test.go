package formats

import (
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

func TestTheVersionOfADatabaseIsRead(t *testing.T) {
	db := decode[state.Database](t, readFile(t, testdata, "members", "database.json"))
	expectEqual(t, "the version", db.MajorVersion, 17)
}

func TestTheReloadOfASavedPlanIsRead(t *testing.T) {
	p := decode[document.Plan](t, readFile(t, testdata, "members", "plan.json"))
	expectEqual(t, "the reload", p.Stores[0].ReloadsReplicas, true)
}
