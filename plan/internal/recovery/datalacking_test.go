package recovery_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// TestDataOfAnotherBlockIsNotForgotten: the swarm is backed up every hour and the database once a
// day, by a block of its own. All disks are lost.
func TestDataOfAnotherBlockIsNotForgotten(t *testing.T) {
	cfg, st := plantest.Literal(3, "state", "nightly"), plantest.Observed(3)
	cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowRestore}}
	cfg.Repositories[0].Identity = "/root/identity.txt"
	cfg.Backups[1].Data = []schema.Data{{Kind: schema.DataVolume, Name: "pgdata", Node: "w1", Volume: "db_pgdata"}}
	nightly := plantest.HeldData(5 * time.Hour)
	nightly.Backup, nightly.Data = "nightly", nightly.Data[:1]
	plantest.Keep(st, plantest.BackedUp(time.Hour, ""), nightly)
	plantest.Lost(st)
	for _, h := range slices.Clone(st.Hosts) {
		plantest.Wiped(st, h.Name)
	}
	p := plantest.Build(t, cfg, st)
	if p.Recovery == nil || !slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool {
		return h.Code == diag.DataNotHeld && strings.Contains(h.Text, "requeen plan -restore="+nightly.ID+" -only=volume.pgdata")
	}) {
		t.Errorf("%s: %+v; %+v", p.Summary, p.Hazards, p.Unmet)
	}
}
