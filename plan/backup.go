package plan

import (
	"cmp"
	"fmt"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/schema"
)

// How long steps may take, their waits included. The copy's is the node's
// down_max: then its host starts the engine by itself.
const (
	stopTimeout    = 60 * time.Second
	startTimeout   = 120 * time.Second
	unlockTimeout  = 120 * time.Second
	verifyTimeout  = 3600 * time.Second
	cleanUpTimeout = 60 * time.Second

	copyLiveTimeout = 300 * time.Second
)

func seconds(d time.Duration) int { return int(d / time.Second) }

func downMax(n *cluster.Node) time.Duration {
	if n.Declared.Engine.DownMax > 0 {
		return n.Declared.Engine.DownMax
	}
	return schema.DefaultDownMax
}

// isLive reports whether the engine runs on while its state is copied.
func isLive(n *cluster.Need) bool { return n.Block.Consistency == schema.ConsistencyLive }

// backupSteps are a new backup's steps on the chosen manager.
func (p *planner) backupSteps(n *cluster.Need, c choice) {
	node, name := c.voter.Node, c.voter.Node.Declared.Name
	live := isLive(n)
	step := func(kind Kind, risk Risk, timeout time.Duration, reason string) {
		s := Step{Kind: kind, Backup: n.Block.Name, Repository: n.Block.Repository, Risk: risk, TimeoutSeconds: seconds(timeout), Live: live}
		if kind == Verify {
			s.Only, s.Quick = n.Only(), len(n.Quick) > 0
			if s.StoredContainers = includedContainers(p.cluster.ContainersOf(n.Block), n.Quick); len(s.StoredContainers) > 0 {
				reason += ". Adds " + words.Count(len(s.StoredContainers), "container", "containers") + " outside the swarm"
			}
			s.Excluded, s.TaskImages = p.cluster.ExcludedOf(n.Block), p.cluster.TaskImages()
			if n.Block.Applications != nil {
				s.Homeless = p.includedHomeless(s.Only)
			}
			var why string
			if s.Drill, why = p.drillsOn(n); s.Drill != "" {
				s.DrillCommands = drillCommands(n.Block, s.Drill)
				reason += fmt.Sprintf(". Before storing it, test-boots it on %s, isolated from the live swarm: %s%s", s.Drill, why, judgedWords(n, s.DrillCommands))
			}
		}
		s.Reason = words.Sentence(reason)
		p.add(node, s)
	}
	if live {
		step(Archive, Safe, copyLiveTimeout, fmt.Sprintf("%s. Copies %s's swarm state (%s) on its own disk while its engine keeps running: containers and services are not affected. %s",
			p.dueWords(n), name, words.DecimalSize(node.Host.SwarmDir.Bytes), c.reason))
		step(Verify, Safe, verifyTimeout, p.verifyReason(n)+". If the copy lacks anything that was written before it began, makes a new one first")
		return
	}
	step(Stop, Interrupts, stopTimeout, fmt.Sprintf("%s. Stops %s's engine while its state is copied. %s", p.dueWords(n), name, c.reason))
	step(Archive, Safe, downMax(node), fmt.Sprintf("Copies the swarm state (%s) on %s's own disk. The upload waits until the engine runs again",
		words.DecimalSize(node.Host.SwarmDir.Bytes), name))
	back := fmt.Sprintf("Starts %s's engine again. If requeen loses the connection, %s starts it by itself after %s", name, name, words.Span(downMax(node)))
	if p.cluster.Autolocked(node) {
		step(Start, Safe, startTimeout, back+". It then waits for the unlock key")
		step(Unlock, Safe, unlockTimeout, p.unlockReason(name))
	} else {
		step(Start, Safe, startTimeout, back)
	}
	step(Verify, Safe, verifyTimeout, p.verifyReason(n))
}

// dueWords say that a backup is due and why, as a sentence without its full stop.
func (p *planner) dueWords(n *cluster.Need) string {
	due := "due"
	if n.Newest != nil && !n.Asked && !n.Lacks && p.plan.Recovery == nil {
		due = "overdue" // by its age alone
	}
	return fmt.Sprintf("Backup %q is %s: %s", n.Block.Name, due, n.Reason)
}

func (p *planner) unlockReason(name string) string {
	from := "cluster.unlock_key"
	if p.cluster.Observed.Swarm != nil && p.cluster.Observed.Swarm.UnlockKeyKnown {
		from = "a running manager"
	}
	return fmt.Sprintf("The swarm is auto-locked. Unlocks %s with the key from %s, so that it takes part again", name, from)
}

