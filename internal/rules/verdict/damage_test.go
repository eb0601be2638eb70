package verdict_test

import (
	"testing"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/keeping"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

func TestDamageCostsOnlyItsApplication(t *testing.T) {
	s, _, _ := shopAndBlog(t)
	s.night()
	newest := &s.backups[0]
	ofShop := lists.FindPointer(newest.Data, func(d *state.BackupData) bool { return d.Application == "shop" })
	newest.AddDamage(state.Damage{Sources: []string{ofShop.ID()}})
	if shop, blog := s.stateOf("shop"), s.stateOf("blog"); shop != verdict.AtRisk || blog != verdict.Protected {
		t.Errorf("shop is %s, and blog is %s", shop, blog)
	}
	if _, c := s.verdict(); !c.DueBackups.Needs(s.now, nil)[0].Due {
		t.Error("no backup is due")
	}
	m := cluster.Measure{Cluster: newest.Cluster, Block: newest.Backup, SwarmID: newest.SwarmID, Now: s.now}
	kept, err := keeping.Judge(m, document.KeepRules{Last: 1}, s.backups[:2])
	if err != nil || len(kept) != 2 || !kept[0].Keep || !kept[1].Keep {
		t.Errorf("the newest backup and the last whole copy have to stay: %+v, %v", kept, err)
	}
}
