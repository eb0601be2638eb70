package schedule

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/backup"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/schema"
)

// isReachableAndIdentified reports whether a node's host has answered, and is known to be the declared machine.
func isReachableAndIdentified(n *cluster.Node) bool {
	return n.Doubt == nil && n.Host.Looked == state.Present && n.Host.MachineID != ""
}

// addSSHAccessStep adds a step on node n that grants or revokes the SSH access of a backup's schedule, unless the
// schedule must not change now. The backup block may no longer be declared.
func (p *Planner) addSSHAccessStep(n *cluster.Node, kind document.Kind, backup string, a document.Access, reason string) {
	if !p.wantsSchedule(backup) || p.scheduleWaits(sshAccessGoal(kind, backup, n), backup, n) {
		return
	}
	s := document.Step{
		Kind:           kind,
		Schedule:       &document.Schedule{Backup: backup, Access: &a},
		Risk:           document.Safe,
		TimeoutSeconds: draft.Seconds(scheduleTimeout),
		Reason:         reason,
	}
	if b := p.Cluster.Declared.Backup(backup); b != nil {
		s.Repository = b.Repository
	} else if len(p.Cluster.Declared.Repositories) > 0 {
		s.Repository = p.Cluster.Declared.Repositories[0].Name
	}
	p.AddNodeStep(n, s)
}

func sshAccessGoal(kind document.Kind, backup string, n *cluster.Node) cluster.Goal {
	return cluster.Goal{Value: fmt.Sprintf("%s the key of the schedule of backup %q on %s", kind, backup, n.Declared.Name)}
}

// needsSSHLogin reports whether scheduled runs of block b need an SSH login on node n. Unlike cluster.NeedsScheduleKey, it
// assigns each dump to the node that runs its service now. b may be nil.
func (p *Planner) needsSSHLogin(b *schema.Backup, n *cluster.Node) bool {
	if b == nil {
		return false
	}
	placed := backup.BlockWithDiscoveredSources(p.Cluster.Sources, *b)
	return cluster.NeedsScheduleKey(&placed, n.Declared)
}

// planSSHKeyAndLogins adds the steps that create the SSH key of the schedule of b on scheduleNode, and authorize that
// key on each node that scheduled runs need. It does nothing unless the schedule sets authorize.
func (p *Planner) planSSHKeyAndLogins(b schema.Backup, scheduleNode *cluster.Node) {
	if !b.Schedule.Authorize {
		return
	}
	if key := scheduleNode.Host.Access.Key(p.Cluster.Declared.Cluster.Name, b.Name); key == nil || key.Public == "" {
		p.addSSHAccessStep(scheduleNode, document.Authorize, b.Name, document.Access{On: scheduleNode.Declared.Name},
			fmt.Sprintf("Makes an ssh key for the schedule of backup %q. It stays on %s, for root only.", b.Name,
				scheduleNode.Declared.Name))
	}
	for _, n := range p.Cluster.Membership.Nodes {
		if n.Doubt == nil && p.needsSSHLogin(&b, n) {
			p.planSSHLogin(n, b.Name, scheduleNode)
		}
	}
}

// describeSFTPKeyAuthorization returns a sentence that names the SFTP servers on which installing the schedule of b authorizes
// its key, or "" if there are none.
func (p *Planner) describeSFTPKeyAuthorization(b schema.Backup) string {
	labels := lists.Filter(b.Places(), func(label string) bool {
		r := p.Cluster.Declared.Repository(label)
		return b.Schedule.Authorize && r != nil && strings.HasPrefix(strings.ToLower(r.URL), "sftp:")
	})
	if len(labels) == 0 {
		return ""
	}
	return fmt.Sprintf(" Adds its key to your login's .ssh/authorized_keys on the SFTP server of repository %s, "+
		"restricted as far as that server allows.",
		words.List(words.Quoted(labels)))
}

