package plantest

import (
	"fmt"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

func (d *Disaster) Strike(i int, what string) {
	h, k := &d.St.Hosts[i], &d.Disks[i]
	empty := state.SwarmDir{Presence: state.Absent, FreeBytes: 20_000_000_000, FreeInode: 1_000_000}
	switch {
	case what == "dies":
		k.Off = true
	case what == "returns" && k.Off: // with its engine down
		k.Off, k.Up, k.sealed = false, false, false
	case what == "leaves" && !k.Off: // docker swarm leave -force, or its directory is removed
		h.SwarmDir, k.Log, k.Forgot = empty, Content{}, false
	case what == "is installed anew":
		h.SwarmDir, h.Recoveries, h.Runs, *k = empty, nil, nil, disk{Up: true}
	case what == "is joined by hand" && !k.Off && k.Up && h.NodeID() == "" && !h.SwarmDir.HasRaft && len(d.Live()) == 1:
		d.joinByHand(i)
	case what == "loses power with all others":
		for j := range d.Disks {
			d.Disks[j].Up, d.Disks[j].Forgot = false, false
		}
	}
}

// joinByHand lets a host join the swarm that answers as a new manager, also where a recovery holds it.
func (d *Disaster) joinByHand(i int) {
	h, l := &d.St.Hosts[i], d.swarm(d.Live()[0])
	d.news++
	id := fmt.Sprintf("new%d%s00000000000000", d.news, h.Name)
	d.Disks[i].Log = Content{l.Epoch, d.Disks[d.running(l.Epoch)[0]].Log.Index}
	h.SwarmDir = Host(h.Name, h.Address, "manager").SwarmDir
	h.SwarmDir.NodeID, h.SwarmDir.CertificateSHA256 = id, "certificate-of-"+id
	l.Members = append(l.Members, id)
	l.list(state.SwarmNode{ID: id, Hostname: h.Name, Role: "manager", Availability: "active", Addr: h.Address, EngineVersion: "28.5.2"})
}

// Obeys does by hand what a plan asks for: of two sides it moves the last one's directory aside,
// and it removes a hold.
func (d *Disaster) Obeys(p *document.Plan) (any bool) {
	for i := range d.St.Hosts {
		h := &d.St.Hosts[i]
		if Says(p, diag.NotHealthy, "There are two versions of the swarm") && Says(p, diag.NotHealthy, d.Disks[i].Log.Epoch+" on "+h.Name+". ") {
			d.Strike(i, "leaves")
			return true
		}
		for j := range h.Recoveries {
			r := &h.Recoveries[j]
			if r.Held && Says(p, diag.LeftoverStuck, "On "+h.Name+": rm /var/lib/requeen/recoveries/"+r.ID+"/hold") {
				r.Held, any = false, true
			}
		}
	}
	return any
}
