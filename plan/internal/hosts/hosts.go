// Package hosts answers what several rooms ask about a host: whether its engine can be stopped, unlocked or joined,
// and whether requeen's program runs there. It adds no step.
package hosts

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/latest"
	"github.com/requeen/requeen/plan/internal/newhost"
	"github.com/requeen/requeen/schema"
)

// How long the steps may take that several rooms plan, their waits included.
const (
	StartTimeout  = 120 * time.Second
	UnlockTimeout = 120 * time.Second
	JoinTimeout   = 180 * time.Second
	NodeTimeout   = 120 * time.Second // two managers may need 45 s and more to elect a leader
	KeyTimeout    = 180 * time.Second
)

// Checks answers for the hosts of one draft.
type Checks struct {
	*draft.Draft
	finder *latest.Finder
}

// NewChecks returns the Checks of a draft.
func NewChecks(d *draft.Draft, finder *latest.Finder) *Checks { return &Checks{d, finder} }

// CanJoin reports whether a host can join the swarm as it is.
func (p *Checks) CanJoin(n *cluster.Node) bool { return Unjoinable(p.Cluster.Membership, n) == nil }

// HelperLack says why there is no requeen program for a node, or returns nil.
func (p *Checks) HelperLack(goal cluster.Goal, n *cluster.Node) *cluster.Unmet {
	if !p.IsKnownToLackHelper(n) {
		return nil
	}
	return new(p.HelperUnmet(goal, n))
}

func (p *Checks) UnlockReason(name string) string {
	from := "cluster.unlock_key"
	if p.Cluster.Observed.Swarm != nil && p.Cluster.Observed.Swarm.UnlockKeyKnown {
		from = "a running manager"
	}
	return fmt.Sprintf("The swarm is auto-locked. Unlocks %s with the key from %s, so that it takes part again", name, from)
}

func NoRoom(v *cluster.Voter) cluster.Obstacle { return v.Node.LacksRoom() }

func NoClock(v *cluster.Voter) cluster.Obstacle {
	skew := v.Node.Host.ClockSkew
	switch {
	case skew > cluster.MaxSkew:
		return cluster.Obstacle{Code: diag.ClockSkew, Text: "has a clock that is " + words.Span(skew) + " ahead of this machine's"}
	case skew < -cluster.MaxSkew:
		return cluster.Obstacle{Code: diag.ClockSkew, Text: "has a clock that is " + words.Span(skew) + " behind this machine's"}
	}
	return cluster.Obstacle{}
}

func NoSwarmMode(v *cluster.Voter) cluster.Obstacle {
	if v.Node.Host.HasLiveRestore() {
		return cluster.Obstacle{Code: diag.LiveRestore, Text: "has live-restore turned on, and then an engine does not start in swarm mode"}
	}
	return cluster.Obstacle{}
}

func (p *Checks) NoKey(goal cluster.Goal, n *cluster.Node) *cluster.Unmet {
	return &cluster.Unmet{Code: diag.NoUnlockKey, About: goal, Node: n.Declared.Name,
		Reason: fmt.Sprintf("The swarm is auto-locked, and its unlock key is not known: no running manager gives it, and cluster.unlock_key is %s. Without the key, %s can't come back after its engine has stopped.",
			KeyWord(p.Cluster.Declared.Cluster.UnlockKey), n.Declared.Name),
		Remedy: diag.Remedy(diag.NoUnlockKey) + p.keyBeside()}
}

func KeyWord(s schema.Secret) string {
	if s.Set() {
		return "set to a value that is not known here"
	}
	return "not set"
}

