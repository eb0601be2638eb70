package verdict_test

import (
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// hour plays the next run of the block that init -schedule hourly writes. Its timer is a second late each time.
func (s *server) hour() verdict.Notification {
	block := &s.cfg.Backups[0]
	block.MaxAge, block.Keep = 2*time.Hour, &schema.Keep{Last: 3, Hourly: 24, Daily: 7, Weekly: 4, Monthly: 6}
	return s.runAfter(time.Second)
}

func TestALossOver24RunsIsReported(t *testing.T) {
	for name, lose := range map[string]func(shop, blog *volume){
		"rows":  func(shop, _ *volume) { shop.orders -= 115 },
		"bytes": func(_, blog *volume) { blog.bytes -= 1 << 20 },
	} {
		t.Run(name, func(t *testing.T) {
			s, shop, blog := shopAndBlog(t)
			var warnings []state.Problem
			for run := range 24 {
				lose(shop.data(), blog.data())
				news := s.hour()
				if warnings = append(warnings, news.OneTimeWarnings...); run < 12 && news.IsDue || !news.ShouldSendHeartbeat() {
					t.Fatalf("run %d reports %+v", run, news.Flaws)
				}
			}
			if len(warnings) != 1 {
				t.Fatalf("the warnings are %+v", warnings)
			}
			for c, run := s.backups[0].Changes[0], 0; s.now.Before(c.RetainedUntil()); run++ {
				if news := s.hour(); news.IsDue || !s.has(c.Before) {
					t.Fatalf("at %s backup %s is gone, or a message is due: %+v", s.now, c.Before, news.OneTimeWarnings)
				}
				if run > 26 { // the hourly backups of that day have expired
					s.now = s.now.Add(23 * time.Hour)
				}
			}
		})
	}
}

func TestRemindersGoByTimeAndNotByRuns(t *testing.T) {
	s, shop, _ := shopAndBlog(t)
	shop.data().orders = 0
	var sent []int
	for run := range 3 * 24 {
		if s.hour().IsDue {
			sent = append(sent, run)
		}
	}
	if !slices.Equal(sent, []int{0, 20, 60}) {
		t.Errorf("the runs %v send a message", sent)
	}
}
