package observe

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func TestIdentityIsOnlyOnNodesUntilAnotherMachineHasUsedIt(t *testing.T) {
	const key = "ssh-ed25519 AAAA"
	identity := filepath.Join(t.TempDir(), "identity")
	if err := os.WriteFile(identity, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	holder := func(machine string, recipients ...string) state.KeyHolder {
		return state.KeyHolder{Recipients: state.RecipientsMark(recipients), Machine: machine}
	}
	node, laptop := state.MachineMark("node"), state.MachineMark("laptop")
	for name, test := range map[string]struct {
		observedOn string
		holders    []state.KeyHolder
		more, want []string
	}{
		"nothing is known":             {},
		"requeen runs on the node":     {observedOn: "m1", want: []string{"m1"}},
		"the node has opened a backup": {holders: []state.KeyHolder{holder(node, key)}, want: []string{"m1"}},
		"so has a laptop":              {observedOn: "m1", holders: []state.KeyHolder{holder(node, key), holder(laptop, key)}},
		"with a former key":            {observedOn: "m1", holders: []state.KeyHolder{holder(laptop, "age1old")}, want: []string{"m1"}},
		"so has a container":           {observedOn: "m1", holders: []state.KeyHolder{holder(state.UnidentifiedMachine, key)}, want: []string{"m1"}},
		"so has a former node": {observedOn: "m1", want: []string{"m1"},
			holders: []state.KeyHolder{{Recipients: state.RecipientsMark([]string{key}), Machine: laptop, WasNode: true}}},
		"there is a second recipient": {observedOn: "m1", more: []string{"age1other"}},
	} {
		cfg := &schema.Config{Repositories: []schema.Repository{
			{Name: "nas", Identity: identity, Recipients: append(test.more, key+" a comment")},
		}}
		s := &state.State{ObservedOn: test.observedOn, Hosts: []state.Host{{Name: "m1", MachineID: "node"}},
			Repositories: []state.Repository{{Name: "nas"}, {Name: "other", KeyHolders: test.holders}}}
		locateIdentities(cfg, s)
		if got := s.Repositories[0].IdentityOnlyOn; !slices.Equal(got, test.want) {
			t.Errorf("%s: the identity is only on %v, want %v", name, got, test.want)
		}
	}
}
