package status

import (
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/state"
)

// mostSingle is how many untied services or old copies get a finding each.
const mostSingle = 5

// untiedServices reports the services that the swarm may start without their data. Many are named by their homes.
func (j *judge) untiedServices() {
	all := forecast.Observed(j.cluster).UntiedServices()
	homesOf := func(u forecast.Untied) string {
		return words.Some(lists.Map(u.Homes, func(n *forecast.Node) string { return n.Name }))
	}
	for _, group := range words.Alike(all, func(u forecast.Untied) string {
		if len(all) > mostSingle {
			return homesOf(u)
		}
		return u.Service
	}) {
		u, names := group[0], lists.Map(group, func(u forecast.Untied) string { return u.Service })
		text := fmt.Sprintf("%s can leave its data: nothing ties it to %s, with %s.", u.Service, homesOf(u), words.Some(u.Data))
		if len(group) > 1 {
			text = fmt.Sprintf("%s can leave their data: nothing ties them to %s.", words.Few(names, mostNamed), homesOf(u))
		}
		text += " A deployment or a reboot may choose another node."
		if len(u.Homes) > 1 { // no constraint ties each replica to its own node
			j.find(Note, diag.DataLeftBehind, "", text, "Give those nodes a label, and the service a constraint on it. Or make one service for each node.")
			continue
		}
		severity := Note
		if j.in.Config.Cluster.StrictStatus {
			severity = NeedsHand
		}
		j.find(severity, diag.DataLeftBehind, "", text, tyingRemedy(names, j.in.State.Tie(&u.Homes[0].SwarmNode)))
	}
}

// tyingRemedy returns the lines for a stack's file, and the command that gives some services a constraint now.
func tyingRemedy(services []string, tie string) string {
	lines := "Only a constraint in the stack's file outlasts a deployment:\n$ deploy: {placement: {constraints: [" + tie + "]}}\n"
	if len(services) == 1 {
		return lines + "To tie it now, on a manager: docker service update --constraint-add " + tie + " " + services[0]
	}
	return lines + "To tie them now, on a manager:\n$ for s in " + strings.Join(services, " ") + "; do docker service update -d --constraint-add " + tie + " $s; done"
}

// oldCopies notes the copies that services have left under their live names.
func (j *judge) oldCopies() {
	all := j.cluster.OldCopies()
	if len(all) > mostSingle {
		rest := lists.Map(all[mostSingle:], func(old cluster.OldCopy) string { return old.ID + "@" + old.Node.Declared.Name })
		defer j.find(Note, "", "", "Further old copies are "+words.List(rest)+".", "")
	}
	for _, old := range all[:min(len(all), mostSingle)] {
		node, place := old.Node.Declared.Name, cluster.PlaceNamed(old.ID)
		text := fmt.Sprintf("%s has an old copy of %s. The data of %s are on %s.", node, old.ID, old.Service, words.Some(lists.Map(old.Hosts, func(h state.HomeHost) string { return h.Name })))
		if measured := old.Node.Host.Storage.Copy(old.ID); measured != nil && !measured.ChangedAt.IsZero() {
			text += " The copy " + measured.Words() + "."
		}
		remedy := fmt.Sprintf("If you need none of it, on %s:\n$ docker ps -aq --filter volume=%s | xargs -r docker rm; docker volume rm %[2]s", node, place.Volume)
		switch {
		case old.HasLost:
			remedy = "To set it aside: requeen apply"
		case place.Path != "":
			remedy = fmt.Sprintf("If you need none of it, empty %s on %s.", place.Path, node)
		}
		j.find(Note, "", "", text, remedy)
	}
}
