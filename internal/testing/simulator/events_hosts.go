package simulator

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// hostEvents are what happens to hosts, the swarm and the storage.
var hostEvents = []event{
	{usage: "hosts 1|3 0|1|2|3|27", run: (*Run).createHosts},
	{usage: "prefer HOST", weight: 2, run: func(r *Run, a arguments) { r.backend.Prefer(a.host.name) }},
	{usage: "drain-briefly HOST", weight: 3, needsManager: true, requires: takesTasks, run: func(r *Run, a arguments) {
		r.docker("node update --availability drain " + a.host.name)
		r.backend.Settle()
		r.docker("node update --availability active " + a.host.name)
	}},
	{usage: "reboot HOST", weight: 2, requires: isInSwarm, run: func(r *Run, a arguments) {
		r.backend.PowerOff(a.host.name)
		r.backend.Settle()
		r.backend.PowerOn(a.host.name)
	}},
	{usage: "power-off HOST", weight: 1, isHarmful: true, requires: isInSwarm, run: func(r *Run, a arguments) {
		a.host.isOff = true
		r.backend.PowerOff(a.host.name)
	}},
	{usage: "stop-docker HOST", isHarmful: true, requires: isInSwarm, run: func(r *Run, a arguments) {
		r.backend.StopDocker(a.host.name)
	}},
	{usage: "power-on HOST", weight: 2, requires: func(_ *Run, a arguments) bool { return a.host.isOff },
		run: func(r *Run, a arguments) { r.powerOn(a.host) }},
	{usage: "reinstall HOST", weight: 3, isHarmful: true, requires: isInSwarm, run: func(r *Run, a arguments) {
		stored := r.storedWrites()
		r.backend.Reinstall(a.host.name)
		a.host.isEmpty, a.host.lacksShare, a.host.mishap = true, false, ""
		delete(r.maintenance.before, a.host)
		r.provision(a.host)
		r.destroyed = slices.Concat(r.destroyed, a.host.deleted, without(stored, r.storedWrites()))
		r.forgetLostCopies()
	}},
	{usage: "stop-provisioning", run: func(r *Run, _ arguments) { r.provisionsNoDirectories = true }},
	{usage: "replace HOST", weight: 1, isHarmful: true, run: (*Run).replaceHost,
		requires: func(r *Run, a arguments) bool { return isInSwarm(r, a) && a.host != r.hosts[0] }}, // that has the schedule
	{usage: "readdress HOST NAME", isHarmful: true, run: func(r *Run, a arguments) {
		successor := r.addSuccessor(a.host, a.words[0])
		r.hosts = append(r.hosts, successor)
		r.setAttribute(nodeHeader(a.host.name), "address", strconv.Quote(successor.address))
		r.setAttribute("cluster", "prune_nodes", "true")
	}},
	{usage: "wipe-managers", weight: 2, isHarmful: true, run: func(r *Run, _ arguments) {
		for _, h := range lists.Filter(r.hosts, func(h *host) bool { return h.isManager && !h.isOff }) {
			h.isEmpty = true
			r.backend.WipeSwarmDirectory(h.name)
		}
	}},
	{usage: "lose-quorum HOST", weight: 1, isHarmful: true, requires: canLoseQuorum, run: func(r *Run, a arguments) {
		for _, h := range lists.Filter(r.hosts, func(h *host) bool { return h.isManager && h != a.host }) {
			h.isEmpty = true
			r.backend.WipeSwarmDirectory(h.name)
		}
	}},
	{usage: "rejoin HOST", weight: 1, isHarmful: true, needsManager: true, run: func(r *Run, a arguments) {
		r.must(r.backend.Docker(a.host.name, "swarm", "leave"))
		r.backend.Settle()
		r.docker("node rm --force " + a.host.name)
		r.must(r.backend.Join(a.host.name, false))
	}, requires: func(r *Run, a arguments) bool { return takesTasks(r, a) && !a.host.isManager }},
	{usage: "set-hostname HOST NAME", isHarmful: true, run: func(r *Run, a arguments) { r.backend.SetHostname(a.host.name, a.words[0]) }},
	{usage: "exchange-addresses HOST NAME", isHarmful: true, run: func(r *Run, a arguments) {
		other := lists.Find(r.hosts, func(h *host) bool { return h.name == a.words[0] })
		a.host.address, other.address = other.address, a.host.address
		r.backend.ExchangeAddresses(a.host.name, other.name)
	}},
	{usage: "declare-address HOST", run: func(r *Run, a arguments) {
		r.setAttribute(nodeHeader(a.host.name), "address", strconv.Quote(a.host.address))
	}},
	{usage: "unmount-share HOST", weight: 1, needsManager: true, isHarmful: true, run: func(r *Run, a arguments) {
		a.host.lacksShare = true
		r.backend.SetShareMounted(a.host.name, false)
		for _, t := range r.backend.Tasks() { // as after a reboot
			if s := r.serviceOf(t); s.kind == kindShare && t.Host == a.host.name {
				r.update(s, "--force")
			}
		}
	}, requires: func(r *Run, a arguments) bool { return isInSwarm(r, a) && r.usesShare() }},
	{usage: "mount-share HOST", weight: 2, run: func(r *Run, a arguments) { r.mountShare(a.host) },
		requires: func(_ *Run, a arguments) bool { return a.host.lacksShare && !a.host.isOff }},
	{usage: "erase-labels", weight: 1, needsManager: true, run: func(r *Run, _ arguments) {
		r.must(r.backend.EraseSwarmLabels(r.manager().name))
	}},
	{usage: "set-label NAME TEXT", isHarmful: true, needsManager: true, run: func(r *Run, a arguments) {
		r.must(r.backend.SetSwarmLabel(r.manager().name, a.words[0], strings.Join(a.words[1:], " ")))
	}},
	{usage: "old-labels", needsManager: true, run: (*Run).replaceRecordWithLegacyLabels},
	{usage: "storage down|up", weight: 1, isHarmful: true, isInstant: true, run: func(r *Run, a arguments) {
		r.isStorageDown = a.words[0] == "down"
		r.backend.SetStorageDown(r.isStorageDown)
	}},
}

