package verdict_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// shopAndBlog returns a server with a database on w1 and files on m1, after its first night.
func shopAndBlog(t *testing.T) (s *server, shop, blog *application) {
	t.Parallel()
	s = newServer(t)
	shop, blog = s.deploy("shop", "w1", true, 0, 1<<20), s.deploy("blog", "m1", false, 501, 40<<20)
	if news := s.night(); news.IsDue || !news.ShouldSendHeartbeat() {
		t.Fatalf("the first night has %+v", news.Flaws)
	}
	return s, shop, blog
}

func (s *server) expect(news verdict.Notification, begin string) {
	s.t.Helper()
	title, lines := news.TitleAndBody()
	if text := title + "\n" + strings.Join(lines, "\n"); !news.IsDue || !strings.HasPrefix(text, begin) {
		s.t.Errorf("due %v:\n%s\nwant:\n%s", news.IsDue, text, begin)
	}
}

func (s *server) stateOf(name string) verdict.State {
	r, _ := s.verdict()
	return lists.FindPointer(r.Applications, func(a *verdict.Application) bool { return a.Name == name }).State
}

func TestATroubleIsRepeatedLessOftenAndItsEndIsReported(t *testing.T) {
	s, _, _ := shopAndBlog(t)
	s.isOff["w1"] = true
	s.expect(s.night(), "shop is not backed up: w1 can't be reached (ssh timed out)\nLast good backup: 24 h ago.\n")
	var repeated []int
	for night := 1; night < 50; night++ {
		if s.night().IsDue {
			repeated = append(repeated, night)
		}
	}
	if want := []int{1, 3, 7, 15, 29, 43}; !slices.Equal(repeated, want) {
		t.Errorf("it is repeated in the nights %v, want %v", repeated, want)
	}
	s.isOff["w1"] = false
	s.expect(s.night(), "shop is protected again\nSolved: w1 can't be reached (ssh timed out).")
}

func TestAServiceAwayFromItsHomeCausesOneMessage(t *testing.T) {
	s, shop, _ := shopAndBlog(t)
	shop.node, shop.volumes["m2"] = "m2", s.start(shop)
	s.expect(s.night(), "shop is at risk: shop_main runs on m2 without volume.shop_data, which is on w1")
	if news := s.runAfter(time.Hour); news.IsDue || news.ShouldSendHeartbeat() {
		t.Errorf("after the next backup a message is due: %t; the flaws are %+v", news.IsDue, news.Flaws)
	}
}

func TestTheHomesLastGoodCopyOutlastsTheRetention(t *testing.T) {
	s, shop, _ := shopAndBlog(t)
	good := s.backups[0].ID
	s.isOff["w1"], shop.node, shop.volumes["m2"] = true, "m2", s.start(shop)
	s.cfg.Backups[0].Keep = &schema.Keep{Last: 1}
	for range 45 {
		s.night()
	}
	if !slices.ContainsFunc(s.backups, func(b state.Backup) bool { return b.ID == good }) || s.backups[0].Holds("volume.shop_data") || !s.backups[0].Holds("volume.shop_data@m2") {
		t.Errorf("of %d backups the newest has %+v", len(s.backups), s.backups[0].Data)
	}
}

func TestTheLastGoodBackupOfAServiceThatIsAwayHasItsHomesCopy(t *testing.T) {
	s, shop, _ := shopAndBlog(t)
	s.isOff["w1"], shop.node, shop.volumes["m2"] = true, "m2", s.start(shop)
	for _, age := range []string{"24 h", "48 h"} {
		if title, lines := s.night().TitleAndBody(); !strings.Contains(title, "w1 can't be reached") || lines[0] != "Last good backup: "+age+" ago." {
			t.Errorf("after %s: %s: %q", age, title, lines)
		}
	}
}