// OutsidersEnd tells of containers outside the swarm, beside those of so many tasks.
func (p *Checks) OutsidersEnd(step int, n *cluster.Node, tasks int) {
	others := n.Host.Engine.Containers - tasks
	if others > 0 && n.Host.Service.NoClient {
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.TasksOnManager, Step: step, Node: n.Declared.Name,
			Text: fmt.Sprintf("%s on %s when its engine stops. Those without a restart policy stay down, because the host has no docker program to start them again.",
				words.Count(others, "container outside the swarm ends", "containers outside the swarm end"), n.Declared.Name),
			Remedy: "Install docker-ce-cli there, or give those containers the restart policy unless-stopped."})
		return
	}
	if others > 0 {
		p.Hazard(diag.TasksOnManager, step, n.Declared.Name, "%s on %s when its engine stops. Those that were run with --rm are lost. The others are started again with the engine",
			words.Count(others, "container outside the swarm ends", "containers outside the swarm end"), n.Declared.Name)
	}
}

// LacksHelper reports whether there is no program for the node's system.
func (p *Checks) LacksHelper(n *cluster.Node) bool {
	return p.In.HelperSystems != nil && !slices.Contains(p.In.HelperSystems, n.Host.System)
}

// IsKnownToLackHelper reports whether the node's system was observed, and there is no program for it.
func (p *Checks) IsKnownToLackHelper(n *cluster.Node) bool {
	return n != nil && n.Host.System != "" && p.LacksHelper(n)
}

// HelperNeed returns a clause without its subject: what the node needs, and why that is missing.
func (p *Checks) HelperNeed(n *cluster.Node) string {
	why := p.In.HelperLacks[n.Host.System].Reason
	if why == "" {
		why = fmt.Sprintf("only that for %s is available", cmp.Or(words.List(p.In.HelperSystems), "nothing"))
	}
	return fmt.Sprintf("needs the requeen program for %s, and %s", cmp.Or(n.Host.System, "its system, which is not known"), why)
}

func (p *Checks) HelperRemedy(n *cluster.Node) string {
	return cmp.Or(p.In.HelperLacks[n.Host.System].Remedy, diag.Remedy(diag.HelperMissing))
}

func (p *Checks) HelperUnmet(goal cluster.Goal, n *cluster.Node) cluster.Unmet {
	return cluster.Unmet{Code: diag.HelperMissing, About: goal, Node: n.Declared.Name,
		Reason: words.Sentence(n.Declared.Name + " " + p.HelperNeed(n)), Remedy: p.HelperRemedy(n)}
}

// IsUnrelayed reports whether the node's engine is reached through the program, and there is none.
func (p *Checks) IsUnrelayed(n *cluster.Node) bool {
	return p.IsKnownToLackHelper(n) && n.Declared.Connection.Become != ""
}

func IsUp(c state.Container) bool {
	return c.State == "running" || c.State == "paused" || c.State == "restarting"
}

// OthersEnd tells of containers that are not the swarm's and end with a survivor's
// engine: those of tasks are among the endings. Forcing the engine as it runs would
// save no task: it removes those of the swarm all the same, and waits for an election
// (docs/background/engine-versions.md).
func (p *Checks) OthersEnd(step int, n *cluster.Node) {
	if n.Host.ContainersLooked != state.Present {
		return // which is told
	}
	tasks := lists.Count(n.Host.Containers, IsUp)
	p.OutsidersEnd(step, n, tasks)
}

// Joins tells whether a step lets a node join.
func (p *Checks) Joins(name string) bool {
	return slices.ContainsFunc(p.Plan.Steps, func(s document.Step) bool { return s.Kind == document.Join && s.Node == name })
}

// EmptyHosts returns the declared hosts that are in no swarm, managers first.
func (p *Checks) EmptyHosts() (hosts []*cluster.Node) {
	for _, n := range slices.Concat(p.Cluster.Membership.Managers(), p.Cluster.Membership.Workers()) {
		isUnknown := n.Entry == nil && n.Doubt == nil && len(n.Rivals) == 0
		if isUnknown && n.Fresh() && p.WantsNode(n.Declared.Name) {
			hosts = append(hosts, n)
		}
	}
	return hosts
}

