package view

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state/walchain"
)

func TestStatusCountsTheEarlierWindows(t *testing.T) {
	p, start := status.PointInTime{Database: "shop_db"}, time.Date(2027, 1, 5, 10, 0, 0, 0, time.UTC)
	for hour := range time.Duration(3) {
		from := start.Add(hour * time.Hour)
		p.Windows = append(p.Windows, walchain.Window{From: from, To: from.Add(time.Minute)})
	}
	r := &status.Report{ObservedAt: p.Windows[2].To.Add(5 * time.Minute)}
	const want = "shop_db can be restored to any second from 2027-01-05 12:00:00 UTC to 2027-01-05 12:01:00 UTC " +
		"(5 min ago), and in 2 earlier windows"
	if got := describeWindows(r, p, false); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if all := describeWindows(r, p, true); strings.Count(all, "from ") != 3 {
		t.Errorf("-all shows %q", all)
	}
}
