package words

import (
	"strings"
	"testing"
	"time"
)

// TestChoices: a configuration with a hundred nodes does not fill the screen.
func TestChoices(t *testing.T) {
	many := strings.Split(strings.Repeat("m ", 13), " ")[:13]
	if few, cut := Choices(many[:12]), Choices(many); strings.Count(few, "m") != 12 || strings.Count(cut, "m") != 12 || !strings.HasSuffix(cut, "m, …") {
		t.Errorf("%q and %q", few, cut)
	}
}

func TestWords(t *testing.T) {
	abc := []string{"a", "b", "c"}
	for have, want := range map[string]string{
		Count(0, "goal is", "goals are"): "0 goals are", Count(1, "goal is", "goals are"): "1 goal is", Count(2, "goal is", "goals are"): "2 goals are",
		List(nil): "", List(abc[:1]): "a", List(abc[:2]): "a and b", List(abc): "a, b and c",
		Few(abc, 3): "a, b and c", Few([]string{"a", "b", "c", "d", "e"}, 3): "a, b, c and 2 more",
		Sentence(" it ends"): "it ends.", Sentence("It ends."): "It ends.",
		Capital("its end"): "Its end", Capital("…"): "…", Capital(""): "",
	} {
		if have != want {
			t.Errorf("%q, want %q", have, want)
		}
	}
}

func TestSpans(t *testing.T) {
	now := time.Date(2026, 3, 1, 3, 10, 0, 0, time.UTC)
	for _, c := range []struct {
		d                       time.Duration
		span, short, round, age string
	}{
		{-90 * time.Second, "90 s", "90 s", "-1m30s", "in the future"},
		{40 * time.Millisecond, "0 s", "40 ms", "40ms", "0 s"},
		{59 * time.Second, "59 s", "59 s", "59s", "59 s"},
		{90 * time.Minute, "90 min", "90 min", "1h30m0s", "1 h 30 min"},
		{26 * time.Hour, "26 h", "26 h", "26 h", "26 h 0 min"},
		{47*time.Hour + 5*time.Minute, "47 h 5 min", "47 h 5 min", "47h5m0s", "47 h 5 min"},
		{48 * time.Hour, "48 h", "2 d", "2 days", "2 d 0 h"},
		{7*day + 3*time.Hour, "7 days 3 h", "7 d", "171 h", "7 d 3 h"},
	} {
		if span, short, round, age := Span(c.d), ShortSpan(c.d), RoundSpan(c.d), Age(now, now.Add(-c.d)); span != c.span || short != c.short || round != c.round || age != c.age {
			t.Errorf("%s: %q, %q, %q and %q", c.d, span, short, round, age)
		}
	}
	if have := Time(now.In(time.FixedZone("", 3600))); have != "2026-03-01 03:10 UTC" {
		t.Error(have)
	}
}

func TestSizes(t *testing.T) {
	for _, c := range []struct {
		n                    int64
		size, round, decimal string
	}{
		{-1, "-1 B", "-1 KiB", "an unknown number of bytes"},
		{999, "999 B", "0 KiB", "999 bytes"},
		{1024, "1.0 KiB", "1 KiB", "1 KB"},
		{3 << 29, "1.5 GiB", "1536 MiB", "1610 MB"},
		{12 << 30, "12.0 GiB", "12 GiB", "12 GB"},
	} {
		if size, round, decimal := Size(c.n), RoundSize(c.n), DecimalSize(c.n); size != c.size || round != c.round || decimal != c.decimal {
			t.Errorf("%d: %q, %q and %q", c.n, size, round, decimal)
		}
	}
}
