package diag

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write docs/reference/codes.md anew")

func TestReferenceIsFresh(t *testing.T) {
	want := reference()
	if *update {
		if err := os.WriteFile("../../../docs/reference/codes.md", []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	have, err := os.ReadFile("../../../docs/reference/codes.md")
	if err != nil || string(have) != want {
		t.Errorf("docs/reference/codes.md is stale (%v): go test ./internal/base/diag -update", err)
	}
}

func TestCodesAreWholeAndUnique(t *testing.T) {
	form := regexp.MustCompile(`^RQ[1-9][0-9]{2}$`)
	seen := map[string]bool{}
	page, guide := reference(), Guide()
	for _, c := range Codes() {
		if !form.MatchString(c.ID) || seen[c.ID] {
			t.Errorf("%q is no code, or stands twice", c.ID)
		}
		seen[c.ID] = true
		if !strings.Contains(page, "| "+c.ID+" |") || !strings.Contains(guide, "## "+c.ID+": ") {
			t.Errorf("the page or the guide lacks %s", c.ID)
		}
		for _, text := range []string{c.Title, c.Meaning, c.Remedy, string(c.Class)} {
			if strings.TrimSpace(text) == "" {
				t.Errorf("%s lacks its title, meaning, remedy or class", c.ID)
			}
		}
	}
}

func TestSortPutsPlacesFirst(t *testing.T) {
	at := func(file string, b int) *Range { return &Range{Filename: file, Start: Pos{Byte: b}} }
	ds := Diagnostics{{Summary: "c"}, {Summary: "b", Subject: at("b", 1)}, {Summary: "a", Subject: at("a", 9)}, {Summary: "d", Subject: at("a", 2)}}
	ds.Sort()
	var order string
	for _, d := range ds {
		order += d.Summary
	}
	if order != "dabc" {
		t.Errorf("order %s, want dabc", order)
	}
}

// reference returns docs/reference/codes.md, which lists the codes with their titles.
func reference() string {
	var b strings.Builder
	b.WriteString("# RQ codes\n\n<!-- Generated from the table in codes.go; don't edit. -->\n\n" +
		"`requeen explain RQ188` prints what a code means and what to do, and `requeen explain codes` prints that " +
		"for all.\n")
	for _, group := range classMeanings {
		fmt.Fprintf(&b, "\n## Class: %s\n\n%s\n\n| code | title |\n|---|---|\n", group.class, group.meaning)
		for _, c := range Codes() {
			if c.Class == group.class {
				fmt.Fprintf(&b, "| %s | %s |\n", c.ID, c.Title)
			}
		}
	}
	return b.String()
}