func TestTheLastGoodBackupHasTheVolumeOfANodeWhoseBlockIsRemoved(t *testing.T) {
	s, _, _ := shopAndBlog(t)
	s.joined = []string{"w2"}
	s.declare("w2")
	s.deploy("wiki", "w2", false, 10, 1<<20)
	s.night()
	s.cfg.Nodes = s.cfg.Nodes[:len(s.cfg.Nodes)-1]
	s.expect(s.night(), "wiki is not backed up: w2 is in the swarm, but not in the configuration\nLast good backup: 24 h ago.\n")
}

func TestAnApprovalCoversNoOtherSourceAndNoLaterLoss(t *testing.T) {
	s, shop, blog := shopAndBlog(t)
	blog.data().files, blog.data().bytes = 200, 10<<20
	s.expect(s.night(), "blog is at risk: volume.blog_data has shrunk from 40.0 MiB to 10.0 MiB\n")
	shop.volumes["w1"], blog.data().files, blog.data().bytes = s.start(shop), 21, 8<<20
	s.accepted = []string{blog.source(), shop.source()}
	s.expect(s.night(), "shop is at risk: volume.shop_data holds a new PostgreSQL of shop_main, not the one that was backed up\n")
	if s.stateOf("blog") != verdict.AtRisk {
		t.Error("the approval covers files that were deleted after the alarm")
	}
	s.accepted = []string{blog.source()}
	if s.night(); s.stateOf("blog") != verdict.Protected || s.stateOf("shop") != verdict.AtRisk {
		t.Errorf("blog is %s, and shop %s", s.stateOf("blog"), s.stateOf("shop"))
	}
}

func TestASecondLossIsNewsWithItsOwnBackup(t *testing.T) {
	s, shop, _ := shopAndBlog(t)
	for range 4 {
		s.night()
	}
	first := s.backups[0].ID
	shop.data().customers = 0
	s.night()
	shop.data().orders += 500
	s.night()
	second := s.backups[0].ID
	shop.data().orders = 0
	news := s.night()
	s.expect(news, "shop is at risk: volume.shop_data has 0 of 5500 rows left")
	for range 40 {
		news = s.night()
	}
	for i, id := range []string{second, first} {
		if len(news.Flaws) != 2 || !strings.Contains(news.Flaws[i].Remedy(), "-restore="+id) || !s.has(id) {
			t.Fatalf("backup %s is gone, or is not named: %+v", id, news.Flaws)
		}
	}
	shop.data().orders = 5500
	if news = s.night(); len(news.Flaws) != 1 || !strings.Contains(news.Flaws[0].Remedy(), first) {
		t.Errorf("the first loss has ended with the second: %+v", news.Flaws)
	}
}

func TestNewsIsNeverCut(t *testing.T) {
	var night verdict.BackupRunResult
	add := func(age string) {
		for _, n := range "12345" {
			name := age + string(n)
			night.Flaws, night.OneTimeWarnings = append(night.Flaws, verdict.NewFlawWithoutApplications(name, "", name+" fails", "")), append(night.OneTimeWarnings, state.Problem{Text: name + " shrinks"})
		}
	}
	night.Now = time.Unix(1, 0)
	add("Old")
	before := night.CompareWithHistory(verdict.History{}).NextHistory
	add("New")
	title, lines := night.CompareWithHistory(night.CompareWithHistory(before).HistoryIfUndelivered(before)).TitleAndBody()
	if text := strings.Join(lines, "\n"); title != "New1 fails" || strings.Count(text, "New") != 9 || !strings.Contains(text, "And 5 earlier problems") {
		t.Errorf("%s\n%s", title, text)
	}
}

func TestARunWithoutABackupSendsNoOldLoss(t *testing.T) {
	night := verdict.BackupRunResult{Flaws: []verdict.Flaw{{Kind: verdict.Suspect, State: verdict.AtRisk}}, IsSkippedForFreshBackup: true, Now: time.Unix(1, 0)}
	skipped := night.CompareWithHistory(verdict.History{})
	if night.IsSkippedForFreshBackup = false; skipped.IsDue || skipped.ShouldSendHeartbeat() || !night.CompareWithHistory(skipped.NextHistory).IsDue {
		t.Errorf("%+v", skipped)
	}
}