// planSSHLogin adds the step that lets the schedule on scheduleNode log in to node n, unless that login already works.
// It adds an unmet goal if the login can't be set up.
func (p *Planner) planSSHLogin(n *cluster.Node, backup string, scheduleNode *cluster.Node) {
	name, host, login := n.Declared.Name, scheduleNode.Declared.Name, n.Host.Access
	unmet := func(reason, remedy string) {
		p.AddUnmetGoal(cluster.Unmet{
			Code:   diag.ScheduleUnplaced,
			About:  sshAccessGoal(document.Authorize, backup, n),
			Node:   name,
			Reason: reason,
			Remedy: remedy,
		})
	}
	route := scheduleNode.Host.Access.Key(p.Cluster.Declared.Cluster.Name, backup).Route(name)
	switch {
	case n.Declared.Connection.Local:
		unmet(fmt.Sprintf("%s has a local connection, so requeen knows no SSH login on it that scheduled runs on %s "+
			"could use.",
			name, host),
			fmt.Sprintf("Write on = %q in the schedule. Or give %s a connection with ssh.", name, name))
		return
	case !isReachableAndIdentified(n):
		isReported := slices.ContainsFunc(p.Plan.Unmet, func(u cluster.Unmet) bool {
			return u.About == cluster.GoalJoined(name)
		})
		if route == nil && !isReported {
			unmet(fmt.Sprintf("%s can't be checked, and scheduled runs have no SSH login on it yet.", name),
				n.UnreachableHostRemedy())
		}
		return
	case len(n.Host.HostKeys) == 0:
		unmet(fmt.Sprintf("%s has no /etc/ssh/ssh_host_*_key.pub, so scheduled runs could not recognize it.", name),
			"Put the public host keys of its sshd in /etc/ssh, then: requeen apply")
		return
	}
	why := cluster.ScheduleLoginProblem(p.Cluster.Declared.Cluster.Name, backup, &scheduleNode.Host, &n.Host)
	isUserDeclared := n.Declared.Connection.SSH.User != "" // Otherwise each operator may log in as a different user.
	hasOtherLogin := route != nil && (isUserDeclared && route.User != login.User || route.Port != login.Port)
	if why == "" && hasOtherLogin {
		why = "your own login on that host uses a different user or port"
	}
	if why == "" {
		return
	}
	p.addSSHAccessStep(n, document.Authorize, backup, document.Access{
		On:      host,
		From:    scheduleNode.Declared.Address,
		Address: n.Declared.Address,
		Port:    login.Port,
		User:    login.User,
	},
		fmt.Sprintf("Lets root on %s log in to %s as %s, for the schedule of backup %q: %s. "+
			"Adds one line to ~%s/.ssh/authorized_keys, valid only from %s.",
			host, name, login.User, backup, why, login.User, scheduleNode.Declared.Address))
}

// planSSHRevocations adds the steps that remove from node n the authorized keys of schedules that no longer need it.
// They also remove the private key of a schedule on n that no longer sets authorize. The key of a removed schedule is
// deleted with that schedule.
func (p *Planner) planSSHRevocations(n *cluster.Node) {
	cfg, name := p.Cluster.Declared, n.Declared.Name
	if !isReachableAndIdentified(n) {
		return
	}
	for _, g := range n.Host.Access.Grants {
		if b := cfg.Backup(g.Backup); g.Cluster == cfg.Cluster.Name && !p.needsSSHLogin(b, n) {
			p.addSSHAccessStep(n, document.Revoke, g.Backup, document.Access{
				On:   p.scheduleNodeNameWithSSHRoute(b, name),
				User: g.User,
			},
				fmt.Sprintf("No schedule of backup %q needs a key on %s any more. "+
					"Removes its line from ~%s/.ssh/authorized_keys.", g.Backup, name, g.User))
		}
	}
	for _, b := range cluster.SortedBackups(cfg) {
		staysWithout := b.Schedule != nil && b.Schedule.On == name && !b.Schedule.Authorize
		if staysWithout && n.Host.Access.Key(cfg.Cluster.Name, b.Name) != nil {
			p.planSFTPRevocations(n, b.Name)
			p.addSSHAccessStep(n, document.Revoke, b.Name, document.Access{On: name},
				fmt.Sprintf("The schedule of backup %q no longer sets authorize. Removes its ssh key from %s.", b.Name,
					name))
		}
	}
}

// scheduleNodeNameWithSSHRoute returns the name of the node that runs the schedule of b, if that schedule keeps its key and
// has a recorded SSH route to the given node. Otherwise it returns "". b may be nil.
func (p *Planner) scheduleNodeNameWithSSHRoute(b *schema.Backup, node string) string {
	if b == nil || b.Schedule == nil || !b.Schedule.Authorize {
		return ""
	}
	on := p.Cluster.Membership.Node(b.Schedule.On)
	if b.Schedule.On == node || !isReachableAndIdentified(on) {
		return ""
	}
	if on.Host.Access.Key(p.Cluster.Declared.Cluster.Name, b.Name).Route(node) == nil {
		return ""
	}
	return b.Schedule.On
}