func (p *planner) verifyReason(n *cluster.Need) string {
	how := "stores it unencrypted"
	if r := p.cluster.Declared.Repository(n.Block.Repository); r != nil && !r.Plaintext {
		how = "encrypts it and stores it"
	}
	return fmt.Sprintf("Checks that the copy can be restored, then %s in %q", how, n.Block.Repository)
}

// freshBackups ends a recovery with a backup of the new cluster: none of the old
// epoch counts for it. It is of the last manager that came back with its own node
// ID, which follows; where there is none, the next plan takes it.
func (p *planner) freshBackups(needs []*cluster.Need) {
	r := p.plan.Recovery
	if !r.MakesCluster() || p.in.NoLock {
		return // without the lock the next plan that takes it makes the backup
	}
	var from *cluster.Node
	for _, s := range p.plan.Steps {
		if s.Kind == Join && s.Join.Keep && s.Join.Role == schema.RoleManager {
			from = p.cluster.Node(s.Node)
		}
	}
	spare := p.sim.Margin().Spare > 0 // with none to spare nobody is stopped
	if from != nil && p.sim.NeedsKey(cmp.Or(from.NodeID(), from.State.NodeID)) && !p.cluster.Autolocked(from) {
		from = nil // some managers were sealed and some not: whether it needs the key is seen once it is back
	}
	for _, n := range needs {
		if n.Adopted != "" { // that copy is of the cluster that was
			n.Met, n.Adopted, n.AdoptedAt = false, "", time.Time{}
		}
		if n.Unmet || n.Met || n.Repo == nil {
			continue
		}
		n.Due, n.Reason = true, "the new cluster has no backup yet"
		if u := p.signNeeded(n); u != nil {
			p.unmetNeed(n, *u)
			continue
		}
		if n.Block.Applications != nil && !p.bringsApplications && p.restores.NewestUsable(p.restores.ProtectsApplications) != nil {
			continue // the next plan brings them back, and notHealthy says to make it
		}
		if n.Block.Applications != nil {
			n.Due, p.plan.FirstBackups = false, append(p.plan.FirstBackups, n.Block.Name)
			continue
		}
		if from == nil || !spare || n.Block.From != "" && n.Block.From != schema.FromFollower && n.Block.From != from.Declared.Name {
			continue // which notHealthy says
		}
		n.Met = true
		p.backupSteps(n, choice{&cluster.Voter{ID: from.Host.SwarmDir.NodeID, Node: from},
			fmt.Sprintf("%s was picked: a follower that is back", from.Declared.Name)})
	}
}

// cannotSign says why no backup that counts can be stored in a repository, "" where
// one can: a verify key is declared, and its private half is not at hand.
func (p *planner) cannotSign(repository string) string {
	r := p.cluster.Declared.Repository(repository)
	switch {
	case r == nil || !r.Signs():
		return ""
	case !r.SignKeySet():
		return "it has a verify_key but no sign_key"
	}
	return p.in.Here.CannotSign[repository]
}

// signNeeded is the unmet goal of a backup that is due and could not be signed, nil
// where it can be: it is told before anything is stopped.
func (p *planner) signNeeded(n *cluster.Need) *Unmet {
	why := p.cannotSign(n.Block.Repository)
	if why == "" {
		return nil
	}
	return &Unmet{Code: diag.NoSignKey, About: n.Goal(),
		Reason: words.Sentence(fmt.Sprintf("%s. A new backup can't be signed for repository %q: %s", words.Capital(n.Reason), n.Block.Repository, words.Clause(why))),
		Remedy: diag.Remedy(diag.NoSignKey)}
}

// saveUnsigned says of what a held host holds that it is stored nowhere: unsigned
// it would be no backup, and a recovery does not wait for a key that may be lost. The
// set-aside on the host is the copy.
func (p *planner) saveUnsigned(n *cluster.Node, why string) {
	p.hazard(diag.NoSignKey, 0, n.Declared.Name, "No safety copy of %s's state is stored in repository %q, because it can't be signed: %s. The only copy stays on %s, moved aside", n.Declared.Name, p.plan.Recovery.Repository, words.Clause(why), n.Declared.Name)
}

// unsignedHazard tells of the backups in a repository whose signature does not hold.
func (p *planner) unsignedHazard(r *state.Repository) {
	var list []string
	for _, b := range r.Backups {
		if cluster.Unsigned(&b) {
			list = append(list, fmt.Sprintf("%s (%s)", b.ID, words.Clause(b.Problem.Text)))
		}
	}
	if len(list) > 0 {
		p.hazard(diag.BackupNotSigned, 0, "", "Repository %q has backups without a valid signature. They are ignored: %s", r.Name, words.List(list))
	}
}
