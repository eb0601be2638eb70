package main

import (
	"encoding/json"
	"errors"
	"flag"
	"math"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write docs/reference/performance.md and the table of README.md from the stored results")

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
		r := Results{Sections: []Section{{Name: sectionIncremental,
			Rows: []Row{{What: "restore", Ours: Series{"a", "s", []float64{value}}, Other: Series{"b", "s", []float64{1}}, Aim: &Bound{Max: 0.5}}}}}}
		return r.text()
	}
	if !strings.Contains(restore(0.6), "not reached") || strings.Contains(restore(0.4), "not reached") {
		t.Errorf("the page misjudges the aim of 0.5:\n%s\n%s", restore(0.6), restore(0.4))
	}
}

func TestBrokenBoundIsShownBesideTheAim(t *testing.T) {
	row := compared("recovery", "s", []float64{8}, theScript, []float64{10}, &Bound{Max: 0.35})
	row.Bound = &Bound{Max: 0.75}
	r := Results{Sections: []Section{{Name: sectionApplications, Rows: []Row{row}}}}
	if page := r.text(); !strings.Contains(page, "| at most 0.75, **broken**; aim: at most 0.35, **not reached** |") {
		t.Errorf("the page does not judge the row:\n%s", page)
	}
}

func TestMissingSectionIsShown(t *testing.T) {
	r := Results{Sections: []Section{{Name: sectionIncremental}}}
	if page := r.text(); !strings.Contains(page, "no figure: `-only move`") || strings.Contains(page, "`-only incremental`") {
		t.Errorf("the page does not say which sections are missing:\n%s", page)
	}
}

func TestKeyFiguresReplaceTheTable(t *testing.T) {
	row := func(other string) Row {
		return compared("pause in a backup", "s", []float64{0.1234}, other, []float64{123.4}, nil)
	}
	r := Results{Sections: []Section{{Name: sectionManyFiles, Rows: []Row{row(theScript), row("the aim")}}}}
	have := r.withKeyFigures(figuresHead + "| old | 1 s | |\n\n| another table |\n")
	if !strings.Contains(have, " | 0.12 s | the script: 120 s |\n") || strings.Contains(have, "| old") || !strings.HasSuffix(have, "|\n\n| another table |\n") {
		t.Errorf("the README has\n%s", have)
	}
}

func TestRowsBeforeAFailureAreKept(t *testing.T) {
	var kept Section
	failure := errors.New("the second row fails")
	err := (&swarm{bench: &bench{}}).report(sectionServerBackups, func(s Section) error { kept = s; return nil }, func(r *report) error {
		r.add(compared("first backup", "s", []float64{2}, theScript, []float64{1}, nil))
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

func TestASectionIsReplaced(t *testing.T) {
	var r Results
	for _, name := range []string{sectionSize, sectionHourly, sectionSize} {
		r.put(Section{Name: name, Made: name})
	}
	if len(r.Sections) != 2 || r.Sections[0].Name != sectionHourly || r.Sections[1].Name != sectionSize {
		t.Errorf("sections: %+v", r.Sections)
	}
}

// TestResultsAreWhole checks that the page shows results.json. Only make bench judges the bounds, so a row that breaks
// its bound can be committed.
func TestResultsAreWhole(t *testing.T) {
	r, err := load(".")
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range r.Sections {
		if s.Command == "" || s.Made == "" || s.Engine == "" || s.Machine.Cores == 0 {
			t.Errorf("%s does not say how it was made", s.Name)
		}
	}
	const file = "../../../docs/reference/performance.md"
	if *update {
		if err := r.save(".", file); err != nil {
			t.Fatal(err)
		}
	}
	page, err := r.page()
	if err != nil || strings.Contains(page, notMeasured) {
		t.Errorf("the page lacks a figure (%v):\n%s", err, page)
	}
	for file, want := range map[string]string{file: page, reportFile: r.text()} {
		if have, err := os.ReadFile(file); err != nil || string(have) != want {
			t.Errorf("%s is not what %s holds: go test ./internal/lab/bench -update (%v)", file, jsonFile, err)
		}
	}
	if again, err := json.Marshal(r); err != nil || strings.Contains(string(again), "null") {
		t.Errorf("results that are not whole: %s %v", again, err)
	}
}

func TestReadmeFigures(t *testing.T) {
	const file = "../../../README.md"
	r, err := load(".")
	if err == nil && *update {
		err = r.saveReadme(file)
	}
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(file)
	if err != nil || r.withKeyFigures(string(page)) != string(page) {
		t.Errorf("the figures in README.md are not those of %s: go test ./internal/lab/bench -update (%v)", jsonFile, err)
	}
	if !strings.Contains(string(page), figuresHead) {
		t.Error("README.md lacks the table of figures")
	}
}
