package recovery

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/plan/internal/restore"
)

// running tells what the new cluster does to what runs (safety rule 15): it
// compares the tasks of the state that is brought back, nil where they could not
// be read, with the containers on every host.
func (p *newClusterContainerAnalyzer) running(store *state.Store, replaced []string) {
	step := 0
	for _, s := range p.Plan.Steps {
		if s.Kind == document.Init {
			step = s.ID
		}
	}
	p.unknownContainers(step, store)
	if store == nil {
		return
	}
	p.Plan.Recovery.Containers = p.endings(store, replaced)
	p.endingHazards(step, p.Plan.Recovery.Containers)
	p.repeatHazards(step, store)
	p.serviceHazards(step, store)
	p.sharedHazards(step, store)
}

// endings are the containers that end, sorted by node and name. replaced are the services whose anonymous volumes
// are restored: they are scaled to 0, which removes their containers.
func (p *newClusterContainerAnalyzer) endings(store *state.Store, replaced []string) []document.Ending {
	tasks := map[string]state.Task{}
	for _, t := range store.Tasks {
		tasks[t.ID] = t
	}
	services := map[string]bool{}
	for _, s := range store.Services {
		services[s.ID] = true
	}
	stopped := map[string]bool{} // whose engine the plan stops
	for _, s := range p.Plan.Steps {
		n := p.Cluster.Membership.Node(s.Node)
		stopped[s.Node] = stopped[s.Node] || s.Kind.HoldsEngine() && n != nil && !n.Fresh()
	}
	var list []document.Ending
	for _, n := range p.Cluster.Membership.Nodes {
		for _, c := range n.Host.Containers {
			e := document.Ending{Node: n.Declared.Name, Container: c.ID, Name: c.Name, Service: c.ServiceName, Task: c.TaskID, Running: hosts.IsContainerUp(c), Restarts: services[c.ServiceID]}
			t, known := tasks[c.TaskID]
			switch {
			case !known || t.NodeID != n.NodeID() || slices.Contains(replaced, c.ServiceName):
				e.Fate, e.AnonymousVolumes = document.FateRemoved, slices.Clone(c.AnonymousVolumes)
			case e.Running && (stopped[n.Declared.Name] || t.DesiredState == "shutdown" || t.DesiredState == "remove"):
				e.Fate = document.FateStopped
			default:
				continue
			}
			list = append(list, e)
		}
	}
	slices.SortStableFunc(list, func(a, b document.Ending) int {
		return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Name, b.Name))
	})
	return list
}

func (p *newClusterContainerAnalyzer) endingHazards(step int, list []document.Ending) {
	var hosts []string
	volumes, of := 0, []string{}
	for len(list) > 0 {
		node := list[0].Node
		var removed, replaced []string
		stopped := 0
		for ; len(list) > 0 && list[0].Node == node; list = list[1:] {
			e := list[0]
			if volumes += len(e.AnonymousVolumes); len(e.AnonymousVolumes) > 0 {
				of = append(of, e.Name+" on "+e.Node)
			}
			switch {
			case e.Fate == document.FateRemoved && e.Running && e.Restarts:
				replaced = append(replaced, e.Name)
			case e.Fate == document.FateRemoved && e.Running:
				removed = append(removed, e.Name)
			case e.Fate == document.FateStopped:
				stopped++
			}
		}
		if text := endingText(node, removed, replaced, stopped); text != "" {
			hosts = append(hosts, text)
		}
	}
	if len(hosts) > 0 {
		p.AddHazard(diag.ContainersEnd, step, "", "The new cluster stops these containers. %s", strings.Join(hosts, ". "))
	}
	if volumes > 0 {
		p.AddHazard(diag.VolumesKept, step, "", "%s of removed containers %s kept: %s", words.Count(volumes, "anonymous volume", "anonymous volumes"), words.Plural(volumes, "is", "are"), words.Some(of))
	}
}

