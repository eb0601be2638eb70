package verdict_test

import (
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/verdict"
	"github.com/requeen/requeen/schema"
)

// hour plays the next run of the block that init -schedule hourly writes. Its timer is a second late each time.
func (s *server) hour() verdict.News {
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
			var news verdict.News
			for run := range 24 {
				lose(shop.data(), blog.data())
				if news = s.hour(); run < 12 && news.IsDue {
					t.Fatalf("run %d reports %+v", run, news.Flaws)
				}
			}
			if news.IsWhole() {
				t.Error("over half is lost, and the heartbeat is sent")
			}
			for range 26 {
				news = s.hour()
			}
			if news.IsWhole() {
				t.Error("the alarm ends when the hourly backups expire")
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
