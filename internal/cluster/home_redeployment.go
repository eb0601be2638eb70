package cluster

import (
	"cmp"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// A deployment's script may fill a directory just before it creates the service, or the first task creates the directory.
const (
	preparationTime = 30 * time.Second
	firstStartTime  = 30 * time.Minute // includes pulling the image
)

// isRedeployed reports whether the service was removed and created again since its data were last seen, with no alarm open.
func (c *directoryCheck) isRedeployed() bool {
	since := c.home.ServiceCreatedAt
	if since.IsZero() {
		if newest := c.NewestCopy(c.data.id, isGoodCopy); newest != nil {
			since = newest.Held.TakenAt
		}
	}
	hasLoss := slices.ContainsFunc(c.home.Faults(), func(d state.HomeDirectory) bool { return d.Fault.IsCertain() })
	isNewService := !since.IsZero() && c.data.service.CreatedAt.After(since)
	hasOpenAlarm := hasLoss || c.home.IsUndecided || c.awaitsUncheckedData()
	return isNewService && !hasOpenAlarm && !c.hasSuspectCopy(c.data.id)
}

// awaitsUncheckedData reports whether a restore has created the service while its data could not be checked, and the
// service has not run as planned since. It is then expected to find those data.
func (c *directoryCheck) awaitsUncheckedData() bool {
	return slices.ContainsFunc(cmp.Or(c.Observed.Swarm.Owed, &state.Owed{}).Debts, func(d state.Debt) bool {
		return d.Name == c.data.service.Name && d.HasUncheckedData
	})
}

// isRenewed reports whether the service was deployed again with new data in a node's directory.
func (c *directoryCheck) isRenewed(n *Node, entry state.HomeDirectory, now *state.LocalDirectory) bool {
	id, isFirstSeen := c.data.id, entry == state.HomeDirectory{Node: entry.Node}
	isOther := !now.Identity.Equal(entry.Identity) && (!isFirstSeen || c.isNewerThanBackup(n))
	if !isOther || !c.isRedeployed() || !c.belongsToDeployment(n) {
		return false
	}
	isNewVolume := PlaceNamed(id).Volume != "" && now.Files != nil && !now.Files.IsCopied
	return isNewVolume || now.IsUnlisted || c.hasBackedUpFiles(id, now.Files, c.Baseline(id, n)) == state.Absent
}

// belongsToDeployment reports whether a node's directory is known to have been created with the service. An older one
// may have replaced the data under the former service. The times of its files can't disprove that, since the new
// service may have rewritten them all. n may be nil.
func (c *directoryCheck) belongsToDeployment(n *Node) bool {
	if n == nil {
		return false
	}
	id, manager := c.data.id, cmp.Or(c.Observed.Host(c.Observed.Swarm.SeenFrom), &state.Host{})
	createdAt := c.data.service.CreatedAt.Add(-manager.ClockSkew)
	bornAt := n.bornAt(id)
	return bornAt.After(createdAt.Add(-preparationTime)) && bornAt.Before(createdAt.Add(firstStartTime))
}

// deployedOn returns the hosts on which the service runs. If it runs nowhere, as after a crash or at 0 replicas, that
// is the only host on which its deployment has created the volume.
func (c *directoryCheck) deployedOn() []state.HomeHost {
	if len(c.data.running) > 0 || PlaceNamed(c.data.id).Volume == "" {
		return c.data.running
	}
	if holders := lists.Filter(c.Nodes, c.belongsToDeployment); len(holders) == 1 {
		return []state.HomeHost{hostOf(holders[0])}
	}
	return nil
}

// followRedeployment gives a new home to a service that was removed with its data, and deployed again on other nodes.
func (c *directoryCheck) followRedeployment() {
	away, unused := without(c.deployedOn(), c.home.Hosts), without(c.home.Hosts, c.data.assigned)
	mayHaveData := func(host state.HomeHost) bool {
		n := c.NodeAt(host)
		return n == nil || n.Content(PlaceNamed(c.data.id)) != ContentMissing
	}
	hasOldDirectory := func(host state.HomeHost) bool { return !c.belongsToDeployment(c.NodeAt(host)) }
	if len(away) == 0 || len(unused) == 0 || slices.ContainsFunc(unused, mayHaveData) {
		return
	}
	if c.isRedeployed() && !slices.ContainsFunc(away, hasOldDirectory) {
		c.home.replace(unused, away...)
		c.home.RenewedAt = c.data.service.CreatedAt.UTC()
	}
}
