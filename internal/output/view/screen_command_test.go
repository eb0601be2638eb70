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
		"As root:\n$ ssh-copy-id u@nas\n Then run: requeen apply":          "As root:\n  ssh-copy-id u@nas\nThen run:\n  requeen apply",
		"requeen plan shows how. Then: requeen apply":                      "requeen plan shows how. Then:\n  requeen apply",
		"Don't run docker swarm init. Wait.":                               "Don't run docker swarm init. Wait.",
		"One: requeen plan, or requeen status":                             "One:\n  requeen plan\nor\n  requeen status",
		"Nothing: requeen waits.":                                          "Nothing: requeen waits.",
	} {
		if have := strings.Join(wrap(text, 40), "\n"); have != want {
			t.Errorf("have\n%s\nwant\n%s", have, want)
		}
		if have := wrap(text, 0); have[0] != text && !strings.Contains(text, "\n$ ") {
			t.Errorf("a script reads %q", have)
		}
	}
}

func TestALabelIsNoPartOfACommand(t *testing.T) {
	var out strings.Builder
	Screen{Out: &out, Width: 80}.labelled("  ", "What to do:", "requeen apply")
	if want := "  What to do:\n    requeen apply\n"; out.String() != want {
		t.Errorf("have %q", out.String())
	}
}
