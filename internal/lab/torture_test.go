//go:build lab && torture

package lab

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// TestBreakAndReset has one lab of three engines, breaks and heals a manager in
// every way, adds a node, and resets all of it.
func TestBreakAndReset(t *testing.T) {
	l := up(t, Options{Name: "tbreak", Managers: 3, Workers: 1, NodeSuites: map[string]string{"m2": "bookworm", "m3": "sid", "w1": "trixie"}})
	t.Run("engines", func(t *testing.T) { labEngines(t, l) })
	must(t, l.WaitServices(t.Context(), "m1"))
	must(t, l.Snapshot(t.Context(), DefaultSnapshot))
	t.Run("break", func(t *testing.T) { labBreak(t, l) })
	t.Run("lead", func(t *testing.T) { labLead(t, l) })
	t.Run("join", func(t *testing.T) { labJoin(t, l) })
	t.Run("reset", func(t *testing.T) { labReset(t, l) })
}

func TestLabLife(t *testing.T) {
	before := interfaces(t)
	l := up(t, Options{Name: "tlife", Managers: 3, Workers: 1, Autolock: true})
	for node, state := range swarmStates(t, l) {
		if state != "active" {
			t.Errorf("node %s is %s", node, state)
		}
	}
	must(t, l.WaitServices(t.Context(), "m2"))
	t.Run("ssh", func(t *testing.T) { labSSH(t, l) })
	t.Run("content", func(t *testing.T) { labContent(t, l) })
	t.Run("cut", func(t *testing.T) { labCut(t, l) })
	t.Run("kill", func(t *testing.T) { labKill(t, l) })
	t.Run("reboot", func(t *testing.T) { labReboot(t, l) })
	t.Run("add", func(t *testing.T) { labAdd(t, l) })
	must(t, l.Down(t.Context()))
	if after := interfaces(t); !slices.Equal(before, after) {
		t.Errorf("the machine had the interfaces %q, and has %q", before, after)
	}
}

// TestKilledUp kills `lab up` at each thing that it says, and then finishes
// or removes what is there.
func TestKilledUp(t *testing.T) {
	for i, at := range []string{"booting", "all nodes are up", "are in the swarm"} {
		t.Run(at, func(t *testing.T) {
			o := Options{Name: fmt.Sprintf("tkill%d", i), Managers: 1, Workers: 1, Autolock: true, Suite: suite(), Install: true}
			t.Cleanup(func() { down(t, o.Name) })
			killUpAt(t, o, at)
			if at == "booting" { // boot scripts are on their way: remove them at once
				down(t, o.Name)
			}
			l := up(t, o)
			must(t, l.WaitServices(t.Context(), "m1"))
		})
	}
}

// TestTwoLabs has two labs at a time, one of them elsewhere.
func TestTwoLabs(t *testing.T) {
	dir := filepath.Join(Root, "test-elsewhere")
	one := up(t, Options{Name: "tone", Managers: 1})
	two := up(t, Options{Name: "ttwo", Managers: 1, Dir: dir})
	if two.Dir() != dir {
		t.Errorf("the lab is in %s", two.Dir())
	}
	if _, err := Up(t.Context(), Options{Name: "ttwo", Managers: 1, Suite: suite()}, nil); err == nil {
		t.Error("a lab with a name that is taken elsewhere can be made")
	}
	if _, err := Up(t.Context(), Options{Name: "tone", Managers: 2, Suite: suite()}, nil); err == nil {
		t.Error("a lab can be made over one with other options")
	}
	stranger := filepath.Join(dir, "notes.txt")
	must(t, os.WriteFile(stranger, nil, 0o600))
	left, err := Down(t.Context(), "ttwo", nil)
	if err != nil || !slices.Equal(left, []string{stranger}) {
		t.Errorf("removing a lab beside a file of the user's: %q, %v", left, err)
	}
	must(t, os.RemoveAll(dir))
	if states := swarmStates(t, one); states["m1"] != "active" {
		t.Errorf("the other lab is %v", states)
	}
	if _, err := Open("ttwo"); err == nil || errors.Is(err, os.ErrNotExist) {
		t.Errorf("a lab that was removed opens: %v", err)
	}
}