// Unjoinable says why a host does not join as it is, nil if it can.
func Unjoinable(membership *cluster.Membership, n *cluster.Node) *cluster.Unmet {
	name := n.Declared.Name
	if skew := n.Host.ClockSkew.Abs(); skew > cluster.MaxSkew {
		return &cluster.Unmet{Code: diag.ClockSkew, Remedy: diag.Remedy(diag.ClockSkew),
			Reason: fmt.Sprintf("The clock of %s is %s off, so the swarm's certificates may not be valid there.", name, words.Span(skew))}
	}
	if n.Host.HasLiveRestore() {
		return &cluster.Unmet{Code: diag.LiveRestore, Remedy: diag.Remedy(diag.LiveRestore),
			Reason: fmt.Sprintf("%s's engine has live-restore turned on, and then it can't join a swarm.", name)}
	}
	if m := newhost.LackedAddress(membership.Declared.Cluster, &n.Host); m != nil {
		return &cluster.Unmet{Code: diag.HostUnfit, Reason: m.Reason, Remedy: m.Remedy}
	}
	for _, m := range membership.UnmatchedEntriesAt(n.Declared.Address) {
		if !m.Lost() {
			return &cluster.Unmet{Code: diag.NodeDiffers, Remedy: "Correct the wrong address. If the node left a moment ago, wait until docker node ls shows it as down, then plan again.",
				Reason: fmt.Sprintf("%s's engine is in no swarm, but the swarm sees another node, %s (%s), at its address %s.", name, cmp.Or(m.Hostname, "?"), m.ID, n.Declared.Address)}
		}
	}
	return nil
}

// KeyGoes says where the key goes, as the end of a sentence.
func KeyGoes(to *document.KeyTo) string {
	if to.Command != "" {
		return "goes to the standard input of this command, on the machine that runs requeen: `" + to.Command + "`"
	}
	return fmt.Sprintf("is written to %s, encrypted for the recipients of repository %q", to.File, to.Repository)
}

// KeyTo is where a rotated unlock key goes, nil with the reason where there is no
// place. In clear it is written nowhere, so a file needs a repository with
// recipients: the one that the recovery uses, else another.
func (p *Checks) KeyTo() (to *document.KeyTo, lacking string) {
	declared := cluster.RecoveryRules(p.Cluster.Declared).UnlockKeyTo
	switch {
	case declared.Command != "":
		return &document.KeyTo{Command: declared.Command}, ""
	case declared.File == "":
		return nil, "recovery { unlock_key_to } is not set"
	}
	var names []string
	if p.Plan.Recovery != nil {
		names = append(names, p.Plan.Recovery.Repository)
	}
	for _, r := range p.Cluster.Declared.Repositories {
		names = append(names, r.Name)
	}
	for _, name := range names {
		if r := p.Cluster.Declared.Repository(name); r != nil && !r.Plaintext && len(r.Recipients) > 0 {
			return &document.KeyTo{File: within(p.Cluster.Declared.Dir, declared.File), Repository: name}, ""
		}
	}
	return nil, "no repository has recipients for whom the key's file could be encrypted"
}

// within gives a path relative to the directory where it lies in it, so that the
// plan is the same in another checkout.
func within(dir, path string) string {
	rel, err := filepath.Rel(dir, path)
	if dir == "" || err != nil || rel == ".." || strings.HasPrefix(rel, "../") {
		return path
	}
	return rel
}

// keyBeside says where the unlock key of a backup's time lies, where it is kept with the backups: the
// managers may be sealed with it still, and a restore would go back to that time. It is "" without one.
func (p *Checks) keyBeside() string {
	c := p.finder.NewestUsable((*state.Backup).KeyEscrowed)
	if c == nil {
		return ""
	}
	b := c.Backup
	at := slices.IndexFunc(b.Stored, func(o state.StoredObject) bool { return strings.HasPrefix(o.Name, state.EscrowObject) })
	return fmt.Sprintf(" The key of %s is stored with backup %s, in %s/%s of repository %q. To print it: age -d -i IDENTITY %s | zstd -d | tar -xO",
		words.Time(b.TakenAt), b.ID, b.Cluster, b.ID, c.Repository, b.Stored[at].Name)
}
