package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
)

var update = flag.Bool("update", false, "write docs/reference/performance.md from the stored results")

func TestSpread(t *testing.T) {
	s := spreadOf([]float64{4, 1, 3, 2})
	if s != (Spread{N: 4, Median: 2.5, Min: 1, Max: 4}) {
		t.Errorf("spread of 1 to 4: %+v", s)
	}
	if one := spreadOf([]float64{7}); one.Median != 7 || one.Min != 7 || one.Max != 7 {
		t.Errorf("spread of one value: %+v", one)
	}
	if none := spreadOf(nil); none.N != 0 || !math.IsNaN(none.Median) {
		t.Errorf("spread of nothing: %+v", none)
	}
}

func TestRatiosAreOfEachRound(t *testing.T) {
	have := ratios([]float64{2, 9, 5}, []float64{1, 3})
	if len(have) != 2 || have[0] != 2 || have[1] != 3 {
		t.Errorf("ratios: %v", have)
	}
}

func TestRounded(t *testing.T) {
	for v, want := range map[float64]float64{3.1234567: 3.1235, 0.00012345678: 0.00012346, 33123457: 33123457, 0: 0} {
		if have := rounded(v); have != want {
			t.Errorf("%v is rounded to %v", v, have)
		}
	}
}

func TestBound(t *testing.T) {
	row := func(max float64, below bool, values ...float64) Section {
		return Section{Rows: []Row{{What: "x", Ours: Series{"a", "s", values}, Other: Series{"b", "s", []float64{1, 1, 1}}, Bound: &Bound{Max: max, Below: below}}}}
	}
	for _, c := range []struct {
		section Section
		broken  int
	}{
		{row(1.1, false, 1, 1.1, 9), 0}, // the median counts
		{row(1.1, false, 1, 1.2, 9), 1},
		{row(1, true, 0.5, 1, 2), 1}, // below is not equal
		{row(1, true, 0.5, 0.9, 2), 0},
	} {
		if have := c.section.broken(); len(have) != c.broken {
			t.Errorf("of %v broken: %q", c.section.Rows[0].Ours.Values, have)
		}
	}
}

func TestMissedAimIsShown(t *testing.T) {
	restore := func(value float64) string {
		r := Results{Sections: []Section{{Name: sectionDatabase,
			Rows: []Row{{What: "restore", Ours: Series{"a", "s", []float64{value}}, Other: Series{"b", "s", []float64{1}}, Aim: &Bound{Max: 0.5}}}}}}
		return r.text()
	}
	if !strings.Contains(restore(0.6), "not reached") || strings.Contains(restore(0.4), "not reached") {
		t.Errorf("the page misjudges the aim of 0.5:\n%s\n%s", restore(0.6), restore(0.4))
	}
}

func TestMissingSectionIsShown(t *testing.T) {
	r := Results{Sections: []Section{{Name: sectionIncremental}}}
	if page := r.text(); !strings.Contains(page, "no figure: `-only snapshots`") || strings.Contains(page, "`-only incremental`") {
		t.Errorf("the page does not say which sections are missing:\n%s", page)
	}
}

func TestHeadlineIsAddedAndReplaced(t *testing.T) {
	const head, rest = "| what | requeen | to compare |\n|---|---|---|\n", "| the program | 45 MB | |\n"
	readme := head + rest
	for _, seconds := range []float64{31, 12} {
		r := Results{Sections: []Section{{Rows: []Row{compared(headlineRow, "s", []float64{seconds}, theScript, []float64{20}, nil)}}}}
		readme = r.withHeadline(readme)
		if readme != head+r.headline()+rest || !strings.Contains(readme, fmt.Sprintf("| %g s | 20 s ", seconds)) {
			t.Errorf("after a recovery of %g s the README has\n%s", seconds, readme)
		}
	}
}

func TestRowsBeforeAFailureAreKept(t *testing.T) {
	var kept Section
	failure := errors.New("the second row fails")
	err := (&swarm{bench: &bench{}}).report(sectionServerNights, func(s Section) error { kept = s; return nil }, func(r *report) error {
		r.add(compared("first night", "s", []float64{2}, theScript, []float64{1}, nil))
		return failure
	})
	if !errors.Is(err, failure) || len(kept.Rows) != 1 || !strings.Contains(strings.Join(kept.Notes, ""), "failed") {
		t.Errorf("the error is %v, and the section %+v", err, kept)
	}
}

func TestLongestGap(t *testing.T) {
	if gap, err := longestGap("100.00\n100.05\n102.55\n102.60\n"); gap != 2.5 || err != nil {
		t.Errorf("the longest gap is %v, %v", gap, err)
	}
}

