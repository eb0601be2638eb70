package plan

import (
	"fmt"
	"slices"
	"strings"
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

func (p *planner) verifyReason(n *cluster.Need) string {
	how := "stores it unencrypted"
	if r := p.cluster.Declared.Repository(n.Block.Repository); r != nil && !r.Plaintext {
		how = "encrypts it and stores it"
	}
	return fmt.Sprintf("Checks that the copy can be restored, then %s in %q", how, n.Block.Repository)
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

// mayStore says of a backup that is due where nothing can be stored for it.
func (p *planner) mayStore(n *cluster.Need) {
	if p.in.NoLock {
		p.unmetNeed(n, lockNeeded(n))
	} else if u := p.signNeeded(n); u != nil {
		p.unmetNeed(n, *u)
	}
}

// backup plans one new backup: a manager is stopped, copied and brought back,
// and the copy verified.
func (p *planner) backup(n *cluster.Need) {
	if len(p.busy) > 0 {
		p.unmetNeed(n, Unmet{Code: diag.RunInProgress, About: n.Goal(),
			Reason: words.Capital(n.Reason) + ". No manager is stopped while another run is at work on " + words.List(p.busy) + ".",
			Remedy: diag.Remedy(diag.RunInProgress)})
		return
	}
	c, u := p.choose(n)
	if u == nil {
		u = p.data.BackupUnmet(n)
	}
	if u == nil && p.cluster.Autolocked(c.voter.Node) && !p.cluster.KeyKnown() {
		u = p.noKey(n.Goal(), c.voter.Node)
		if isLive(n) {
			u.Reason = fmt.Sprintf("The swarm is auto-locked, and its unlock key is not known: no running manager gives it, and cluster.unlock_key is %s. Without the key, a copy of %s can't be checked.",
				keyWord(p.cluster.Declared.Cluster.UnlockKey), c.voter.Node.Declared.Name)
		}
	}
	if u != nil {
		p.unmetNeed(n, *u)
		return
	}
	if !isLive(n) {
		p.copyLiveIfNeeded(n, &c)
	}
	n.Met = true
	p.data.BackupSteps(n, c.voter.Node)
	p.backupSteps(n, c)
}

// intoWords are the repositories that a plan stores a new backup in.
func (p *planner) intoWords(n *cluster.Need) string {
	list := []string{n.Block.Repository}
	for _, s := range p.plan.Steps {
		if s.Kind == CopyBackup && s.Backup == n.Block.Name && s.Copy.ID == n.Adopted {
			list = append(list, s.Repository)
		}
	}
	return words.List(list)
}

// NewestDrill is the last drill of a block's backups, with the backup's ID; nil where there was none. With
// whole it is the last in which one came back whole. A drill in the future was dated by a wrong clock, and
// counts for nothing.
func NewestDrill(st *state.State, block string, now time.Time, whole bool) (newest *state.Drill, id string) {
	for _, r := range st.Repositories {
		for _, b := range r.Backups {
			if b.Backup != block || b.Checked == nil || b.Checked.Drill == nil {
				continue
			}
			if d := b.Checked.Drill; (d.Whole() || !whole) && !d.At.After(now) && (newest == nil || d.At.After(newest.At)) {
				newest, id = d, b.ID
			}
		}
	}
	return newest, id
}

// drillsOn is the node that boots the backup which is made now, "" where no drill is due; why is a clause.
func (p *planner) drillsOn(n *cluster.Need) (node, why string) {
	d := n.Block.Drill
	if d == nil {
		return "", ""
	}
	last, _ := NewestDrill(p.cluster.Observed, n.Block.Name, p.in.Now, true)
	if last == nil {
		return d.On, fmt.Sprintf("no %q backup has been test-booted yet", n.Block.Name)
	}
	if age := p.in.Now.Sub(last.At); age >= d.Every {
		return d.On, fmt.Sprintf("the last drill was %s ago, and one is due every %s", words.Span(age), words.Span(d.Every))
	}
	return "", ""
}

// drillCommands are the commands that judge a block's data in a drill on a node.
func drillCommands(b schema.Backup, node string) (list []DataCommand) {
	for _, d := range b.Data {
		if len(d.Drill) > 0 {
			list = append(list, DataCommand{Source: d.ID(), Node: node, Args: slices.Clone(d.Drill), TimeoutSeconds: seconds(d.Timeout)})
		}
	}
	return list
}

// judgedWords say what a drill does with a block's data, as a further sentence; "" where it has none.
func judgedWords(n *cluster.Need, commands []DataCommand) string {
	if len(n.Sources) == 0 {
		return ""
	}
	text := ". Its application data is unpacked there, too"
	for _, c := range commands {
		text += fmt.Sprintf("; %q checks %s", strings.Join(c.Args, " "), c.Source)
	}
	return text
}

// summarize says what is done for one backup: "stop m2, copy, start, verify
// into local".
func (p *planner) summarize(n *cluster.Need) string {
	var words []string
	node := ""
	for _, s := range p.plan.Steps {
		if !partOf(s, n) {
			continue
		}
		if s.Data != nil {
			words = append(words, s.Data.Words(s.Kind))
			continue
		}
		word := s.Kind.Word()
		if s.Node != node {
			word += " " + s.Node
			node = s.Node
		}
		words = append(words, word)
	}
	return strings.Join(words, ", ") + " into " + p.intoWords(n)
}

// partOf tells whether a step leads to a backup.
func partOf(s Step, n *cluster.Need) bool {
	return n.Met && s.Backup == n.Block.Name && s.Run == n.Adopted && s.Kind != CleanUp && !s.OnRepository()
}

// leftSteps names what is done about cut runs beside a backup.
func (p *planner) leftSteps(needs []*cluster.Need) string {
	var words []string
	for _, s := range p.plan.Steps {
		part := s.Purpose() != ForBackup
		for _, n := range needs {
			part = part || partOf(s, n)
		}
		switch {
		case part:
		case s.Data != nil:
			words = append(words, s.Data.Words(s.Kind))
		default:
			words = append(words, s.Kind.Word()+" "+s.Node)
		}
	}
	if len(words) == 0 {
		return ""
	}
	return "after an interrupted run: " + strings.Join(words, ", ")
}
