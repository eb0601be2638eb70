package view

import (
	"fmt"
	"time"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/report/status"
)

// Asides writes what lies beside the swarm directories: what may go first, then
// what is kept, each with the reason.
func (s Screen) Asides(list []status.Aside, now time.Time) {
	if len(list) == 0 {
		s.printf("%s\n", s.paint(green, "No old directories on the hosts that could be checked."))
		return
	}
	var sum int64
	part := func(title string, st style, superfluous bool) {
		head := false
		for _, a := range list {
			if a.Superfluous != superfluous {
				continue
			}
			if !head {
				head = true
				s.printf("%s\n", s.paint(bold, title))
			}
			what := "certificates"
			if a.HasRaft {
				what = "a whole cluster with its keys and secrets"
			}
			size := words.Size(a.Bytes)
			if a.DataOf != "" {
				if what = "an application's data"; a.Bytes == 0 {
					size = "size unknown"
				}
			}
			changed := ""
			if !a.ChangedAt.IsZero() {
				changed = ", changed " + words.Age(now, a.ChangedAt) + " ago"
			}
			s.printf("  %s %s\n", s.paint(st, a.Node), a.Path)
			s.paragraph("      ", fmt.Sprintf("%s, %s%s; %s", what, size, changed, a.Why))
			if a.Superfluous {
				sum += a.Bytes
			} else if a.Remedy != "" {
				s.paragraph("      ", a.Remedy)
			}
		}
	}
	part("Can be deleted:", green, true)
	part("Kept:", yellow, false)
	if sum > 0 {
		s.printf("%s can be deleted.\n", words.Size(sum))
	}
}