func endingText(host string, removed, replaced []string, stopped int) string {
	var parts []string
	if len(removed) > 0 {
		parts = append(parts, fmt.Sprintf("%s removed for good, because the recovered swarm does not have %s (%s)", containersAre(len(removed)), words.Plural(len(removed), "its service", "their services"), words.Some(removed)))
	}
	if len(replaced) > 0 {
		parts = append(parts, fmt.Sprintf("%s replaced by %s (%s)", containersAre(len(replaced)), words.Plural(len(replaced), "a new one", "new ones"), words.Some(replaced)))
	}
	if stopped > 0 {
		parts = append(parts, fmt.Sprintf("%s stopped and then started again", containersAre(stopped)))
	}
	if len(parts) == 0 {
		return ""
	}
	return host + ": " + strings.Join(parts, "; ")
}

func containersAre(n int) string { return words.Count(n, "container is", "containers are") }

// over tells whether a task has come to its end, or is to.
func over(t state.Task) bool {
	switch t.State {
	case "complete", "shutdown", "failed", "rejected", "remove", "orphaned":
		return true
	}
	return t.DesiredState == "shutdown" || t.DesiredState == "remove"
}

// repeatHazards tells of jobs that had not ended and of which no container is left
// that says how they did, and of updates.
func (p *newClusterContainerAnalyzer) repeatHazards(step int, store *state.Store) {
	seen := map[string]bool{}
	for _, n := range p.Cluster.Membership.Nodes {
		for _, c := range n.Host.Containers {
			seen[c.TaskID] = true
		}
	}
	again := map[string]bool{}
	for _, t := range store.Tasks {
		if t.Job && (!over(t) && !seen[t.ID] || t.State == "failed") {
			again[t.ServiceID] = true
		}
	}
	var jobs, updates, parts []string
	for _, s := range store.Services {
		if a := state.FindApplication(store.Applications, s.Name); again[s.ID] && (a == nil || !a.HasEnded()) {
			jobs = append(jobs, s.Name)
		}
		if s.Updating {
			updates = append(updates, s.Name)
		}
	}
	if len(jobs) > 0 {
		parts = append(parts, fmt.Sprintf("%s unfinished %s (%s) may run a second time", one(len(jobs)), words.Plural(len(jobs), "job", "jobs"), words.Some(words.Quoted(jobs))))
	}
	if len(updates) > 0 {
		parts = append(parts, fmt.Sprintf("%s unfinished service %s (%s)", one(len(updates)), words.Plural(len(updates), "update continues", "updates continue"), words.Some(words.Quoted(updates))))
	}
	if len(parts) > 0 {
		p.AddHazard(diag.WorkRepeats, step, "", "%s", strings.Join(parts, ". "))
	}
}

// serviceHazards say what becomes of the services that did not run as their specs asked for.
func (p *newClusterContainerAnalyzer) serviceHazards(step int, store *state.Store) {
	var finished, failed, global, retried, periodic []string
	for _, a := range store.Applications {
		switch {
		case a.Reverted:
			p.Plan.Hazards = append(p.Plan.Hazards, restore.RevertedHazard(a.Name, a.Image))
		case a.StaysFinished() && a.Ended:
			failed = append(failed, a.Name)
		case a.StaysFinished():
			finished = append(finished, a.Name)
		case a.HasEnded() && strings.HasPrefix(a.Mode, state.ModeGlobal):
			global = append(global, a.Name)
		case a.IsToRun() && len(a.Tasks) == 0 && !a.StoppedServer:
			retried = append(retried, a.Name)
		case a.IsBetweenRuns():
			periodic = append(periodic, a.Name)
		}
	}
	if len(finished) > 0 {
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.ServiceAdapted, Step: step,
			Text:   fmt.Sprintf("%s had finished, and %s 0 replicas so that no task runs again.", restore.Services(finished), words.Plural(len(finished), "gets", "get")),
			Remedy: "The next deployment runs such a service again, and so does: docker service scale " + finished[0] + "=1"})
	}
	for _, name := range failed {
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.ServiceAdapted, Step: step, Remedy: "To run it again",
			Text: "Service " + name + " had failed, and its restart condition is none. It gets 0 replicas so that no task runs again.",
		}.AsTask(document.TaskOptional, "docker service scale "+name+"=1"))
	}
	if len(global) > 0 {
		p.AddHazard(diag.WorkRepeats, step, "", "%s had ended, but a global service may run again on every node", restore.Services(global))
	}
	if len(periodic) > 0 {
		p.AddHazard(diag.WorkRepeats, step, "", "%s may run again before the restart delay has passed",
			restore.Services(periodic))
	}
	if len(retried) > 0 {
		p.AddHazard(diag.WorkRepeats, step, "", "%s had stopped, and may start again", restore.Services(retried))
	}
}