func TestAsOfIsWhenTheDataWereRead(t *testing.T) {
	s, shop, _ := shopAndBlog(t)
	d := s.backups[0].Source(shop.source())
	d.TakenAt = d.TakenAt.Add(-10 * time.Minute)
	if r, _ := s.verdict(); !r.EarliestRestorePoint([]string{"shop"}).Equal(d.TakenAt) {
		t.Errorf("%+v", r.Applications)
	}
}

func TestAFailedNightEndsNoTrouble(t *testing.T) {
	s, _, blog := shopAndBlog(t)
	blog.data().bytes = 0
	s.night()
	s.switchManagers(true)
	news := s.night()
	s.expect(news, "blog and shop are not backed up: m1 can't be reached (ssh timed out), m2 ")
	if len(news.EndedProblems) > 0 {
		t.Errorf("ended: %+v", news.EndedProblems)
	}
}

func TestTheFlawOfADatabaseTaintsNoOther(t *testing.T) {
	s, shop, _ := shopAndBlog(t)
	s.night()
	d := s.backups[0].Source(shop.source())
	d.Disturbed, d.Databases = true, append(d.Databases, state.Database{Kind: "redis", Name: "shop_cache", Method: state.ByOldSnapshot})
	if s.stateOf("shop") != verdict.AtRisk || s.stateOf("blog") != verdict.Protected {
		t.Errorf("blog is %s, and shop %s", s.stateOf("blog"), s.stateOf("shop"))
	}
	for part, usesOlder := range map[string]bool{"database.shop_main": false, shop.source(): true} {
		p := s.plan(plan.Input{Restore: "latest", Only: []string{part}})
		if slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool { return strings.Contains(h.Text, "the older backup "+s.backups[1].ID) }) != usesOlder {
			t.Errorf("%s: %+v", part, p.Hazards)
		}
	}
}

func TestTheLastRealDatabaseOutlastsItsVolumesName(t *testing.T) {
	s, shop, _ := shopAndBlog(t)
	realOne := s.backups[0].ID
	s.cfg.Backups[0].Keep.Weekly, s.cfg.Backups[0].Keep.Monthly = 0, 0
	shop.volume, shop.volumes["w1"] = "shop_typo", s.start(shop)
	s.expect(s.night(), "shop is at risk: volume.shop_typo holds a new PostgreSQL of shop_main, not the one that was backed up in volume.shop_data\n")
	for night := range 45 {
		shop.isDown = night == 1
		s.night()
	}
	if s.stateOf("shop") != verdict.AtRisk || !slices.ContainsFunc(s.backups, func(b state.Backup) bool { return b.ID == realOne }) {
		t.Errorf("shop is %s, with %d backups", s.stateOf("shop"), len(s.backups))
	}
}

func TestANewApplicationIsNotProtectedYetAndWakesNobody(t *testing.T) {
	s, _, _ := shopAndBlog(t)
	s.deploy("wiki", "m1", false, 5, 5)
	if r, _ := s.verdict(); s.stateOf("wiki") != verdict.NotProtected || len(r.AlarmingFlaws("state")) > 0 {
		t.Errorf("%+v", r)
	}
}

func TestANewApplicationIsNotProtectedByTheCopyOfASharedSource(t *testing.T) {
	s, _, blog := shopAndBlog(t)
	s.now = s.now.Add(time.Hour)
	blog.createdAt = s.now // deployed anew
	s.deploy("wiki", "m1", false, 5, 5).volume = blog.volume
	if s.stateOf("wiki") != verdict.NotProtected || s.stateOf("blog") != verdict.Protected {
		t.Errorf("wiki is %v, and blog is %v", s.stateOf("wiki"), s.stateOf("blog"))
	}
}

func TestAnExcludedApplicationIsLeftOut(t *testing.T) {
	s, _, blog := shopAndBlog(t)
	s.cfg.Backups[0].Applications.Exclude = []string{blog.source()}
	if news := s.night(); news.IsDue || s.stateOf("blog") != verdict.LeftOut {
		t.Errorf("blog is %s: %+v", s.stateOf("blog"), news.Flaws)
	}
}

