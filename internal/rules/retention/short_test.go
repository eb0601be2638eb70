package retention

import (
	"testing"
	"time"
)

// Backups that stay or go for the same have the same few words, and what is particular to one is not lost.
func TestShort(t *testing.T) {
	day := func(n int) time.Time { return time.Date(2026, 3, n, 3, 0, 0, 0, time.UTC) }
	list, err := Judge(KeepRules{Last: 2, Daily: 3, Monthly: 1, WithinSeconds: 3600}, []Item{
		{ID: "i", At: day(9)}, {ID: "h", At: day(8)}, {ID: "g", At: day(7)}, {ID: "f", At: day(6)},
		{ID: "e", At: day(5), Fault: "it is suspect"}, {ID: "d", At: day(4), InUse: "pinned (before, and after)"},
		{ID: "c", At: day(3), Holds: Sources([]string{"volume.a", "volume.b"})}})
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{"i": "one of the last 2", "h": "one of the last 2", "g": "newest of its day", "f": "", "e": "it is suspect",
		"d": "pinned (before, and after)", "c": "the newest that holds volume.a, volume.b"}
	for _, v := range list {
		if have := ShortenReason(v.Reason); have != want[v.ID] {
			t.Errorf("%s (%s): %q, want %q", v.ID, v.Reason, have, want[v.ID])
		}
	}
}