// one is a number at the beginning of a sentence.
func one(n int) string {
	if n == 1 {
		return "One"
	}
	return strconv.Itoa(n)
}

// sharedHazards tells of nodes that can't be reached, assumed dead or not, whose
// tasks write to places that their replacements may see too.
func (p *newClusterContainerAnalyzer) sharedHazards(step int, store *state.Store) {
	services := map[string]state.StoreService{}
	for _, s := range store.Services {
		if s.Moves && len(s.Writable) > 0 {
			services[s.ID] = s
		}
	}
	tasks, known := map[string][]state.Task{}, knownNodes(store)
	for _, t := range store.Tasks {
		if _, writes := services[t.ServiceID]; writes && !over(t) {
			tasks[t.NodeID] = append(tasks[t.NodeID], t)
		}
	}
	for _, n := range p.Cluster.Membership.Nodes {
		if !cluster.MayStillRun(p.Cluster.Declared, n) || n.InTouch() {
			continue
		}
		var places []string
		for _, id := range known.of(n) {
			for _, t := range tasks[id] {
				for _, m := range services[t.ServiceID].Writable {
					places = lists.AppendIfAbsent(places, fmt.Sprintf("%s (%s)", m.Source, services[t.ServiceID].Name))
				}
			}
		}
		if len(places) > 0 {
			p.AddHazard(diag.SharedMounts, step, n.Declared.Name, "%s can't be reached and may still be running. Its containers may write to the same places as their replacements: %s", n.Declared.Name, words.Some(places))
		}
	}
}

// logNodes are the nodes that a log knows, by address and by hostname.
type logNodes struct{ at, named map[string][]string }

func knownNodes(store *state.Store) logNodes {
	l := logNodes{map[string][]string{}, map[string][]string{}}
	for _, id := range slices.Sorted(maps.Keys(store.Nodes)) {
		n := store.Nodes[id]
		at := cluster.Canonical(state.HostOf(n.Addr))
		l.at[at], l.named[n.Hostname] = append(l.at[at], id), append(l.named[n.Hostname], id)
	}
	return l
}

// of are the IDs by which a log knows a declared node: by the ID, else by address or
// hostname, for its host says nothing.
func (l logNodes) of(n *cluster.Node) []string {
	switch own := n.NodeID(); {
	case n.Entry != nil:
		return []string{n.Entry.ID}
	case own != "":
		return []string{own}
	}
	list := slices.Clone(l.named[n.Declared.Name])
	if net.ParseIP(n.Declared.Address) != nil {
		list = append(list, l.at[cluster.Canonical(n.Declared.Address)]...)
	}
	return lists.SortedUnique(list)
}

// unknownContainers says what could not be compared.
func (p *newClusterContainerAnalyzer) unknownContainers(step int, store *state.Store) {
	var hosts []string
	for _, n := range p.Cluster.Membership.Nodes {
		if n.Host.ContainersLooked != state.Present && !n.Host.Service.Stopped() && n.Host.SwarmDir.Presence != state.Absent {
			hosts = append(hosts, n.Declared.Name)
		}
	}
	switch {
	case store == nil:
		p.AddHazard(diag.ContainersUnknown, step, "", "The tasks of the recovered swarm could not be read from this "+
			"machine, so it is not known yet which containers will stop")
	case len(hosts) > 0:
		p.AddHazard(diag.ContainersUnknown, step, "", "%s could not be checked, "+
			"so the new cluster may stop containers that this plan does not list", words.List(hosts))
	}
}