func TestAStorageThatFillsUp(t *testing.T) {
	s, _, _ := shopAndBlog(t)
	size := s.backups[0].Added()
	for _, c := range []struct {
		fits, total      int64
		hasKeep, isNamed bool
	}{{2, 4, true, true}, {20, 40, true, false}, {20, 400, true, true}, {20, 40, false, true}, {40, 4000, false, false}} {
		keep := s.cfg.Backups[0].Keep
		if s.room = (&state.Room{FreeBytes: c.fits * size, TotalBytes: c.total * size}); !c.hasKeep {
			s.cfg.Backups[0].Keep = nil
		}
		r, _ := s.verdict()
		has := func(kind verdict.FlawKind) bool {
			return slices.ContainsFunc(r.Flaws, func(f verdict.Flaw) bool { return f.Kind == kind })
		}
		if has(verdict.LowSpace) != c.isNamed || has(verdict.NoRetention) == c.hasKeep {
			t.Errorf("%+v: %+v", c, r.Flaws)
		}
		s.cfg.Backups[0].Keep = keep
	}
}

func TestAMessageEndsWithWholeSentences(t *testing.T) {
	s, _, _ := shopAndBlog(t)
	r, _ := s.verdict()
	long := strings.Repeat("word ", 50) + "end"
	for cause, want := range map[string]string{
		"the disk is full. " + long + ". " + long: "blog and shop are not backed up: the disk is full\n" + long + ".\nLast",
		long:              "blog and shop are not backed up\nblog and shop are not backed up: " + long + ".\nLast",
		long + " " + long: "blog and shop are not backed up\nThe cause is in the output of the run.\nLast",
	} {
		s.expect(verdict.BackupRunResult{Block: "state", Report: r, Flaws: []verdict.Flaw{r.FailedRunFlaw("state", cause, "requeen status")}, Now: s.now}.CompareWithHistory(verdict.History{}), want)
	}
}

func TestAMessageThatReachedNobodyIsSentAgain(t *testing.T) {
	s, _, _ := shopAndBlog(t)
	s.isOff["w1"] = true
	for range 4 {
		before := s.history
		news := s.night()
		if s.history = news.HistoryIfUndelivered(before); !news.IsDue {
			t.Fatalf("no message at %s", s.now.Format(time.DateOnly))
		}
	}
}

func TestARestoreOfEverythingTakesTheLastRealDatabase(t *testing.T) {
	s, shop, _ := shopAndBlog(t)
	first := s.backups[0]
	*shop.data(), shop.isDown = volume{}, true
	s.night()
	shop.volumes["w1"], shop.isDown = s.start(shop), false
	s.night()
	for restore, want := range map[string]state.Backup{"latest": first, s.backups[0].ID: s.backups[0]} {
		p := s.plan(plan.Input{Restore: restore, Exclude: []string{plan.PartSwarm}})
		step := lists.FindPointer(p.Steps, func(step *document.Step) bool {
			return step.Kind == document.RestoreVolume && step.DataRestore.Name == shop.volume
		})
		if step == nil || step.DataRestore.ObjectSHA256 != want.Stored[0].SHA256 {
			t.Errorf("%s: %+v %+v", restore, p.Steps, p.Unmet)
		}
	}
}

func TestBackupsFromBeforeARecoveryStillHoldTheData(t *testing.T) {
	s, _, _ := shopAndBlog(t)
	st := s.observe()
	st.Swarm.Epoch = s.now.Format(state.IDTime) + "-000001"
	c := cluster.Join(s.cfg, st)
	r := verdict.Judge(verdict.Input{Cluster: c, Needs: c.DueBackups.Needs(s.now, nil), Now: s.now})
	if a := r.Applications[0]; a.State != verdict.AtRisk || !a.AsOf.Equal(s.backups[0].TakenAt) || !strings.Contains(a.Reason, "since the recovery") {
		t.Errorf("%+v", a)
	}
}
