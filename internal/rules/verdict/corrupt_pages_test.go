package verdict_test

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
)

var corruptOrders = &state.PageCheck{CorruptFiles: []state.CorruptFile{{Path: "base/5/16384", Relation: "table shop.orders"}}}

func TestCorruptPagesKeepTheLastGoodCopyUntilTheyAreRepaired(t *testing.T) {
	s, shop, _ := shopAndBlog(t)
	good := s.backups[0].ID
	s.cfg.Backups[0].Keep.Weekly, s.cfg.Backups[0].Keep.Monthly = 0, 0
	shop.data().pages = corruptOrders
	s.expect(s.night(), "shop is at risk: the newest backup has corrupt pages in PostgreSQL of shop_main (table shop.orders)\n")
	for range 45 {
		s.night()
	}
	r, _ := s.verdict()
	if len(r.Flaws) != 1 || !strings.HasSuffix(r.Flaws[0].Remedy(), "-restore="+good+" -only="+shop.source()) || !s.has(good) {
		t.Errorf("the good copy is kept: %t; %+v", s.has(good), r.Flaws)
	}
	shop.data().pages = &state.PageCheck{}
	if news := s.night(); len(news.EndedProblems) != 1 || s.stateOf("shop") != verdict.Protected {
		t.Errorf("after the repair, shop is %s: %+v", s.stateOf("shop"), news)
	}
	if s.night(); s.has(good) {
		t.Error("the old copy is still kept")
	}
}

func TestAStoppedServerDoesNotEndTheAlarmOfItsCorruptPages(t *testing.T) {
	s, shop, _ := shopAndBlog(t)
	good := s.backups[0].ID
	s.cfg.Backups[0].Keep.Weekly, s.cfg.Backups[0].Keep.Monthly = 0, 0
	shop.data().pages = corruptOrders
	s.night()
	shop.isDown = true
	for range 45 {
		s.night()
	}
	if r, _ := s.verdict(); len(r.Flaws) != 1 || !strings.Contains(r.Flaws[0].Text(), "an earlier backup found corrupt") || !s.has(good) {
		t.Errorf("the good copy is kept: %t; %+v", s.has(good), r.Flaws)
	}
	shop.isDown, shop.data().pages = false, &state.PageCheck{}
	if s.night(); s.stateOf("shop") != verdict.Protected {
		t.Errorf("after the repair, shop is %s", s.stateOf("shop"))
	}
}

func TestAQuickBackupWithoutCorruptPagesEndsTheAlarm(t *testing.T) {
	s, shop, _ := shopAndBlog(t)
	shop.data().pages = corruptOrders
	s.night()
	for _, c := range []struct {
		pages *state.PageCheck
		want  verdict.State
	}{{corruptOrders, verdict.AtRisk}, {&state.PageCheck{}, verdict.Protected}} {
		shop.data().pages = c.pages
		if s.afterAnHour(s.cfg.Backups[0].Name, "application.shop"); s.stateOf("shop") != c.want {
			t.Errorf("shop is %s, want %s", s.stateOf("shop"), c.want)
		}
	}
}

func TestACorruptOrphanedFileRaisesNoAlarm(t *testing.T) {
	s, shop, _ := shopAndBlog(t)
	shop.data().pages = &state.PageCheck{CorruptFiles: []state.CorruptFile{{Path: "base/5/16384", IsOrphaned: true}}}
	if news := s.night(); news.IsDue || s.stateOf("shop") != verdict.Protected {
		t.Errorf("shop is %s: %+v", s.stateOf("shop"), news)
	}
}
