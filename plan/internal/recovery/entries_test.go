package recovery_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/testing/plantest"
)

// TestAClockThatIsAheadMakesNobodyDead: m3 restarts, and the clock here is two hours ahead of all
// hosts'.
func TestAClockThatIsAheadMakesNobodyDead(t *testing.T) {
	for _, ahead := range []time.Duration{0, 2 * time.Hour} {
		cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
		cfg.Cluster.RemoveDownAfter = time.Hour
		plantest.Keep(st, plantest.Aged(time.Hour))
		plantest.DownFor(st, "m3", 2*time.Hour+3*time.Minute)
		for i := range st.Hosts {
			st.Hosts[i].ClockSkew = -ahead
		}
		if p := plantest.Build(t, cfg, st); (len(p.Steps) > 0) != (ahead == 0) {
			t.Errorf("%s ahead: %s", ahead, p.Summary)
		}
	}
}

// TestAReinstalledManagerLeavesNoDeadOne: m3 is installed anew, and the installer has called it
// debian. Beside its entry from before, three of four managers would be up and none could be
// spared for a backup.
func TestAReinstalledManagerLeavesNoDeadOne(t *testing.T) {
	for _, epoch := range []string{"", plantest.CutID} { // a swarm that was recovered once, too
		cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
		fresh := plantest.Aged(time.Hour)
		st.Swarm.Epoch, fresh.Epoch = epoch, epoch
		plantest.Keep(st, fresh)
		plantest.WipedHost(st, "m3")
		st.Host("m3").Hostname = "debian"
		if p := plantest.Build(t, cfg, st); plantest.StepsOf(p) != "demote m3, join m3, remove-node m3" {
			t.Errorf("before it joins, in epoch %q: %s", epoch, p.Summary)
		}
	}

	cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
	plantest.Keep(st, plantest.Aged(time.Hour))
	joined := *plantest.Member(st, "m3")
	joined.ID, joined.Hostname = "anew00000000000000000000", "debian"
	plantest.Drop(st, "m3")
	st.Swarm.Nodes = append(st.Swarm.Nodes, joined)
	h := st.Host("m3")
	h.Hostname, h.Engine.NodeID, h.SwarmDir.NodeID = joined.Hostname, joined.ID, joined.ID
	if p := plantest.Build(t, cfg, st); plantest.StepsOf(p) != "demote m3, remove-node m3" {
		t.Errorf("once it has joined: %s", p.Summary)
	}
}

// TestALostCertificateBesideAnOldEntry: a power cut left the node certificate of a host empty, and the
// swarm still lists what the host was before it was installed anew. A manager joins again all the same,
// and of a worker it is told what to type.
func TestALostCertificateBesideAnOldEntry(t *testing.T) {
	for name, comes := range map[string]bool{"m3": true, "w1": false} {
		cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
		plantest.Keep(st, plantest.Aged(5*time.Hour))
		plantest.GaveUp(st, name, plantest.NoCertificate)
		plantest.Uncertified(st, name)
		old := *plantest.Member(st, name)
		old.ID, old.Reachability, old.ManagerAddr = "old"+name+"000000000000000000000", "", ""
		st.Swarm.Nodes = append(st.Swarm.Nodes, old)
		p := plantest.Build(t, cfg, st)
		told := plantest.Says(p, diag.NodeDiffers, "On "+name+", move that state aside")
		if strings.HasPrefix(plantest.StepsOf(p), "fence "+name+", join "+name) != comes || told == comes {
			t.Errorf("%s: %s; %s", name, plantest.StepsOf(p), plantest.UnmetText(p))
		}
	}
}
