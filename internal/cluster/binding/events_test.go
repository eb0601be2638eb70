package binding

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/requeen/requeen/internal/state"
)

// The simulator's scripts cover whole histories. These tests have those that it can't make.

func atHome() Binding {
	return Binding{Copies: []Copy{{Host: w1, Role: Home, Directory: oldDirectory}}, WritesReviewedAt: noon.Add(-time.Hour), Writers: state.WrittenByService}
}

func running(host state.HomeHost, directory state.DirectoryIdentity) Node {
	return Node{Host: host, IsDeclared: true, HasAssignedTask: true, HasRunningTask: true, HasLocalFiles: true,
		Directory: &state.LocalDirectory{Identity: directory}, DirectoryCreatedAt: directory.BornAt}
}

func after(b Binding, o Observation) Binding {
	o.At = noon
	for _, e := range DeriveEvents(b, o) {
		b = b.Apply(e)
	}
	return b
}

func TestNothingChangesWithoutEvidence(t *testing.T) {
	for _, role := range []Role{FormerReplicaHome, PossiblyMovedByHand, Diverged, HasUnexplainedWrites, WritesGivenUp} {
		b := atHome().Apply(Event{Kind: DirectoryLost, Host: w1, DirectoryFault: state.DirectoryReplaced}).withCopy(Copy{Host: w2, Role: role})
		o := Observation{Nodes: []Node{{Host: w1, IsDeclared: true}, {Host: w2, IsDeclared: true, IsSwarmMember: true}}}
		if events := DeriveEvents(b, o); len(events) > 0 {
			t.Errorf("%s: hosts that were not observed cause %+v", role, events)
		}
		if v := b.Verdict(o); len(v.FaultyDirectories) != 1 || role.IsConflict() != (len(v.ConflictingCopies) == 1) {
			t.Errorf("%s: the verdict is %+v", role, v)
		}
	}
}

func TestARestoreVouchesOnlyForTheDirectoryThatItHasFilled(t *testing.T) {
	filled := state.DirectoryIdentity{Inode: "3", BornAt: noon.Add(-time.Minute)}
	for name, c := range map[string]struct {
		restore Restore
		now     state.DirectoryIdentity
		want    Role
	}{
		"it is still there":                           {Restore{Directory: filled}, filled, Home},
		"also after a recovery":                       {Restore{Directory: filled, IsBeforeRecovery: true}, filled, Home},
		"it was replaced":                             {Restore{Directory: filled}, newDirectory, Missing},
		"the host has recorded none":                  {Restore{}, newDirectory, Home},
		"none, and the swarm was recovered meanwhile": {Restore{IsBeforeRecovery: true}, newDirectory, Missing},
	} {
		n := running(w1, c.now)
		n.BackedUpFiles = state.Absent // as after a rollback to a much older backup
		c.restore.ID, c.restore.Host = "20260105T115900Z-aaaaaa", w1
		if got := after(atHome(), Observation{Nodes: []Node{n}, Restores: []Restore{c.restore}}).CopyOn(w1).Role; got != c.want {
			t.Errorf("%s: the copy is %s, want %s", name, got, c.want)
		}
	}
}

func TestARestoreOnAnUnobservedHostKeepsItsShare(t *testing.T) {
	share := Copy{Host: w1, Role: Home, Directory: state.DirectoryIdentity{Share: "nfs nas:/x"}}
	o := Observation{Nodes: []Node{{Host: w1, IsDeclared: true}}, Restores: []Restore{{ID: "1", Host: w1, Directory: newDirectory}}}
	if diff := cmp.Diff([]Copy{share}, after(Binding{Copies: []Copy{share}}, o).Copies); diff != "" {
		t.Error(diff)
	}
}

func TestAnUpgradeRaisesNoAlarmForAMirror(t *testing.T) {
	mirror := Node{Host: w2, IsDeclared: true, HasLocalFiles: true, LastWriteAt: noon.Add(-time.Minute)}
	visited := mirror
	visited.HasServiceUsedCopy, visited.NewestContainerCreatedAt = true, noon.Add(-2*time.Minute)
	reviewed := visited
	reviewed.NewestContainerCreatedAt = noon.Add(-2 * time.Hour)
	for name, c := range map[string]struct {
		writers state.DirectoryWriters
		other   Node
		want    Role
	}{
		"an older release has recorded the home":  {"", mirror, None},
		"but a container shows a failover":        {"", visited, Diverged},
		"this release has seen no mirror":         {state.WrittenByService, mirror, HasUnexplainedWrites},
		"a container counts also beside a mirror": {state.WrittenByOtherPrograms, visited, Diverged},
		"but not one from before the last review": {state.WrittenByOtherPrograms, reviewed, None},
	} {
		b := atHome()
		b.Writers = c.writers
		o := Observation{Nodes: []Node{running(w1, oldDirectory), c.other}}
		if got := after(after(b, o), o).CopyOn(w2).Role; got != c.want {
			t.Errorf("%s: the other copy is %q, want %q", name, got, c.want)
		}
	}
}

