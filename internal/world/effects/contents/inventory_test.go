package contents

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

func TestLacks(t *testing.T) {
	want := state.Inventory{Services: []string{"a", "b"}, Secrets: []string{"s1", "s2", "s3", "s4", "s5", "s6"}, Configs: []string{"c"}, Networks: []string{"n"},
		Nodes: map[string]state.InventoryNode{"m1": {Labels: map[string]string{"zone": "a"}}, "m2": {}}}
	all := state.Inventory{Services: []string{"a", "b", "more"}, Secrets: want.Secrets, Configs: want.Configs, Networks: []string{"m", "n"},
		Nodes: map[string]state.InventoryNode{"m1": {Labels: map[string]string{"zone": "a"}}, "m2": {Labels: map[string]string{}}, "m3": {}}}
	if text := DescribeMissingObjects(all, want); text != "" {
		t.Errorf("nothing lacks, but: %s", text)
	}
	for name, c := range map[string]struct {
		edit func(*state.Inventory)
		want []string
	}{
		"a service": {func(i *state.Inventory) { i.Services = []string{"b"} }, []string{"1 of 2 services", "(a)"}},
		"secrets":   {func(i *state.Inventory) { i.Secrets = nil }, []string{"6 of 6 secrets", "s5", "…"}},
		"a config":  {func(i *state.Inventory) { i.Configs = nil }, []string{"1 of 1 configs"}},
		"a network": {func(i *state.Inventory) { i.Networks = []string{"m"} }, []string{"1 of 1 networks"}},
		"a node":    {func(i *state.Inventory) { i.Nodes = map[string]state.InventoryNode{"m1": i.Nodes["m1"]} }, []string{"node m2 is not"}},
		"a label": {func(i *state.Inventory) {
			i.Nodes = map[string]state.InventoryNode{"m1": {Labels: map[string]string{"zone": "b"}}, "m2": {}}
		}, []string{"node m1 does not have its labels"}},
	} {
		have := all
		c.edit(&have)
		text := DescribeMissingObjects(have, want)
		for _, part := range c.want {
			if !strings.Contains(text, part) {
				t.Errorf("%s: %q lacks %q", name, text, part)
			}
		}
	}
}
