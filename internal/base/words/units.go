package words

import (
	"fmt"
	"time"
)

const day = 24 * time.Hour

// Time is a time to the minute.
func Time(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }

// LocalTime is a time in its own zone, as somebody has typed it.
func LocalTime(t time.Time) string { return t.Format("2006-01-02 15:04 MST") }

// Second returns a time to the second, in its own zone. In UTC, -restore accepts it.
func Second(t time.Time) string { return t.Format("2006-01-02 15:04:05 MST") }

// Span is a duration in a sentence: "40 s", "90 min", "26 h 5 min", "7 days 3 h".
func Span(d time.Duration) string {
	d = d.Abs()
	switch {
	case d < 2*time.Minute:
		return fmt.Sprintf("%d s", d/time.Second)
	case d < 2*time.Hour:
		return fmt.Sprintf("%d min", d/time.Minute)
	case d < 3*day:
		return twoUnits(d, time.Hour, "h", time.Minute, "min")
	}
	return twoUnits(d, day, "days", time.Hour, "h")
}

func twoUnits(d, big time.Duration, bigUnit string, small time.Duration, smallUnit string) string {
	text := fmt.Sprintf("%d %s", d/big, bigUnit)
	if rest := d % big / small; rest > 0 {
		text += fmt.Sprintf(" %d %s", rest, smallUnit)
	}
	return text
}

// ShortSpan is a duration where there is little room: "40 ms", "3 h 20 min", "12 d".
func ShortSpan(d time.Duration) string {
	d = d.Abs()
	switch {
	case d < time.Second:
		return fmt.Sprintf("%d ms", d/time.Millisecond)
	case d < 2*day:
		return Span(d)
	}
	return fmt.Sprintf("%d d", d/day)
}

// RoundSpan is a duration that somebody has chosen, of which nothing is left out: "7 days", "36 h", "1h30m0s".
func RoundSpan(d time.Duration) string {
	switch {
	case d >= 2*day && d%day == 0:
		return fmt.Sprintf("%d days", d/day)
	case d%time.Hour == 0:
		return fmt.Sprintf("%d h", d/time.Hour)
	}
	return d.String()
}

// Age is how long before now a time was, always in two units from an hour on: "3 h 0 min", "12 d 5 h".
func Age(now, t time.Time) string {
	switch d := now.Sub(t); {
	case d < 0:
		return "in the future"
	case d < time.Minute:
		return fmt.Sprintf("%d s", d/time.Second)
	case d < time.Hour:
		return fmt.Sprintf("%d min", d/time.Minute)
	case d < 2*day:
		return fmt.Sprintf("%d h %d min", d/time.Hour, d%time.Hour/time.Minute)
	default:
		return fmt.Sprintf("%d d %d h", d/day, d%day/time.Hour)
	}
}

// Size is a number of bytes as tables have it: "512 B", "1.5 GiB".
func Size(n int64) string {
	if n < 1024 {
		return fmt.Sprintf("%d B", n)
	}
	units := []string{"KiB", "MiB", "GiB", "TiB"}
	size, i := float64(n)/1024, 0
	for ; size >= 1024 && i < len(units)-1; i++ {
		size /= 1024
	}
	return fmt.Sprintf("%.1f %s", size, units[i])
}

// RoundSize is a Size in a sentence, with at least two digits: "12 GiB", "1536 MiB".
func RoundSize(n int64) string {
	switch {
	case n >= 10<<30:
		return fmt.Sprintf("%d GiB", n>>30)
	case n >= 10<<20:
		return fmt.Sprintf("%d MiB", n>>20)
	}
	return fmt.Sprintf("%d KiB", n>>10)
}

// DecimalSize is a number of bytes as disks are sold: "900 bytes", "15 MB". It is unknown below 0.
func DecimalSize(n int64) string {
	const kilo, mega, giga = 1000, 1000 * 1000, 1000 * 1000 * 1000
	switch {
	case n < 0:
		return "an unknown number of bytes"
	case n < kilo:
		return fmt.Sprintf("%d bytes", n)
	case n < mega:
		return fmt.Sprintf("%d KB", n/kilo)
	case n < 10*giga:
		return fmt.Sprintf("%d MB", n/mega)
	}
	return fmt.Sprintf("%d GB", n/giga)
}
