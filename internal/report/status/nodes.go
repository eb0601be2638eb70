package status

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// nodes judges every declared node.
func (j *judge) nodes() {
	for _, ns := range j.cluster.Membership.NodeStates() {
		h := j.in.State.Host(ns.Name)
		if h == nil {
			h = &state.Host{Name: ns.Name}
		}
		n := Node{NodeState: ns, EngineVersion: h.Engine.Version, CertificateExpiry: h.SwarmDir.CertificateExpiry,
			ClockSkewSeconds: h.ClockSkew.Seconds(),
			StartsAtBoot:     h.Service.FileState, Holds: h.Service.Holds, SetAsides: h.SetAsides, Recoveries: h.Recoveries, Looked: h.Looked == state.Present}
		n.DiskFree, n.DiskTotal = spaceOnFullestDisk(h.SwarmDir)
		for _, r := range h.Runs {
			n.Runs = append(n.Runs, r.ID)
		}
		if m := j.member(ns.NodeID); m != nil {
			n.Availability, n.Labels = m.Availability, m.Labels
			n.EngineVersion = cmp.Or(n.EngineVersion, m.EngineVersion)
		}
		j.node(n, h)
		j.r.Nodes = append(j.r.Nodes, n)
	}
	slices.SortStableFunc(j.r.Nodes, func(a, b Node) int {
		return cmp.Or(cmp.Compare(a.Role, b.Role), cmp.Compare(a.Name, b.Name))
	})
}

func (j *judge) member(id string) *state.SwarmNode {
	if s := j.in.State.Swarm; s != nil && id != "" {
		return lists.FindPointer(s.Nodes, func(n *state.SwarmNode) bool { return n.ID == id })
	}
	return nil
}

func (j *judge) node(n Node, h *state.Host) {
	j.nodeState(n, h)
	if !n.Looked {
		return
	}
	t := j.in.Thresholds
	if skew := h.ClockSkew; skew.Abs() > t.ClockSkew {
		way := "ahead of"
		if skew < 0 {
			way = "behind"
		}
		j.find(NeedsHand, diag.ClockSkew, n.Name, fmt.Sprintf("The clock of %s is %s %s this machine's.", n.Name, words.ShortSpan(skew), way), "Correct both clocks. On each machine: timedatectl set-ntp true")
	}
	j.checkDiskSpace(n, h)
	j.checkDuplicateNodeID(n, h)
	j.certificate(n, h)
	j.start(n, h)
	j.recoveries(h)
	j.saidDead(n)
}

// stateOf says what a node is, and why.
func stateOf(n Node) string { return n.Name + " is " + string(n.State) + ": " + n.Reason + "." }

// nodeState judges what a node is, beyond what the condition says.
func (j *judge) nodeState(n Node, h *state.Host) {
	where, start := stateOf(n), "On "+n.Name+": systemctl start "+h.Service.Typed()
	if words := lastWords(n, h); words != "" {
		where, start = where+words, cluster.DiagnoseEngine(h).Remedy(h.Service)
	}
	down := n.Ails()
	switch {
	case n.State == cluster.NodeUnknown && h.Target == "none":
		if down {
			j.find(NeedsHand, "", n.Name, n.Name+": "+n.Reason+".", "On that host: systemctl start "+h.Service.Typed())
		}
	case n.State == cluster.NodeUnknown && j.elsewhere(h): // said with the recovery
		j.unseen[n.Name] = cluster.Cause{Of: cluster.HeldElsewhere, Name: n.Name}
	case n.State == cluster.NodeUnknown, n.State == cluster.NodeInactive:
		j.unjudged(n, h, down)
	case n.State == cluster.NodeStopped && holder(h) != nil: // said with the recovery
	case n.State == cluster.NodeStopped && slices.ContainsFunc(h.Runs, func(r state.HostRun) bool { return r.UnitActive }):
		j.find(NeedsHand, "", n.Name, where,
			"Don't start Docker there now: that would corrupt the backup. The run that stopped Docker will start it again.")
	case n.State == cluster.NodeStopped && j.cluster.Membership.Node(n.Name).Diagnosis().NeedsManualRepair() && j.in.State.Swarm == nil:
		j.down(n, "", where, j.cluster.Membership.Node(n.Name).Diagnosis().Remedy(h.Service))
	case n.State == cluster.NodeStopped:
		j.down(n, "", where, j.back(n.Name, j.led(start)))
	case n.State == cluster.NodeLocked:
		j.down(n, diag.ManagerLeftLocked, where, j.back(n.Name, j.led("If a requeen run left it locked: requeen apply. Otherwise, on "+n.Name+": docker swarm unlock")))
	case slices.ContainsFunc(j.plan.Unmet, func(u cluster.Unmet) bool { return u.Code == diag.PortClosed && u.Node == n.Name }): // said there
	case (n.State == cluster.NodeOrphaned || n.State == cluster.NodeDamaged) && holder(h) != nil:
	case n.State == cluster.NodeOrphaned, n.State == cluster.NodeDamaged:
		j.down(n, "", where, j.back(n.Name, j.led("First copy its swarm directory to a safe place. Then let the node leave (docker swarm leave --force) and join again. If no other manager is left, don't do this: it may have the last copy of the swarm.")))
	case n.State == cluster.NodeForeign:
		j.find(NeedsHand, diag.WrongCluster, n.Name, where, "Correct the node's address or connection, or set cluster.id.")
	case n.State == cluster.NodeActive && down:
		j.find(NeedsHand, "", n.Name, fmt.Sprintf("The swarm reports %s as %s, although Docker runs there.", n.Name, seenAs(n)),
			"Check the network between the nodes (ports 2377, 7946, 4789). Then, on "+n.Name+": journalctl -u "+h.Service.Typed())
	}
	if h.Looked == state.Present && h.Problem != nil && n.State != cluster.NodeUnknown {
		j.add(Finding{Severity: CannotTell, Code: h.Problem.Code, Node: n.Name, Text: n.Name + ": " + words.Sentence(h.Problem.Text), Remedy: h.Problem.Remedy,
			because: cluster.Cause{Of: cluster.HostProblem, Name: n.Name}})
	}
}

