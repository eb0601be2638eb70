package restore

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
)

// chooseNetworks adds the swarm's networks that restored containers need, and finds who has left the networks of the
// restored applications.
func (b *objectsBack) chooseNetworks(r data.Restore) {
	isDefined := func(a state.Attachment) bool { // with its networks, by another step
		return slices.ContainsFunc(slices.Concat(b.made, b.updated), func(o objectMade) bool { return o.Part() == a.Part() }) ||
			slices.ContainsFunc(r.Containers, func(c data.Container) bool { return c.Held.ID() == a.Part() && !c.IsThere() })
	}
	for _, own := range b.parts.HeldAttachments {
		if isRestored := isDefined(own) || b.wantsApplication(own.Application); !isRestored || b.isExcluded(own) {
			continue
		}
		if n := find(b.parts.Held, "network."+own.Network); n != nil && !own.Local && find(b.parts.Live, n.Part()) == nil {
			b.take(*n, "", "")
		}
		members := lists.Filter(b.parts.HeldAttachments, own.SharesNetwork)
		if !b.ownsNetwork(own, members) {
			members = []state.Attachment{own}
		}
		for _, held := range members {
			now, exists := b.liveCounterpart(held)
			isPlanned := slices.ContainsFunc(b.connections, func(c document.Connection) bool { return isSameAttachment(c.Attachment, now) })
			if exists && !isDefined(held) && !b.isExcluded(held) && !b.isAttached(now) && !isPlanned {
				b.connections = append(b.connections, document.Connection{For: own.Application, Attachment: now})
			}
		}
	}
}

func (b *objectsBack) isExcluded(a state.Attachment) bool {
	parts := []string{a.Part(), ApplicationPrefix + a.Application, "stack." + a.Application, "network." + a.Network}
	return slices.ContainsFunc(parts, func(part string) bool { return state.NamedBy(b.in.Exclude, part) })
}

func isSameAttachment(a, b state.Attachment) bool {
	return a.Part() == b.Part() && a.Network == b.Network
}

func (b *objectsBack) isAttached(a state.Attachment) bool {
	return slices.ContainsFunc(b.parts.LiveAttachments, func(o state.Attachment) bool { return isSameAttachment(a, o) })
}

// ownsNetwork reports whether others were on a network for the sake of one application. Whoever has left a common
// network, such as a panel's, stays away.
func (b *objectsBack) ownsNetwork(own state.Attachment, members []state.Attachment) bool {
	names := lists.Set(lists.Map(members, func(a state.Attachment) string { return a.Application }))
	isAbandoned := !slices.ContainsFunc(members, func(held state.Attachment) bool {
		now, _ := b.liveCounterpart(held)
		return b.isAttached(now)
	})
	for _, name := range slices.Backward(names) { // shop_eu before shop
		if strings.HasPrefix(own.Network+"_", name+"_") {
			return name == own.Application
		}
	}
	return len(names) <= 2 || isAbandoned
}

// liveCounterpart returns an attachment of the backup on today's node, and whether its service or container exists.
func (b *objectsBack) liveCounterpart(a state.Attachment) (_ state.Attachment, exists bool) {
	if a.Node == "" {
		service := b.cluster.Application(a.Name)
		return a, service != nil && !service.IsJob() && !service.Finished // an update would run those again
	}
	n := b.cluster.Successor(a.Node, lists.Find(b.from.Backup.Containers, func(c state.BackupContainer) bool { return c.Node == a.Node }).NodeID)
	if n == nil {
		return a, false
	}
	a.Node = n.Declared.Name
	return a, n.Host.Storage.Container(a.Name) != nil
}

// connect adds the step for the connections to a restore, and the wait for the services that they restart.
func (b *objectsBack) connect(r *data.Restore) {
	if len(b.connections) == 0 {
		return
	}
	risk, pairs, note := document.Safe, []string{}, ""
	for _, c := range b.connections {
		a := c.Attachment
		if pairs = append(pairs, a.Name+" to the network "+a.Network); a.Node == "" && b.cluster.Application(a.Name).Ran() {
			risk, note, r.Wait.Services = document.Interrupts, " A service gets new tasks for that.", lists.AppendNew(r.Wait.Services, a.Name)
		}
	}
	r.Objects.Rest.Steps = append(r.Objects.Rest.Steps, data.Definition{Node: b.through, Step: document.Step{Kind: document.Adapt, Risk: risk, TimeoutSeconds: seconds(createTimeout),
		DataRestore: &document.DataRestore{ID: r.ID, Backup: b.parts.Backup}, Adapt: &document.Adaptation{Connections: b.connections},
		Reason: "Connects " + words.List(pairs) + ", as in the backup." + note}})
}
