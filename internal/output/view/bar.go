package view

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/words"
)

const (
	// rateWindow is the time over which the rate is averaged.
	rateWindow = 30 * time.Second
	// leastForecast is how long a transfer must have run before its remaining time is shown.
	leastForecast = 3 * time.Second
	// leastCount is the smallest byte count that is shown as transferred data. A smaller count only signals that a host
	// is working.
	leastCount = 1 << 10
)

// pace holds recent samples of the number of bytes that a run has transferred, from which its rate is computed.
type pace []paceSample

type paceSample struct {
	at    time.Time
	moved int64
}

// add records a sample. It drops the samples that are older than rateWindow, or that belong to an earlier transfer.
func (p *pace) add(at time.Time, moved int64) {
	if n := len(*p); n > 0 && moved < (*p)[n-1].moved {
		*p = nil
	}
	*p = slices.DeleteFunc(*p, func(s paceSample) bool { return at.Sub(s.at) > rateWindow })
	if moved >= leastCount {
		*p = append(*p, paceSample{at, moved})
	}
}

// rate returns the bytes per second, and the time over which they were measured.
func (p *pace) rate() (perSecond float64, over time.Duration) {
	if len(*p) == 0 {
		return 0, 0
	}
	first, last := (*p)[0], (*p)[len(*p)-1]
	if over = last.at.Sub(first.at); over <= 0 {
		return 0, 0
	}
	return float64(last.moved-first.moved) / over.Seconds(), over
}

// overallWords returns a text such as "450.0 MiB of about 1.0 GiB, 20.0 MiB/s, 29 s left", without the parts that are
// not known.
func overallWords(o *ports.Overall, p *pace) string {
	text := words.Size(0)
	if o.Bytes >= leastCount {
		text = words.Size(o.Bytes)
	}
	switch {
	case o.Total > 0 && o.Estimated:
		text += " of about " + words.Size(o.Total)
	case o.Total > 0:
		text += " of " + words.Size(o.Total)
	}
	if rate, over := p.rate(); rate >= leastCount {
		text += ", " + words.Size(int64(rate)) + "/s"
		if o.Total > o.Bytes && over >= leastForecast {
			text += ", " + timeLeft(float64(o.Total-o.Bytes)/rate, o.Compressed)
		}
	}
	return text
}

// withCurrent appends the names of the items being transferred to a line, as far as they fit in width. A width of 0
// means no limit.
func withCurrent(line string, o *ports.Overall, width int) string {
	for most := min(2, len(o.Current)); most > 0; most-- {
		if longer := line + ": " + words.Few(o.Current, most); width == 0 || utf8.RuneCountInString(longer) < width {
			return longer
		}
	}
	return line
}

func timeLeft(seconds float64, isUpperBound bool) string {
	const year = 365 * 24 * time.Hour // beyond it a Duration may overflow
	if seconds > year.Seconds() {
		return "over a year left"
	}
	text := words.Span(max(time.Second, time.Duration(seconds*float64(time.Second)))) + " left"
	if isUpperBound {
		return "up to " + text
	}
	return text
}

// share returns how many cells of a progress bar are filled. o.Total must not be 0.
func share(o *ports.Overall, cells int) int {
	return int(min(o.Bytes, o.Total) * int64(cells) / o.Total)
}

// bar returns a progress bar such as "[####------]", which is wider on a wide screen.
func bar(o *ports.Overall, screenWidth int) string {
	cells := 10
	if screenWidth >= 120 {
		cells = 20
	}
	done := share(o, cells)
	return fmt.Sprintf("[%s%s]", strings.Repeat("#", done), strings.Repeat("-", cells-done))
}