func TestEveryTaskNeedsAShareThatHasReplacedItsHome(t *testing.T) {
	mounted := running(w1, state.DirectoryIdentity{Share: "nfs nas:/x"})
	mounted.HasAssignedTask, mounted.HasRunningTask, mounted.BackedUpFiles = false, false, state.Present
	bare := running(w2, newDirectory)
	bare.BackedUpFiles = state.Absent
	o := Observation{Nodes: []Node{mounted, bare}}
	want := Verdict{FaultyDirectories: []state.HomeDirectory{{Node: "w2", Fault: state.DirectoryNotMounted}}}
	if diff := cmp.Diff(want, after(atHome(), o).Verdict(o), cmpopts.EquateEmpty()); diff != "" {
		t.Error(diff)
	}
}

func TestADirectoryThatAShareHasHiddenIsNoHome(t *testing.T) {
	share := state.DirectoryIdentity{Share: "nfs nas:/x"}
	idle := running(w1, share)
	idle.HasAssignedTask, idle.HasRunningTask = false, false
	b := atHome().withCopy(Copy{Host: w2, Role: Home, Directory: share})
	b = after(b, Observation{Nodes: []Node{idle, running(w2, share)}})
	b = after(b, Observation{Nodes: []Node{running(w1, oldDirectory)}})
	if c := b.CopyOn(w1); c.Fault != state.DirectoryNotMounted {
		t.Errorf("after a boot without the mount, the copy is %+v", c)
	}
}

func TestLeavingTheSwarmEndsNoConflict(t *testing.T) {
	b := atHome().withCopy(Copy{Host: w2, Role: LastUsedOutsideHome})
	o := Observation{Nodes: []Node{running(w1, oldDirectory), {Host: w2, IsDeclared: true, HasLocalFiles: true}}}
	if role := after(b, o).CopyOn(w2).Role; role != Diverged {
		t.Errorf("the copy is %q", role)
	}
}

func TestOnlyAnApprovalMarksADirectoryAsMirrored(t *testing.T) {
	nodes := []Node{running(w1, oldDirectory), {Host: w2, IsDeclared: true, HasLocalFiles: true}}
	for want, o := range map[state.DirectoryWriters]Observation{
		state.WrittenByOtherPrograms: {Nodes: nodes, IsUsedCopyApproved: true},
		state.WrittenByService:       {Nodes: nodes, Restores: []Restore{{ID: "1", Host: w1, Directory: oldDirectory}}},
	} {
		if b := after(atHome().withCopy(Copy{Host: w2, Role: HasUnexplainedWrites}), o); b.Writers != want || b.CopyOn(w2).Role != WritesGivenUp {
			t.Errorf("want the writers %q: %+v", want, b)
		}
	}
}

func TestOnlyAPersonsConstraintSendsAServiceHome(t *testing.T) {
	seenAt := noon.Add(-time.Hour)
	for name, c := range map[string]struct {
		definedAt time.Time
		isAllowed bool
		want      Role
	}{
		"a new constraint excludes the node":       {seenAt, false, WritesGivenUp},
		"the swarm has brought the service back":   {seenAt, true, LastUsedOutsideHome},
		"the constraint has come from an old spec": {noon, false, Diverged},
	} {
		b := atHome().Apply(Event{Kind: UsedOutsideHome, Host: w2, At: seenAt})
		other := Node{Host: w2, IsDeclared: true, IsSwarmMember: true, MeetsConstraints: c.isAllowed, HasLocalFiles: true}
		o := Observation{Service: ServiceFacts{CreatedOrRecoveredAt: c.definedAt}, Nodes: []Node{running(w1, oldDirectory), other}}
		if got := after(b, o).CopyOn(w2).Role; got != c.want {
			t.Errorf("%s: the copy is %q, want %q", name, got, c.want)
		}
	}
}