func isInSwarm(_ *Run, a arguments) bool  { return !a.host.isOff && !a.host.isEmpty }
func takesTasks(r *Run, a arguments) bool { return isInSwarm(r, a) && !a.host.isDrained }

func canLoseQuorum(r *Run, a arguments) bool {
	return a.host.isManager && lists.Count(r.hosts, func(h *host) bool { return h.isManager && !h.isOff && !h.isEmpty }) == 3
}

// createHosts makes a swarm of the managers m1, m2, … and the workers w1, w2, …
func (r *Run) createHosts(a arguments) {
	for i, prefix := range []string{"m", "w"} {
		count, _ := strconv.Atoi(a.words[i]) // one of the choices
		for number := range count {
			h := &host{name: fmt.Sprint(prefix, number+1), isManager: prefix == "m"}
			h.address, r.hosts = r.backend.AddHost(h.name), append(r.hosts, h)
			r.must(r.backend.Join(h.name, h.isManager))
		}
	}
}

// provision gives a host the directories and the share that services mount, as configuration management would.
func (r *Run) provision(h *host) {
	for _, s := range r.services {
		switch {
		case s.kind == kindBind && !r.provisionsNoDirectories:
			r.backend.MakeDirectory(h.name, s.directory())
		case s.kind == kindAgent:
			r.backend.MakeDirectory(h.name, "/var/log")
		case s.kind == kindShare && !h.lacksShare:
			r.backend.SetShareMounted(h.name, true)
		}
	}
}

// mountShare mounts the share late. Running tasks keep the bare mount point.
func (r *Run) mountShare(h *host) {
	covered := lists.Map(r.backend.Files(h.name), path.Base)
	h.lacksShare = false
	r.backend.SetShareMounted(h.name, true)
	for _, s := range r.services {
		if s.kind == kindShare { // the mount hides the host's writes, unless a task shows them
			shown := slices.Concat(lists.Map(r.tasksOf(s), Task.writes)...)
			s.diverged = without(s.diverged, without(covered, shown))
		}
	}
}

func (r *Run) powerOn(h *host) {
	h.isOff = false
	r.backend.PowerOn(h.name)
}

// addSuccessor boots an empty host that is to take another one's place.
func (r *Run) addSuccessor(old *host, name string) *host {
	successor := &host{name: name, address: r.backend.AddHost(name), isEmpty: true, isManager: old.isManager, isDrained: old.isDrained}
	r.provision(successor)
	return successor
}

// replaceHost loses a host for good, and declares a successor with another name and address.
func (r *Run) replaceHost(a arguments) {
	stored := r.storedWrites()
	r.backend.PowerOff(a.host.name)
	successor := r.addSuccessor(a.host, a.host.name+"b")
	r.hosts[slices.Index(r.hosts, a.host)] = successor
	r.destroyed = slices.Concat(r.destroyed, a.host.deleted, without(stored, r.storedWrites()))
	r.declareSuccessor(a.host, successor)
	r.forgetLostCopies()
}
