package verdict_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

func (s *server) addHourly(include ...string) {
	block := s.cfg.Backups[0]
	block.Name, block.MaxAge, block.Keep = "hourly", 2*time.Hour, &schema.Keep{Last: 2}
	block.Applications = &schema.Applications{Include: include, Images: schema.ImagesNone, Timeout: time.Hour}
	s.cfg.Backups = append(s.cfg.Backups, block)
}

// afterAnHour makes a backup of some applications, which has to hold the shop's volume and nothing else.
func (s *server) afterAnHour(block string, quick ...string) state.Backup {
	s.t.Helper()
	s.now = s.now.Add(time.Hour)
	if !s.backUpIn(block, quick...) || len(s.backups[0].Data) != 1 || !s.backups[0].Holds("volume.shop_data") {
		s.t.Fatalf("the newest backup holds %+v", s.backups[0].Data)
	}
	return s.backups[0]
}

func (s *server) has(id string) bool {
	return slices.ContainsFunc(s.backups, func(b state.Backup) bool { return b.ID == id })
}

func TestAQuickBackupCountsForNothingInItsBlock(t *testing.T) {
	s, _, _ := shopAndBlog(t)
	whole := s.backups[0]
	s.cfg.Backups[0].Keep = &schema.Keep{Last: 1}
	first := s.afterAnHour(whole.Backup, "application.shop")
	if r, _ := s.verdict(); len(r.Flaws) > 0 {
		t.Errorf("after a quick backup: %+v", r.Flaws)
	}
	s.now = s.now.Add(26 * time.Hour)
	s.afterAnHour(whole.Backup, "application.shop")
	if p := s.plan(plan.Input{Prune: true}); len(p.Steps) > 0 || !s.has(whole.ID) {
		t.Errorf("a quick backup pushes one out: %s", p.Summary)
	}
	if s.stateOf("blog") != verdict.NotProtected || len(s.plan(plan.Input{}).Steps) == 0 {
		t.Error("a quick backup satisfies its block")
	}
	for night := range 14 {
		if news := s.night(); news.IsDue || !news.ShouldSendHeartbeat() || night == 10 && !s.has(first.ID) {
			t.Fatalf("night %d: %+v, with %d backups", night, news.Flaws, len(s.backups))
		}
	}
	if s.has(first.ID) {
		t.Error("a quick backup stays for ever")
	}
}

func TestAQuickBackupStaysWhileItHasTheLastGoodCopy(t *testing.T) {
	s, shop, _ := shopAndBlog(t)
	quick := s.afterAnHour(s.backups[0].Backup, "application.shop")
	shop.volumes[shop.node] = s.start(shop)
	for range 17 {
		s.night()
	}
	if !s.has(quick.ID) {
		t.Fatal("the newest good copy is deleted")
	}
	s.accepted = []string{shop.source()}
	s.night()
	if s.night(); s.has(quick.ID) {
		t.Error("it stays beside a newer good copy")
	}
}

func TestAQuickBackupOfNoApplicationIsRefused(t *testing.T) {
	s, _, _ := shopAndBlog(t)
	p := s.plan(plan.Input{Backup: true, Quick: []string{"application.shpo"}, Targets: []string{plan.TargetBackup + s.cfg.Backups[0].Name}})
	if len(p.Steps) > 0 || len(p.Unmet) != 1 || p.Unmet[0].Code != diag.BackupPartial || !strings.Contains(p.Unmet[0].Remedy, "blog and shop") {
		t.Errorf("%s: %+v", p.Summary, p.Unmet)
	}
}

func TestABlockWithIncludeSpeaksForItsApplicationsOnly(t *testing.T) {
	s, _, _ := shopAndBlog(t)
	night := s.backups[0]
	s.addHourly("application.shop")
	if shop, blog := s.stateOf("shop"), s.stateOf("blog"); shop != verdict.AtRisk || blog != verdict.Protected {
		t.Errorf("before its first backup shop is %s, and blog %s", shop, blog)
	}
	s.deploy("wiki", "m1", false, 5, 1<<20)
	var hourly state.Backup
	for range 5 {
		hourly = s.afterAnHour("hourly")
	}
	r, _ := s.verdict()
	if !r.EarliestRestorePoint([]string{"shop"}).Equal(hourly.TakenAt) || !r.EarliestRestorePoint([]string{"blog"}).Equal(night.TakenAt) || len(r.AlarmingFlaws("hourly")) > 0 {
		t.Errorf("%+v, %+v", r.Applications, r.Flaws)
	}
	if got := s.stateOf("wiki"); got != verdict.NotProtected {
		t.Errorf("an application that no backup holds is %s", got)
	}
	if count := lists.Count(s.backups, func(b state.Backup) bool { return b.IsPartial() }); count > 3 || !s.has(night.ID) {
		t.Errorf("%d hourly backups of %d are left", count, len(s.backups))
	}
}

func TestAnIncludeThatMatchesNothingIsReported(t *testing.T) {
	s, _, _ := shopAndBlog(t)
	s.addHourly("application.shop", "application.store")
	s.afterAnHour("hourly")
	r, _ := s.verdict()
	if alarms := r.AlarmingFlaws("hourly"); len(alarms) != 1 || !strings.Contains(alarms[0].Text(), "includes application.store,") {
		t.Errorf("%+v", alarms)
	}
	if !slices.ContainsFunc(s.plan(plan.Input{}).Hazards, func(h document.Hazard) bool { return h.Code == diag.IncludeUnmatched }) {
		t.Error("the plan does not mention it")
	}
}
