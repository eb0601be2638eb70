package recovery

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/schema"
)

// crashes is the unmet goal of an engine that is not tried again.
func crashes(n *cluster.Node) *cluster.Unmet {
	d := n.Diagnosis()
	return &cluster.Unmet{Code: diag.NodeDiffers, Node: n.Declared.Name, Because: n.Cause(cluster.LastWords),
		Reason: fmt.Sprintf("%s's engine does not come up. %s", n.Declared.Name, d.Text()), Remedy: d.Remedy(n.Host.Service)}
}

// cantStart refuses a new cluster on an engine whose failure the recovery does not remove: state would be
// replaced, and all other managers stopped, before that shows. Nobody can try by hand what a recovery holds.
func cantStart(
	p *draft.Draft, n *cluster.Node, code string, goal cluster.Goal, removes ...cluster.EngineFailureOrigin,
) *cluster.Unmet {
	d := n.Diagnosis()
	isPast := !d.Crashed || !d.WouldFailAgain() && n.State.State == cluster.NodeEmpty // nothing is replaced on an empty host
	if isPast || slices.Contains(removes, d.Origin) || n.FencedBy() != "" {
		return nil
	}
	u := crashes(n)
	u.Code, u.About = code, goal
	if !d.WouldFailAgain() {
		u.Reason += " It has not been started since, so nothing is replaced yet."
		return u
	}
	u.Reason += " The recovery would not fix that problem, so nothing is replaced."
	if d.Repair == cluster.FixByHand && d.Origin == cluster.CausedBySwarmObjects {
		u.Remedy = "To go back to a backup: " + p.Offer(cmdline.PlanRestore(cmdline.Latest))
	}
	return u
}

// needsHand reports whether an engine is not tried again. One that a recovery holds can't be tried by hand.
func needsHand(n *cluster.Node) bool { return n.Diagnosis().NeedsManualRepair() && n.FencedBy() == "" }

func hasDamagedFile(n *cluster.Node) bool { return n.Diagnosis().Repair == cluster.SetAsideFile }

// setAsideFiles adds to a start step the damaged databases that keep its engines from starting.
func (p *strategyBase) setAsideFiles(id int, list ...*cluster.Node) {
	s := &p.Plan.Steps[id-1]
	for _, n := range list {
		d, name := n.Diagnosis(), n.Declared.Name
		if d.Repair != cluster.SetAsideFile {
			continue
		}
		if s.SetAside == nil {
			s.SetAside = map[string]string{}
		}
		s.SetAside[name] = d.DamagedFilePath
		s.Reason += fmt.Sprintf(" First sets %s on %s aside, without deleting it: it is damaged, and holds %s.", d.DamagedFilePath, name, d.DamagedFileDescription)
		if n.Host.Service.Runs() {
			s.Risk = document.Interrupts
		}
		if d.LossDescription != "" {
			p.AddHazard(diag.EngineFileLost, id, name, "%s starts without its damaged %s. %s", name, d.DamagedFilePath, d.LossDescription)
		}
	}
}

// isStoppedWorker reports whether a host has a worker's state, and its engine is down or has lost its swarm.
func isStoppedWorker(n *cluster.Node) bool {
	isDown := n.State.State == cluster.NodeStopped || n.State.State == cluster.NodeOrphaned
	return isDown && n.Doubt == nil && n.FencedBy() == "" && !n.Host.SwarmDir.HasRaft
}

// bringIn plans the steps for one node, or says why there are none.
func (p *Planner) bringIn(n *cluster.Node) {
	goal, name := goalBack(n), n.Declared.Name
	starts := n.State.State != cluster.NodeLocked || hasDamagedFile(n)
	sealed := n.Host.SwarmDir.HasRaft && cluster.NeedsUnlockKey(p.Cluster.Observed, n)
	if u := p.staysAway(n); u != nil {
		u.About, u.Node = goal, name
		p.AddUnmetGoal(*u)
		return
	}
	switch {
	case starts && !cluster.AllowsRecovery(p.Cluster.Declared, schema.AllowStart):
		p.AddUnmetGoal(notAllowedBack(n, schema.AllowStart, name+"'s engine is "+string(n.State.State)+". Starting it would bring "+name+" back", "systemctl restart "+n.Unit()+" there"))
		return
	case sealed && !cluster.AllowsRecovery(p.Cluster.Declared, schema.AllowUnlock):
		p.AddUnmetGoal(notAllowedBack(n, schema.AllowUnlock, name+" needs the unlock key to come back", "docker swarm unlock there"))
		return
	case sealed && !cluster.IsUnlockKeyKnown(p.Cluster.Declared, p.Cluster.Observed):
		p.AddUnmetGoal(*p.hosts.UnmetForMissingUnlockKey(goal, n))
		return
	}
	if starts {
		p.startAgain(n)
	}
	if sealed {
		p.AddNodeStep(n, document.Step{Kind: document.Unlock, Risk: document.Safe, TimeoutSeconds: draft.Seconds(hosts.UnlockTimeout), Reason: words.Sentence(p.hosts.UnlockStepReason(name))})
	}
	p.Cluster.Quorum.MarkBroughtBack(n)
	n.Back = true
}