// unjudged says why a node can't be judged.
func (j *judge) unjudged(n Node, h *state.Host, down bool) {
	severity, code, remedy := CannotTell, "", "Check that SSH reaches the host, then run requeen status again."
	for _, p := range []*state.Problem{h.Engine.Problem, h.SwarmDir.Problem, h.Problem} {
		if p == nil {
			continue
		}
		code, remedy = cmp.Or(p.Code, code), cmp.Or(p.Remedy, remedy)
	}
	if down {
		severity = NeedsHand
	}
	is := " is unknown: "
	if h.Looked == state.Absent && code == diag.HostUnreachable && !h.Answers {
		is = " can't be reached: "
		if down {
			remedy += "\n" + state.ReplaceLostHostAdvice(n.Name) + ". See: requeen explain new-hosts"
		}
	}
	j.unseen[n.Name] = n.Because
	f := Finding{Severity: severity, Code: code, Node: n.Name, Text: n.Name + is + n.Reason + "." + lastWords(n, h),
		Remedy: remedy, because: n.Because, alone: true}
	if h.Looked != state.Present {
		f.explains = rootCause{unavailableNodeName: n.Name}
	}
	j.add(f)
}

// lastWords is a sentence with those of an engine that ended by itself, "" where they are said.
func lastWords(n Node, h *state.Host) string {
	d := cluster.DiagnoseEngine(h)
	if !d.Crashed || n.Because.Of == cluster.LastWords {
		return ""
	}
	return " " + d.Text()
}

// seenAs is what the swarm's list says of a node.
func seenAs(n Node) string {
	if n.Status == "" || n.Reachability == "" {
		return n.Status + n.Reachability
	}
	return n.Status + " and " + n.Reachability
}

// certificate judges how long a node's certificate is still good. Engines renew
// it when 50 to 80 % of its life are over, so that one in the last sixth was not.
func (j *judge) certificate(n Node, h *state.Host) {
	if n.CertificateExpiry.IsZero() {
		return
	}
	least := j.in.Thresholds.Certificate
	if s := j.in.State.Swarm; s != nil && s.Settings != nil && s.Settings.CertExpiry > 0 {
		least = min(least, s.Settings.CertExpiry/6)
	}
	renew := "To see why it was not renewed, on " + n.Name + ": journalctl -u " + h.Service.Typed() + ". To renew all certificates, on a manager: docker swarm ca --rotate"
	switch left := n.CertificateExpiry.Sub(j.in.Now); {
	case h.SwarmDir.CertificateStart.After(j.in.Now):
		j.find(NeedsHand, "", n.Name, fmt.Sprintf("The certificate of %s is not valid before %s. A clock was ahead when it was issued, or is behind now.", n.Name, words.Time(h.SwarmDir.CertificateStart)),
			j.back(n.Name, j.led("Check the clocks. If they are right, let the node leave and join again.")))
	case left <= 0:
		remedy := renew // of a node that takes part still: the only manager's state goes with a leave
		if !n.Ready() {
			remedy = j.back(n.Name, j.led("If its clock is wrong, correct it. Otherwise let the node leave and join again."))
		}
		j.find(NeedsHand, "", n.Name, fmt.Sprintf("The certificate of %s expired %s, so it can't take part in the swarm.", n.Name, ago(j.in.Now, n.CertificateExpiry)), remedy)
	case left < least:
		j.find(NeedsHand, "", n.Name, fmt.Sprintf("The certificate of %s expires in %s. Docker should have renewed it by now.", n.Name, words.ShortSpan(left)), renew)
	}
}

// start judges whether the engine comes back after a reboot.
func (j *judge) start(n Node, h *state.Host) {
	unit := h.Service.Name()
	switch n.StartsAtBoot {
	case "masked":
		j.find(NeedsHand, "", n.Name, fmt.Sprintf("%s on %s is masked, so Docker can't be started.", unit, n.Name), "On "+n.Name+": systemctl unmask "+unit)
	case "disabled":
		j.find(NeedsHand, "", n.Name, fmt.Sprintf("%s on %s is disabled, so Docker won't start after a reboot.", unit, n.Name), "On "+n.Name+": systemctl enable "+unit)
	}
	if h.HasLiveRestore() && h.Service.Runs() {
		j.find(NeedsHand, diag.LiveRestore, n.Name, fmt.Sprintf("Docker on %s is configured with live-restore, which prevents it from starting in swarm mode.", n.Name),
			"Before Docker restarts on "+n.Name+", remove live-restore from daemon.json there, or from the flags in "+unit+".")
	}
	if held := holder(h); len(n.Holds) > 0 && (held == nil || len(n.Holds) > 1) {
		j.find(NeedsHand, "", n.Name, fmt.Sprintf("Docker on %s won't start as long as %s %s.", n.Name, words.List(n.Holds), words.Plural(len(n.Holds), "exists", "exist")),
			"Find out what created it, and delete it once that has finished.")
	}
}
