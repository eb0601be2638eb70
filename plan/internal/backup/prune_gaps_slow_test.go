//go:build slow

package backup_test

import (
	"testing"
	"time"

	"github.com/requeen/requeen/schema"
)

func TestAClockThatJumpsAheadDeletesNothingEarly(t *testing.T) {
	for _, keep := range []schema.Keep{{Last: 3, Daily: 7, Weekly: 4, Monthly: 2}, {Within: 10 * oneDay}, {Last: 2}} {
		start := nightly{keep: keep}
		for night := range 70 {
			start.run(t, night, 0)
		}
		if !start.has(nightID(62)) || !start.has(nightID(65)) || start.has(nightID(1)) || start.isWarned {
			t.Fatalf("%+v: the right clock keeps %d backups, warned %v", keep, len(start.backups), start.isWarned)
		}
		for i, jump := range []time.Duration{13 * time.Hour, oneDay, 3*oneDay + time.Hour, 9 * oneDay, 40 * oneDay, 200 * oneDay, 365 * oneDay} {
			first := 70 + i // each on another day of the week
			for _, nights := range []int{1, 5, 29} {
				right, wrong := start, start
				for night := first; night < first+nights+15; night++ {
					ahead := jump
					if night >= first+nights {
						ahead = 0
					}
					right.run(t, night, 0)
					wrong.run(t, night, ahead)
					for _, b := range right.backups {
						if isMisdated := b.ID >= nightID(first) && b.ID < nightID(first+nights); !isMisdated && !wrong.has(b.ID) {
							t.Fatalf("%+v, %s ahead for %d nights from %d: night %d deletes %s", keep, jump, nights, first, night, b.ID)
						}
					}
				}
				if jump >= 40*oneDay && !wrong.isWarned {
					t.Errorf("%+v, %s ahead: no plan says why backups stay", keep, jump)
				}
			}
			start.run(t, first, 0)
		}
	}
}
