package plantest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

func Build(t *testing.T, cfg *schema.Config, st *state.State) *document.Plan {
	t.Helper()
	p, err := plan.Build(plan.Input{Config: cfg, State: st, Now: ObservedAt, ToolVersion: "test"})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

const CutID = "20250310T025000Z-c0ffee" // of cut

// BackedUp is a backup of m1 that can be restored, of an epoch.
func BackedUp(age time.Duration, epoch string) state.Backup {
	b := Aged(age)
	b.Node, b.NodeID, b.Address, b.Epoch, b.OpenedAt = "m1", IDOf("m1"), "10.0.0.11", epoch, ObservedAt
	b.Raft = *Log("m1", 7, 900)
	b.Raft.Epoch = epoch
	return b
}

// Restoring is what plan -restore gives.
func Restoring(t *testing.T, cfg *schema.Config, st *state.State, id, onto string) *document.Plan {
	t.Helper()
	cfg.Repositories[0].Identity = "/root/identity.txt"
	p, err := plan.Build(plan.Input{Config: cfg, State: st, Now: ObservedAt, ToolVersion: "test", Restore: id, Onto: onto})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// Says tells whether an unmet goal of a code has a text in its reason or remedy.
func Says(p *document.Plan, code, text string) bool {
	return slices.ContainsFunc(p.Unmet, func(u cluster.Unmet) bool { return u.Code == code && strings.Contains(u.Reason+" "+u.Remedy, text) })
}

// PowerCut is a swarm of so many managers whose engines are all down, with the state on their
// disks.
func PowerCut(managers int) (*schema.Config, *state.State) {
	cfg, st := Literal(managers, "state"), Observed(managers)
	cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowForceNewCluster, schema.AllowRestore, schema.AllowStart, schema.AllowUnlock}}
	Lost(st)
	var members []state.Member
	for i := 1; i <= managers; i++ {
		name := fmt.Sprintf("m%d", i)
		Down(st, name)
		members = append(members, state.Member{RaftID: "f" + name, NodeID: IDOf(name), Addr: fmt.Sprintf("10.0.0.1%d:2377", i)})
	}
	for i := range managers {
		st.Hosts[i].SwarmDir.Raft.Members = members
	}
	return cfg, st
}

// Started are the managers whose engines a plan starts as they are.
func Started(p *document.Plan) []string {
	var names []string
	for _, s := range p.Steps {
		if s.Kind == document.Start && p.Recovery != nil && p.Recovery.Rung == document.RungStart {
			names = append(append(names, s.Node), s.With...)
		}
	}
	slices.Sort(names)
	return names
}

// EmptyManagers are three that came back with new disks, with the key of the backups at hand.
func EmptyManagers() (*schema.Config, *state.State) {
	cfg, st := PowerCut(3)
	cfg.Repositories[0].Identity = "/root/identity.txt"
	for _, m := range []string{"m1", "m2", "m3"} {
		Wiped(st, m)
	}
	return cfg, st
}

// Three recoveries, one after the other.
const EpochA, EpochB, EpochC = "20250301T010000Z-aaaaaa", "20250309T010000Z-bbbbbb", "20250310T010000Z-cccccc"

func OfEpoch(age time.Duration, epoch, parent string) state.Backup {
	b := BackedUp(age, epoch)
	b.ParentEpoch, b.Raft.ParentEpoch = parent, parent
	return b
}

// Warns tells whether a hazard of a code has a text in its own or in its remedy.
func Warns(p *document.Plan, code, text string) bool {
	return slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool { return h.Code == code && strings.Contains(h.Text+" "+h.Remedy, text) })
}
