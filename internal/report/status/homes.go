package status

import (
	"fmt"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
)

// maxUngroupedServices is the maximum number of unconstrained services that get a finding each. If there are more, they
// are grouped by node.
const maxUngroupedServices = 5

// checkUnconstrainedServices adds findings for services that no placement constraint keeps on the node with their data,
// so that the swarm may start them empty elsewhere.
func (j *judge) checkUnconstrainedServices() {
	all := forecast.NewObservedWorld(j.cluster).UnconstrainedDataServices()
	homesOf := func(u forecast.UnconstrainedDataService) string {
		return words.Some(lists.Map(u.Homes, func(n *forecast.Node) string { return n.Name }))
	}
	for _, group := range words.GroupBy(all, func(u forecast.UnconstrainedDataService) string {
		if len(all) > maxUngroupedServices {
			return homesOf(u)
		}
		return u.Service
	}) {
		u, names := group[0], lists.Map(group, func(u forecast.UnconstrainedDataService) string { return u.Service })
		text := fmt.Sprintf("%s could start without its data: no constraint ties it to %s, which holds %s.",
			u.Service, homesOf(u), words.Some(u.SourceIDs))
		if len(group) > 1 {
			text = fmt.Sprintf("%s could start without their data: no constraint ties them to %s.",
				words.Few(names, maxListedNames), homesOf(u))
		}
		text += " After a deployment or a reboot, the swarm may choose another node."
		if len(u.Homes) > 1 { // a constraint can't keep each replica on its own node
			j.note(unconstrainedServicesSummary.topicAbout(names...), diag.DataLeftBehind, "", text,
				"Label those nodes and constrain the service to that label, or create one service for each node.")
			continue
		}
		severity := NeedsHand
		if j.in.Config.Cluster.LenientStatus {
			severity = Note
		}
		j.add(Finding{
			Severity: severity, Code: diag.DataLeftBehind, Text: text, IsUntied: true,
			topic:  unconstrainedServicesSummary.topicAbout(names...),
			Remedy: j.constraintRemedy(names, &u.Homes[0].SwarmNode) + "\n" + state.DeclareDisposableAdvice(u.SourceIDs...),
		})
	}
}

// constraintRemedy returns advice on constraining services to the node with their data: the lines for the stack
// file, and the command that adds the constraint to the first service right away.
func (j *judge) constraintRemedy(services []string, home *state.SwarmNode) string {
	lines := "Only a constraint in the stack file survives a deployment:\n" +
		"$ deploy: {placement: {constraints: [" + j.in.State.Tie(home) + "]}}\n"
	command := health.PinToNodeCommand(j.in.State, j.cluster.Workloads.ServiceByName(services[0]), home)
	if len(services) == 1 {
		return lines + "To tie it now, on a manager: " + command
	}
	return lines + "To tie them now, update each of them on a manager, beginning with: " + command
}

// noteOldDataCopies adds a note for each copy of a service's data on a node other than the one with the current data.
// The notes have no remedy, because requeen can't know whether such a copy contains writes that somebody needs.
func (j *judge) noteOldDataCopies() {
	for _, old := range j.cluster.Locator.UnusedCopiesOutsideHomes() {
		node, measures := old.Node.Declared.Name, "could not be measured"
		if measured := old.Node.Host.Storage.Copy(old.ID); measured != nil && !measured.ChangedAt.IsZero() {
			measures = measured.Words()
		}
		homes := words.Some(lists.Map(old.Hosts, func(h state.HomeHost) string { return h.Name }))
		text := fmt.Sprintf("%s has another copy of %s, which %s. The home of %s is %s.",
			node, old.ID, measures, old.Service, homes)
		j.note(unusedDataCopiesSummary.topicAbout(old.ID+" on "+node), "", "", text, "")
	}
}
