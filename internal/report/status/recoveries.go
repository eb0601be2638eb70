package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// holder is the recovery whose hold file keeps a host's engine down.
func holder(h *state.Host) *state.HostRecovery {
	return lists.FindPointer(h.Recoveries, func(r *state.HostRecovery) bool { return r.Held })
}

// stopped says what a recovery that holds a host keeps from it. An engine that was in no swarm runs on.
func stopped(h *state.Host) string {
	if h.Service.Runs() {
		return "Docker from starting again on " + h.Name + ". It runs now, but won't after a reboot"
	}
	return "Docker stopped on " + h.Name + ", even after a reboot"
}

// elsewhere tells whether another cluster's recovery holds a host's engine.
func (j *judge) elsewhere(h *state.Host) bool {
	return slices.ContainsFunc(h.Recoveries, func(r state.HostRecovery) bool {
		return r.Held && r.Cluster != "" && r.Cluster != j.in.Config.Cluster.Name
	})
}

// recoveries judges what recoveries have left on a host.
func (j *judge) recoveries(h *state.Host) {
	for _, r := range h.Recoveries {
		own := r.Cluster == "" || r.Cluster == j.in.Config.Cluster.Name
		gives := slices.ContainsFunc(j.left, func(l cluster.LeftRecovery) bool { return l.ID == r.ID && l.Ends() })
		switch {
		case r.Held && !own: // a goal of the plan says it
		case r.Held:
			remedy := "Don't start Docker there by hand. To continue the recovery: requeen plan, then requeen apply"
			if gives {
				remedy = "Don't start Docker there by hand. To see how the recovery continues: requeen plan. To give it up and start Docker again: requeen abandon"
			}
			j.find(NeedsHand, "", h.Name, fmt.Sprintf("Recovery %s keeps %s (%s).", r.ID, stopped(h), phaseWords(r.Phase)), remedy)
		case own && r.Idle() && r.Staged != "":
			j.find(NeedsHand, diag.RecoveryLeft, h.Name, fmt.Sprintf("Recovery %s was interrupted on %s before it replaced anything. It left a directory with the whole cluster, unencrypted.", r.ID, h.Name),
				"To delete it: requeen abandon")
		case own && r.Phase != state.RecoveryLifted && !r.Idle():
			j.find(NeedsHand, "", h.Name, fmt.Sprintf("Recovery %s was interrupted on %s (%s).", r.ID, h.Name, phaseWords(r.Phase)), "To continue it: requeen plan")
		}
	}
	for _, a := range j.r.Asides {
		if a.Node == h.Name {
			j.aside(a)
		}
	}
	for _, l := range j.r.VolumeHolders {
		if l.Node == h.Name {
			j.volumeHolder(l)
		}
	}
}

func (j *judge) aside(a Aside) {
	what := "certificates of the swarm"
	if a.HasRaft {
		what = "a whole cluster with its keys and secrets"
	}
	details := []string{words.RoundSize(a.Bytes)}
	f := Finding{Severity: Note, Node: a.Node, topic: oldSwarmDirectoriesSummary.topicAbout()}
	if a.DataOf != "" {
		f.data, f.topic = &a, nil
		if what = "an application's data"; a.Bytes == 0 { // not counted
			details = nil
		}
	}
	if !a.ChangedAt.IsZero() {
		details = append(details, "changed "+ago(j.in.Now, a.ChangedAt))
	}
	text := fmt.Sprintf("%s on %s holds %s", a.Path, a.Node, what)
	if len(details) > 0 {
		text += " (" + strings.Join(details, ", ") + ")"
	}
	f.Text, f.Remedy = text+". It is kept: "+a.Why+".", a.Remedy
	if a.Superfluous {
		f.Text, f.Remedy = text+". "+words.Capital(a.Why)+".", "To delete it: requeen host cleanup"
	}
	j.add(f)
}

// phaseWords say what a phase has done to a host.
func phaseWords(p state.RecoveryPhase) string {
	switch p {
	case state.RecoveryHeld:
		return "nothing replaced yet"
	case state.RecoveryFenced:
		return "its old swarm state is set aside"
	case state.RecoveryStaged:
		return "the new swarm state is ready but not in use"
	case state.RecoverySwapping:
		return "interrupted while it replaced the swarm state"
	case state.RecoverySwapped:
		return "the new swarm state is in place"
	case state.RecoveryLifted:
		return "done, but Docker is still kept stopped"
	}
	return string(p)
}

// comesBack says what a plan would do about the condition, "" where it plans no
// recovery.
func comesBack(p *document.Plan) string {
	if p.Recovery == nil || len(p.Steps) == 0 {
		return ""
	}
	how := map[document.Rung]string{
		document.RungStart:   "it starts Docker or unlocks managers, and nothing is lost",
		document.RungForce:   "it builds a new cluster from " + p.Recovery.Node,
		document.RungRestore: "it restores backup " + p.Recovery.Backup + " on " + p.Recovery.Node,
		document.RungGrow:    "it lets managers join again",
	}[p.Recovery.Rung]
	if p.Recovery.LosesFile {
		how = "it sets a damaged file aside and starts Docker"
	}
	return fmt.Sprintf("requeen can recover the swarm: %s. To review the steps: requeen plan. To run them: requeen apply", how)
}

// back is what to type about a node that the plan brings back, or says why it does not; else
// what people do by hand.
func (j *judge) back(node, byHand string) string {
	for _, s := range j.plan.Steps {
		if (s.OfRecovery() || s.BringsBack()) && (s.Node == node || slices.Contains(s.With, node)) {
			return seePlan
		}
	}
	for _, u := range j.plan.Unmet {
		if u.About == plan.GoalBack(node) {
			return u.Remedy
		}
	}
	return byHand
}

// led is what people do by hand while a leader answers; without one it could hang
// an engine, or cost the last copy of the state.
func (j *judge) led(byHand string) string {
	if j.in.State.Swarm == nil {
		return followCluster
	}
	return byHand
}

// What is said of a node that comes back with its cluster.
const (
	seePlan       = "To see how the node can be recovered: requeen plan"
	followCluster = "Don't start, unlock or reset this node by hand. Follow the advice for the cluster."
)

// down finds a node that takes no part in the swarm.
func (j *judge) down(n Node, code, text, remedy string) {
	c := j.r.Condition
	told := c.Name != cluster.Healthy && c.Name != cluster.Degraded && strings.Contains(c.Reason, "("+words.Clause(n.Reason)+")")
	j.add(Finding{Severity: NeedsHand, Code: code, Node: n.Name, Text: text, Remedy: remedy,
		IsRedundant: told && text == stateOf(n) && n.Role == schema.RoleManager && (remedy == seePlan || remedy == followCluster)})
}
