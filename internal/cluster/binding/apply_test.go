package binding

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/internal/state"
)

var (
	w1, w2, w3 = state.HomeHost{Name: "w1", NodeID: "1"}, state.HomeHost{Name: "w2", NodeID: "2"}, state.HomeHost{Name: "w3", NodeID: "3"}

	noon                       = time.Date(2026, time.January, 5, 12, 0, 0, 0, time.UTC)
	oldDirectory, newDirectory = state.DirectoryIdentity{Inode: "1", BornAt: noon.Add(-48 * time.Hour)}, state.DirectoryIdentity{Inode: "2", BornAt: noon}
)

// Each cell is the role after the row's event, for a copy in the column's role. A dot means no change.
const expectedRoles = `
event      | none        | home    | missing | spare   | visited  | moved    | diverged | unexplained | retired
claimed    | home        | .       | home    | home    | home     | home     | home     | home        | home
restored   | home        | .       | home    | home    | home     | home     | home     | home        | home
accepted   | home        | .       | home    | home    | home     | home     | home     | home        | home
redeployed | home        | .       | home    | home    | home     | home     | home     | home        | home
scaled down| .           | spare   | spare   | .       | .        | .        | .        | .           | .
superseded | .           | retired | retired | .       | .        | .        | .        | .           | .
given up   | .           | retired | retired | .       | .        | .        | .        | .           | .
found      | .           | .       | home    | .       | .        | .        | .        | .           | .
lost       | .           | missing | .       | .       | .        | .        | .        | .           | .
used       | visited     | .       | .       | visited | .        | .        | .        | diverged    | visited
used copy  | moved       | .       | .       | moved   | moved    | .        | .        | moved       | moved
written    | diverged    | .       | .       | .       | .        | .        | .        | diverged    | diverged
changed    | unexplained | .       | .       | .       | .        | .        | .        | .           | unexplained
abandoned  | .           | .       | .       | .       | diverged | diverged | .        | .           | .
sent back  | retired     | .       | .       | .       | retired  | retired  | retired  | .           | .
dismissed  | .           | .       | .       | .       | retired  | retired  | retired  | retired     | .
gone       | .           | .       | .       | none    | none     | none     | none     | none        | none
reviewed   | .           | .       | .       | .       | .        | .        | .        | .           | .
confirmed  | .           | .       | .       | .       | .        | .        | .        | .           | .
followed   | .           | .       | .       | .       | .        | .        | .        | .           | .
surveyed   | .           | .       | .       | .       | .        | .        | .        | .           | .
mirrored   | .           | .       | .       | .       | .        | .        | .        | .           | .`

func cells(line string) (list []string) {
	for cell := range strings.SplitSeq(line, "|") {
		list = append(list, strings.Replace(strings.TrimSpace(cell), "none", "", 1))
	}
	return list
}

func TestEveryPairOfRoleAndEvent(t *testing.T) {
	rows := strings.Split(strings.TrimSpace(expectedRoles), "\n")
	roles, tested := cells(rows[0])[1:], map[EventKind]bool{}
	bystander := Copy{Host: w2, Role: Diverged}
	for _, row := range rows[1:] {
		kind := EventKind(cells(row)[0])
		tested[kind] = true
		for i, want := range cells(row)[1:] {
			if want == "." {
				want = roles[i]
			}
			before := Binding{Copies: []Copy{bystander}}.withCopy(Copy{Host: w1, Role: Role(roles[i])})
			after := before.Apply(Event{Kind: kind, Host: w1})
			if got := after.CopyOn(w1).Role; got != Role(want) {
				t.Errorf("%q makes a copy in the role %q %q, want %q", kind, roles[i], got, want)
			}
			if after.CopyOn(w2) != bystander || before.CopyOn(w1).Role != Role(roles[i]) {
				t.Errorf("%q has changed another copy, or the binding from before it", kind)
			}
		}
	}
	for kind := range roleTransitionsByEvent {
		if !tested[kind] {
			t.Errorf("%q has no row", kind)
		}
	}
}

func TestOnlyAHomeOrASpareKeepsItsDirectory(t *testing.T) {
	home := Binding{Copies: []Copy{{Host: w1, Role: Home, Directory: oldDirectory, Fault: state.DirectoryMountedLate}}}
	for _, c := range []struct {
		event Event
		want  Copy
	}{
		{Event{Kind: DirectoryLost, DirectoryFault: state.DirectoryReplaced}, Copy{w1, Missing, oldDirectory, state.DirectoryReplaced}},
		{Event{Kind: DirectoryFound, Directory: newDirectory}, Copy{w1, Home, newDirectory, ""}},
		{Event{Kind: ScaledDown}, Copy{w1, FormerReplicaHome, oldDirectory, ""}},
		{Event{Kind: HomeSuperseded}, Copy{Host: w1, Role: WritesGivenUp}},
	} {
		c.event.Host = w1
		if diff := cmp.Diff(c.want, home.Apply(c.event).CopyOn(w1)); diff != "" {
			t.Errorf("%s: %s", c.event.Kind, diff)
		}
	}
}