// startAgain plans the start of an engine. Whoever stopped one on purpose is told how to
// say so.
func (p *Planner) startAgain(n *cluster.Node) {
	name, risk := n.Declared.Name, document.Safe
	why := fmt.Sprintf("Starts %s's engine, which is down but still has its state. If you stopped it on purpose, mask it, and no plan starts it again. On %s: systemctl mask %s",
		name, name, n.Unit())
	if n.State.State == cluster.NodeOrphaned {
		risk = document.Interrupts
		lost := "has lost its connection to the swarm"
		if n.Host.Engine.Failed() {
			lost = "failed to rejoin its swarm when it started"
		}
		why = fmt.Sprintf("Restarts %s's engine, which ends its containers. The engine %s, "+
			"but still has its complete state, and rejoins after the restart", name, lost)
	}
	if hasDamagedFile(n) {
		why = fmt.Sprintf("Starts %s's engine again, which has failed with the message %q", name, n.Diagnosis().EngineError)
	}
	p.setAsideFiles(p.AddNodeStep(n, document.Step{Kind: document.Start, Risk: risk, TimeoutSeconds: draft.Seconds(hosts.StartDockerTimeout), Reason: words.Sentence(why)}), n)
}

// staysAway says why a node can't be brought back as it is, nil where it can. A manager's
// state that the swarm knows nothing of is never started: it could be a second swarm with
// one ID.
func (p *Planner) staysAway(n *cluster.Node) *cluster.Unmet {
	name, d, v := n.Declared.Name, n.Host.SwarmDir, p.Cluster.Quorum.VoterOf(n)
	aside := func(format string, args ...any) *cluster.Unmet {
		return &cluster.Unmet{Code: diag.NodeDiffers, Reason: words.Sentence(fmt.Sprintf(format, args...)), Remedy: cluster.MoveAsideRemedy(n)}
	}
	switch {
	case n.State.State == cluster.NodeUnknown:
		return &cluster.Unmet{Code: diag.NodeDiffers, Because: n.State.Because,
			Reason: words.Sentence(name + " takes no part in the swarm: " + n.State.Reason),
			Remedy: "Check the Docker daemon's log on that host, then plan again."}
	case len(n.Host.Service.Holds) > 0:
		return &cluster.Unmet{Code: diag.LeftoverStuck, Reason: fmt.Sprintf("%s keeps the engine of %s from "+
			"starting, but no known recovery created that file.", words.List(n.Host.Service.Holds), name),
			Remedy: "Find out where that file comes from. If nothing needs it, remove it, then plan again."}
	case needsHand(n) && n.Diagnosis().Origin == cluster.CausedByHost:
		return crashes(n)
	case !n.Fenceable():
		return &cluster.Unmet{Code: diag.NodeDiffers, Reason: fmt.Sprintf("%s's engine takes no part in the swarm, "+
			"and requeen does not know which systemd unit runs it.", name),
			Remedy: "Restart Docker on that host manually, or set engine { service } for this node. Then plan again."}
	case cluster.IsCertificateInvalid(p.Cluster.Observed, n, 0):
		return aside("%s is %s, and its node certificate %s. Its engine can't rejoin the swarm with that certificate",
			name, n.State.State, cluster.DescribeCertificateFault(p.Cluster.Observed, n))
	case useless(n) != "" && v != nil && p.full(v):
		return &cluster.Unmet{Code: diag.NoRoom, Reason: fmt.Sprintf("%s takes no part in the swarm: %s. Its disk has only %s free, which is too little.", name, strings.TrimSuffix(useless(n), "."), words.DecimalSize(d.FreeBytes)),
			Remedy: fmt.Sprintf("Free up disk space on that host, restart the engine (systemctl restart %s), "+
				"then plan again.", n.Unit())}
	case cluster.Damage(n) != "":
		return aside("%s takes no part in the swarm: %s", name, strings.TrimSuffix(cluster.Damage(n), "."))
	case cluster.Missing(n) != "":
		return aside("%s's swarm directory is missing %s, so its engine can't rejoin the swarm", name, cluster.Missing(n))
	case !d.Remembers():
		return aside("%s is %s and has no readable docker-state.json, without which an engine forgets its swarm", name, n.State.State)
	case d.HasRaft && v == nil:
		return aside("%s is %s and has the state of a manager that the swarm does not "+
			"know. requeen does not start it with that state", name, n.State.State)
	case needsHand(n):
		u := crashes(n)
		u.Remedy += ". If the cause is in its swarm directory: " + cluster.MoveAsideRemedy(n)
		return u
	case !d.HasRaft && (v != nil || n.Entry != nil && n.Entry.Role == schema.RoleManager):
		return &cluster.Unmet{Code: diag.NodeDiffers, Reason: fmt.Sprintf("%s is %s. The swarm counts it as a manager, but it has no manager's state yet: its promotion was not finished.", name, n.State.State),
			Remedy: fmt.Sprintf("Start Docker on that host manually "+
				"(systemctl start %s) and check that it becomes a manager. Then plan again.", n.Unit())}
	}
	return nil
}

func notAllowedBack(n *cluster.Node, word, what, byHand string) cluster.Unmet {
	return cluster.Unmet{Code: diag.NotAllowed, About: goalBack(n), Node: n.Declared.Name,
		Reason: words.Sentence(fmt.Sprintf("%s, but recovery { allow } does not permit %q", what, word)),
		Remedy: fmt.Sprintf("To permit it, add %q to recovery { allow }, then plan again. Or do it by hand: %s", word, byHand)}
}

func goalBack(n *cluster.Node) cluster.Goal { return draft.NodeRejoinedGoal(n.Declared.Name) }
