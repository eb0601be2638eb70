package view

import (
	"strings"
	"testing"
)

func TestACommandStandsAloneOnItsLine(t *testing.T) {
	const restore = "requeen apply -restore=20260309T030000Z-9f27b1 -only=volume.shop_db,image.shop:1.2"
	for text, want := range map[string]string{
		"To restore it: " + restore + ". Or wait.":                         "To restore it:\n  " + restore + "\nOr wait.",
		"Type: requeen plan -out a.plan, then requeen apply a.plan.":       "Type:\n  requeen plan -out a.plan\nthen\n  requeen apply a.plan",
		`Type: requeen -chdir='a. b' backup find 'it'\''s on the (top)'.`:  "Type:\n  " + `requeen -chdir='a. b' backup find 'it'\''s on the (top)'`,
		"There: systemctl stop docker; mv -T x y && docker info; or wait.": "There:\n  systemctl stop docker; mv -T x y && docker info\nor wait.",
		"Run systemctl restart docker on m1.":                              "Run\n  systemctl restart docker\non m1.",
		"As root:\n$ ssh-copy-id u@nas\nThen run: requeen apply":           "As root:\n  ssh-copy-id u@nas\nThen run:\n  requeen apply",
		"requeen plan shows how. Then: requeen apply":                      "requeen plan shows how. Then:\n  requeen apply",
		"Don't run docker swarm init. Wait.":                               "Don't run docker swarm init. Wait.",
		"One: requeen plan, or requeen status":                             "One:\n  requeen plan\nor\n  requeen status",
		"First:\n$ one\n$ two\nThen:\n$ three":                             "First:\n  one\n  two\nThen:\n  three",
		`Add: disposable = ["a", "b"]. Or: keep { daily = 7 }`:             "Add:\n  disposable = [\"a\", \"b\"]\nOr:\n  keep { daily = 7 }",
		"Nothing: requeen waits.":                                          "Nothing: requeen waits.",
	} {
		for _, width := range []int{0, 40} {
			var out strings.Builder
			Screen{Out: &out, Width: width}.Prose(text)
			if out.String() != want+"\n" {
				t.Errorf("have\n%s\nwant\n%s", &out, want)
			}
		}
	}
}

func TestALabelIsNoPartOfACommand(t *testing.T) {
	var out strings.Builder
	Screen{Out: &out, Width: 80}.labelled("  ", "What to do", "requeen apply")
	if want := "  What to do:\n      requeen apply\n"; out.String() != want {
		t.Errorf("have %q", out.String())
	}
}
