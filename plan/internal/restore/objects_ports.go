package restore

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
)

// everywhere are the ports that a service takes on every node.
func everywhere(s state.Spec) []string { return slices.Concat(s.Ports, s.ChosenPorts) }

// contested are the ports that no engine gives to both services. now tells that the second is there, with the ports
// that the swarm has chosen for it.
func contested(s, o state.Spec, now bool) (ports []string) {
	theirs := o.Ports
	if now {
		theirs = everywhere(o)
	}
	for _, port := range slices.Concat(s.Ports, s.HostPorts) {
		if slices.Contains(theirs, port) || slices.Contains(o.HostPorts, port) && slices.Contains(s.Ports, port) {
			ports = append(ports, port)
		}
	}
	return ports
}

// inPorts are ports in a sentence.
func inPorts(ports []string) string {
	return words.Plural(len(ports), "port ", "ports ") + words.List(ports)
}

// freeing is the command by which a living service gives ports up. Docker wants to know those of its containers, and of
// the ones on its own nodes how they are published.
func freeing(o state.Spec, ports []string) string {
	var remove []string
	for _, port := range ports {
		published, protocol, _ := strings.Cut(port, "/")
		if slices.Contains(o.ChosenPorts, port) {
			published = "0"
		}
		for entry := range strings.SplitSeq(o.Fields["ports"].Value, ", ") {
			from, to, _ := strings.Cut(entry, " -> ")
			target, mode, _ := strings.Cut(to, " ")
			number, speaks, _ := strings.Cut(target, "/")
			if from != published || speaks != protocol {
				continue
			}
			if mode == "host" {
				target = fmt.Sprintf("target=%s,protocol=%s,mode=host", number, protocol)
			}
			remove = lists.AppendNew(remove, "--publish-rm "+target)
		}
	}
	return strings.Join(slices.Concat([]string{"docker service update"}, remove, []string{o.Name}), " ")
}

// portsFit says which ports services can't have, or not as they had them. Services are updated before others are made.
func (b *objectsBack) portsFit() {
	planned := lists.Filter(slices.Concat(b.updated, b.made), func(o objectMade) bool { return o.Kind == "service" })
	stay := slices.DeleteFunc(slices.Clone(b.parts.Live), func(o state.Spec) bool {
		return o.Kind != "service" || slices.ContainsFunc(planned, func(s objectMade) bool { return s.Name == o.Name })
	})
	for _, o := range b.updated { // it keeps what the swarm has chosen for it
		if len(o.ChosenPorts) > 0 {
			stay = append(stay, state.Spec{Kind: o.Kind, Name: o.Name, ChosenPorts: o.now.ChosenPorts, Fields: o.now.Fields})
		}
	}
	for i, s := range planned {
		for _, o := range stay {
			if ports := contested(s.Spec, o, true); len(ports) > 0 && o.Name != s.Name {
				b.refuse(s.Spec, fmt.Sprintf("Leave this service out (-exclude=%s), or take %s from %s: %s", s.Part(), words.Plural(len(ports), "the port", "the ports"), o.Name, freeing(o, ports)),
					"Service %s publishes %s, which %s uses now", s.Name, inPorts(ports), o.Name)
			}
		}
		for _, o := range planned[i+1:] {
			if ports := contested(s.Spec, o.Spec, false); len(ports) > 0 {
				b.refuse(s.Spec, fmt.Sprintf("Leave one of them out: -exclude=%s, or -exclude=%s", s.Part(), o.Part()), "Services %s and %s both publish %s in the backup", s.Name, o.Name, inPorts(ports))
			} else if ports := contested(s.Spec, o.now, true); len(ports) > 0 {
				b.refuse(s.Spec, fmt.Sprintf("Take %s from %s first: %s", words.Plural(len(ports), "the port", "the ports"), o.Name, freeing(o.now, ports)),
					"Service %s publishes %s, which %s uses until it is changed back, too", s.Name, inPorts(ports), o.Name)
			}
		}
		if s.now.ID == "" {
			b.chosenPorts(s.Spec, stay)
		}
	}
	b.portsOfNodes(planned, stay)
}

// chosenPorts tells of ports that the swarm chooses anew for a service that is made.
func (b *objectsBack) chosenPorts(s state.Spec, stay []state.Spec) {
	if len(s.ChosenPorts) == 0 {
		return
	}
	gets, why := "may get", ""
	for _, o := range stay {
		if i := slices.IndexFunc(s.ChosenPorts, func(port string) bool { return slices.Contains(slices.Concat(everywhere(o), o.HostPorts), port) }); i >= 0 {
			gets, why = "gets", fmt.Sprintf(": %s uses %s now", o.Name, s.ChosenPorts[i])
		}
	}
	b.plan.Hazards = append(b.plan.Hazards, document.Hazard{Code: diag.NotAsItWas,
		Text:   fmt.Sprintf("Service %s %s another port than %s, which the swarm had chosen for it%s.", s.Name, gets, words.List(s.ChosenPorts), why),
		Remedy: "Point its clients to the new one"}.AsTask(document.TaskRequired, "docker service ls --filter name="+s.Name))
}

// portsOfNodes says where fewer nodes are left than there are tasks that each take the same port of their node.
func (b *objectsBack) portsOfNodes(planned []objectMade, stay []state.Spec) {
	services := slices.Clone(stay)
	var ports []string
	for _, s := range planned {
		services, ports = append(services, s.Spec), append(ports, s.HostPorts...)
	}
	for _, port := range lists.Set(ports) {
		var names []string
		tasks, nodes := 0, map[string]bool{}
		for _, s := range services {
			if !slices.Contains(s.HostPorts, port) {
				continue
			}
			fit := b.takers(s)
			tasks += tasksOf(s, len(fit))
			names = append(names, s.Name)
			for _, id := range fit {
				nodes[id] = true
			}
		}
		if len(nodes) > 0 && tasks > len(nodes) { // where there is none, placed says so
			b.hazard(diag.NotAsItWas, 0, "", "Not all tasks of %s will start: each needs port %s of its node, and %s can run them",
				words.List(names), port, words.Count(len(nodes), "node", "nodes"))
		}
	}
}

// tasksOf is how many tasks a service has that so many nodes can take.
func tasksOf(s state.Spec, nodes int) int {
	if strings.HasPrefix(s.Fields["mode"].Value, state.ModeGlobal) {
		return nodes
	}
	n, err := strconv.Atoi(s.Fields["replicas"].Value)
	if err != nil || s.Fields["mode"].Value != state.ModeReplicated { // not all tasks of a job run at once
		return 1
	}
	return n
}
