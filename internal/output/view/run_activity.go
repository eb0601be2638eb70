package view

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/words"
)

const (
	// transferRateWindow is the time over which a transfer's rate is averaged.
	transferRateWindow = 30 * time.Second
	// minTimeBeforeEstimate is how long a transfer must have run before its remaining time is shown.
	minTimeBeforeEstimate = 3 * time.Second
	// transferStallTimeout is how long a transfer may go without a progress event before its displayed rate begins to fall.
	transferStallTimeout = 2 * time.Second
	// minDisplayedBytes is the smallest byte count that is shown. A smaller count only signals that a host is working.
	minDisplayedBytes = 1 << 10
)

// labelByStorageStage maps the stages of storing a backup to the words on a progress line. Other stages are shown by their
// names.
var labelByStorageStage = map[string]string{
	ports.StageStore: "storing",
	ports.StageCheck: "checking",
	"fetch":          "downloading",
	"open":           "opening the swarm state",
	"prove":          "checking the swarm state",
}

// stepProgress tracks the progress of a running step, or of work between steps.
type stepProgress struct {
	stepNumber      int // the step's number, or 0 between steps
	began, loggedAt time.Time

	currentWorkText string         // describes the current work; it may be empty
	transfer        *ports.Overall // nil unless bytes are being transferred
	samples         []byteSample   // the transfer's byte counts within transferRateWindow

	pendingNotes        []string  // the notes that are waiting to be printed
	oldestPendingNoteAt time.Time // when the oldest waiting note was added
}

// byteSample is the number of bytes that a transfer had moved at a point in time.
type byteSample struct {
	at               time.Time
	transferredBytes int64
}

func (a *stepProgress) addNote(text string, now time.Time) {
	if len(a.pendingNotes) == 0 {
		a.oldestPendingNoteAt = now
	}
	a.pendingNotes = append(a.pendingNotes, text)
}

// update records a progress event.
func (a *stepProgress) update(e ports.Event, now time.Time) {
	a.currentWorkText, a.transfer = cmp.Or(e.Text, labelByStorageStage[e.Stage], e.Stage), e.Overall
	switch {
	case e.Overall != nil:
		a.currentWorkText = ""
	case e.Bytes > 0 && e.Total >= e.Bytes:
		a.transfer = &ports.Overall{Bytes: e.Bytes, Moved: e.Bytes, Total: e.Total}
	case e.Bytes > 0:
		a.transfer = &ports.Overall{Bytes: e.Bytes, Moved: e.Bytes}
	default:
		return
	}
	a.addSample(now)
}

// sampleIfStalled records the last byte count again if a transfer has reported nothing for transferStallTimeout, so that the
// displayed rate falls.
func (a *stepProgress) sampleIfStalled(now time.Time) {
	if n := len(a.samples); a.transfer != nil && n > 0 && now.Sub(a.samples[n-1].at) >= transferStallTimeout {
		a.addSample(now)
	}
}

// addSample records the transfer's current byte count. It drops the samples that are older than transferRateWindow, or that
// belong to an earlier transfer.
func (a *stepProgress) addSample(now time.Time) {
	moved := a.transfer.Moved
	a.samples = slices.DeleteFunc(a.samples, func(s byteSample) bool {
		return now.Sub(s.at) > transferRateWindow || s.transferredBytes > moved
	})
	if moved >= minDisplayedBytes {
		a.samples = append(a.samples, byteSample{now, moved})
	}
}

// rate returns the bytes per second, and the time over which they were measured.
func (a *stepProgress) rate() (perSecond float64, over time.Duration) {
	if len(a.samples) == 0 {
		return 0, 0
	}
	first, last := a.samples[0], a.samples[len(a.samples)-1]
	if over = last.at.Sub(first.at); over <= 0 {
		return 0, 0
	}
	return float64(last.transferredBytes-first.transferredBytes) / over.Seconds(), over
}

// statusText returns the progress of the transfer, or else the elapsed time and the current work.
func (a *stepProgress) statusText(now time.Time) string {
	if a.transfer != nil {
		return strings.TrimSpace(a.currentWorkText + " " + a.transferStatus())
	}
	return strings.TrimSuffix(formatElapsed(now.Sub(a.began))+" elapsed, "+a.currentWorkText, ", ")
}

// transferStatus returns "1.2 of 3.0 GiB, 85.0 MiB/s, 22 s left", or the parts of it that are known.
func (a *stepProgress) transferStatus() string {
	o, text := a.transfer, words.Size(0)
	if o.Bytes >= minDisplayedBytes {
		text = words.Size(o.Bytes)
	}
	if o.Total > 0 {
		total := words.Size(o.Total)
		_, unit, _ := strings.Cut(total, " ")
		if o.Estimated {
			total = "about " + total
		}
		text = strings.TrimSuffix(text, " "+unit) + " of " + total
	}
	if rate, over := a.rate(); rate >= minDisplayedBytes {
		text += ", " + words.Size(int64(rate)) + "/s"
		if o.Total > o.Bytes && over >= minTimeBeforeEstimate {
			text += ", " + formatTimeLeft(float64(o.Total-o.Bytes)/rate, o.Compressed)
		}
	}
	return text
}

func formatTimeLeft(seconds float64, isUpperBound bool) string {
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