func TestOutage(t *testing.T) {
	at := func(s string) (list []sample) {
		for i, r := range s {
			list = append(list, sample{end: time.Duration(i) * time.Second, ok: r == '+'})
		}
		return list
	}
	for s, want := range map[string]time.Duration{"++--++": 3 * time.Second, "+-+": 2 * time.Second, "+--+-++": 5 * time.Second} {
		if have, err := outage(at(s)); err != nil || have != want {
			t.Errorf("%s: down for %s, %v", s, have, err)
		}
	}
	for _, s := range []string{"", "+++", "-++", "++-"} {
		if _, err := outage(at(s)); err == nil {
			t.Errorf("%q tells how long the engine was down", s)
		}
	}
}

func TestASectionIsReplaced(t *testing.T) {
	var r Results
	for _, name := range []string{sectionSize, sectionDowntime, sectionSize} {
		r.put(Section{Name: name, Made: name})
	}
	if len(r.Sections) != 2 || r.Sections[0].Name != sectionDowntime || r.Sections[1].Name != sectionSize {
		t.Errorf("sections: %+v", r.Sections)
	}
}

// TestResultsAreWhole holds what is kept to what make bench measures: the
// bounds of every section, and a page that says what results.json holds.
func TestResultsAreWhole(t *testing.T) {
	r, err := load(".")
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range r.Sections {
		lacksEngine := s.Engine == "" && s.Name != sectionArchive && s.Name != sectionSearch
		if s.Command == "" || s.Made == "" || lacksEngine || s.Machine.Cores == 0 {
			t.Errorf("%s does not say how it was made", s.Name)
		}
		if broken := s.broken(); len(broken) > 0 {
			t.Errorf("the results that are kept break a bound: %q", broken)
		}
	}
	const file = "../../../docs/reference/performance.md"
	if *update {
		if err := os.WriteFile(file, []byte(r.text()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	page, err := os.ReadFile(file)
	if err != nil || string(page) != r.text() {
		t.Errorf("docs/reference/performance.md is not what %s holds: go test ./internal/lab/bench -run TestResultsAreWhole -update (%v)", jsonFile, err)
	}
	if again, err := json.Marshal(r); err != nil || strings.Contains(string(again), "null") {
		t.Errorf("results that are not whole: %s %v", again, err)
	}
}

func TestKeyFiguresOpenThePageAndStandOnce(t *testing.T) {
	r, err := load(".")
	if err != nil {
		t.Fatal(err)
	}
	page := r.text()
	top, _, _ := strings.Cut(page, "## All other figures")
	for _, k := range keyFigures {
		if !strings.Contains(top, "| ["+k.label+"]") {
			t.Errorf("the key figures lack %q of %s", k.what, k.section)
		}
	}
	rows := 0
	for _, s := range r.Sections {
		rows += len(s.Rows)
	}
	if ratios := len(regexp.MustCompile(`\| \*\*\d+\.\d\d\*\*`).FindAllString(page, -1)); ratios != rows {
		t.Errorf("the page has %d ratios for %d rows", ratios, rows)
	}
}

// TestReadmeFigures: the figures in the README are about those that were measured.
func TestReadmeFigures(t *testing.T) {
	r, err := load(".")
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile("../../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	if r.withHeadline(string(page)) != string(page) || !headlinePlace.Match(page) {
		t.Errorf("the table of figures in README.md does not begin with the measured headline %q", r.headline())
	}
	measured := func(section, what string) float64 {
		for _, s := range r.Sections {
			for _, row := range s.Rows {
				if s.Name == section && row.What == what {
					return spreadOf(row.Ours.Values).Median
				}
			}
		}
		return math.NaN()
	}
	const swarm = "one manager, 2000 services and 500 secrets"
	for row, want := range map[string]float64{
		"downtime in a rollback of 10 GB, 1 % changed": measured(sectionRollback, "applications down, 10 GB in 100000 files and a database"),
		"engine down in a stopped backup":              measured(sectionDowntime, swarm),
		"memory to back up 2000 services":              (measured(sectionMemory, "peak resident memory, "+swarm) + measured(sectionMemory, "plaintext in memory, "+swarm)) / 1e6,
		"the program":                                  measured(sectionSize, "size of the program") / 1e6,
	} {
		_, cell, _ := strings.Cut(string(page), "\n| "+row+" | ")
		var have float64
		if _, err := fmt.Sscan(cell, &have); err != nil || !(math.Abs(have-want) <= want/4) {
			t.Errorf("README.md, %q: it says %g, and %g was measured (%v)", row, have, want, err)
		}
	}
}
