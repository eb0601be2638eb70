package view

import (
	"testing"

	"github.com/requeen/requeen/internal/cluster"
)

func TestAGoalNamesItsNode(t *testing.T) {
	for goal, want := range map[string]string{
		"m1 is a worker":                "m1 is a worker",
		"finish the run on m1":          "finish the run on m1",
		"join m1.":                      "join m1.",
		"m10 is a worker":               "m10 is a worker (m1)",
		"m10 and m1 are up":             "m10 and m1 are up",
		"volume.m1-data is in a backup": "volume.m1-data is in a backup (m1)",
		"":                              " (m1)",
	} {
		if have := goalOf(cluster.Unmet{Goal: goal, Node: "m1"}); have != want {
			t.Errorf("%q, want %q", have, want)
		}
	}
}
