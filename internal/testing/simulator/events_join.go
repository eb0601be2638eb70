package simulator

import "fmt"

// joinEvents declare nodes that are not in the swarm yet.
var joinEvents = []event{
	{usage: "declare-unreachable NAME manager|worker", isHarmful: true, isInstant: true, run: func(r *Run, a arguments) {
		name, role := a.words[0], a.words[1]
		h := &host{name: name, address: r.backend.AddHost(name), isManager: role == "manager", isEmpty: true, isOff: true}
		r.provision(h)
		r.backend.PowerOff(name)
		r.hosts = append(r.hosts, h)
		r.writeConfiguration(r.configuration() + fmt.Sprintf("\n%s {\n  address = %q\n  role    = %q\n}\n", nodeHeader(name), h.address, role))
	}},
}
