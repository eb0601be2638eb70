package schedule

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/protection"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// installedSchedule is a schedule of this cluster, with the name of its node.
type installedSchedule struct {
	*state.HostSchedule
	node string
}

// credentialNames returns the storage credentials that the schedule of b declares.
func credentialNames(b schema.Backup) []string {
	return lists.Filter(b.Schedule.Environment, state.IsCredential)
}

// ofSameProvider returns those of names that belong to the storage provider of one credential.
func ofSameProvider(names []string, credential string) []string {
	return lists.Filter(names, func(name string) bool {
		return state.CredentialProvider(name) == state.CredentialProvider(credential)
	})
}

// schedulesWithCredentials returns the schedules on reachable nodes that have storage credentials.
func (p *Planner) schedulesWithCredentials() (found []*installedSchedule) {
	for _, n := range lists.Filter(p.Cluster.Membership.Nodes, isReachableAndIdentified) {
		for i, s := range n.Host.Schedules {
			if s.Cluster == p.Cluster.Declared.Cluster.Name && len(s.Credentials) > 0 {
				found = append(found, &installedSchedule{&n.Host.Schedules[i], n.Declared.Name})
			}
		}
	}
	return found
}

// credentialHolder returns the schedule whose storage credentials the schedule of b keeps: itself, the one that it moves
// from, or one with the same repository, as after the block was renamed. It returns nil if none is known.
func (p *Planner) credentialHolder(b schema.Backup) *installedSchedule {
	all := p.schedulesWithCredentials()
	repository := p.Cluster.Declared.Repository(b.Repository)
	sharing := lists.Filter(all, func(s *installedSchedule) bool {
		isInstalled := func(name string) bool { return slices.Contains(s.Credentials, name) }
		return repository != nil && s.StoresIn == repository.Location() && slices.ContainsFunc(credentialNames(b), isInstalled)
	})
	return cmp.Or(
		lists.Find(all, func(s *installedSchedule) bool { return s.Backup == b.Name && s.node == b.Schedule.On }),
		lists.Find(all, func(s *installedSchedule) bool { return s.Backup == b.Name }),
		lists.Find(sharing, func(s *installedSchedule) bool { return p.Cluster.Declared.Backup(s.Backup) == nil }),
		lists.Find(sharing, func(*installedSchedule) bool { return true }))
}

// isProviderInUse reports whether any schedule has credentials for the provider of a variable. They do not count for a
// schedule that follows the loss of its host, because the recovery's plan has announced that it gets the shell's.
func (p *Planner) isProviderInUse(b schema.Backup, credential string) bool {
	if followsRecovery := len(p.In.Schedules) > 0 && p.nodeOfNewestScheduledBackup(b) != ""; followsRecovery {
		return false
	}
	return slices.ContainsFunc(p.schedulesWithCredentials(), func(s *installedSchedule) bool {
		return len(ofSameProvider(s.Credentials, credential)) > 0
	})
}

// isShellKeyInstalled reports whether a schedule already has this shell's values of all variables that b declares for the
// provider of one credential.
func (p *Planner) isShellKeyInstalled(b schema.Backup, credential string) bool {
	return p.In.Here.CredentialChecksums[b.Name] != "" &&
		slices.ContainsFunc(p.schedulesWithCredentials(), func(s *installedSchedule) bool {
			return !slices.ContainsFunc(ofSameProvider(credentialNames(b), credential), func(name string) bool {
				return !slices.Contains(s.Credentials, name) || slices.Contains(s.OtherCredentials, name)
			})
		})
}

// nodeOfNewestScheduledBackup returns the node whose schedule has made the newest scheduled backup of b, or "".
func (p *Planner) nodeOfNewestScheduledBackup(b schema.Backup) string {
	var newest state.Backup
	for _, r := range p.Cluster.Observed.Repositories {
		for _, made := range r.Backups {
			if made.Backup == b.Name && made.ScheduledOn != "" && made.TakenAt.After(newest.TakenAt) {
				newest = made
			}
		}
	}
	return newest.ScheduledOn
}

// uncheckedFormerNode returns a node that may have the credentials for the new schedule of b, and that is unreachable or
// no longer declared. The schedule that follows a recovery has none, because the recovery's plan has announced it.
func (p *Planner) uncheckedFormerNode(b schema.Backup) string {
	on := p.Cluster.Membership.Node(b.Schedule.On)
	if len(p.In.Schedules) > 0 || on.Host.Schedule(p.Cluster.Declared.Cluster.Name, b.Name) != nil {
		return ""
	}
	formerNodes := []string{p.nodeOfNewestScheduledBackup(b)}
	if applied := p.In.State.AppliedProtection(); applied != nil {
		for _, block := range applied.Blocks {
			mayBeFormerSelf := block.Backup == b.Name || p.Cluster.Declared.Backup(block.Backup) == nil
			if host := block.Setting(protection.ScheduleHost); host != nil && mayBeFormerSelf {
				formerNodes = append(formerNodes, host.Values...)
			}
		}
	}
	return lists.Find(formerNodes, func(name string) bool {
		n := p.Cluster.Membership.Node(name)
		return name != "" && (n == nil || !isReachableAndIdentified(n))
	})
}

// credentialHeirs returns the other declared schedules that take their credentials from an installed one. That one is
// removed only once they are in place, because they need its credentials, or a test of the new ones.
func (p *Planner) credentialHeirs(node, backup string) (names []string) {
	for _, b := range p.Cluster.Declared.Backups {
		if b.Schedule == nil || b.Name == backup && b.Schedule.On == node {
			continue
		}
		if holder := p.credentialHolder(b); holder != nil && holder.node == node && holder.Backup == backup {
			names = append(names, b.Name)
		}
	}
	return names
}
