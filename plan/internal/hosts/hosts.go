// Package hosts provides the checks on a host that several planners need: whether its Docker engine can be stopped,
// unlocked or joined to the swarm, and whether a requeen binary is available for it. The package adds no steps.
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

// These are the timeouts of the steps that several planners add. Each includes the step's wait for its result.
const (
	StartDockerTimeout = 120 * time.Second
	UnlockTimeout      = 120 * time.Second
	JoinTimeout        = 180 * time.Second
	NodeTimeout        = 120 * time.Second // Two managers may need 45 s or more to elect a leader.
	KeyTimeout         = 180 * time.Second
)

// Checks provides the host checks for one plan under construction.
type Checks struct {
	*draft.Draft
	finder *latest.Finder
}

// NewChecks returns the Checks of a draft.
func NewChecks(d *draft.Draft, finder *latest.Finder) *Checks { return &Checks{d, finder} }

// CanJoin reports whether a node's host can join the swarm without any change to the host.
func (p *Checks) CanJoin(n *cluster.Node) bool { return CheckJoinable(p.Cluster.Membership, n) == nil }

// UnmetIfHelperBinaryMissing returns an unmet goal if no requeen binary is available for a node's platform. It returns
// nil if one is available, or if the platform is not known.
func (p *Checks) UnmetIfHelperBinaryMissing(goal cluster.Goal, n *cluster.Node) *cluster.Unmet {
	if !p.IsKnownToLackHelperBinary(n) {
		return nil
	}
	return new(p.UnmetForMissingHelperBinary(goal, n))
}

// UnlockStepReason returns the description of a step that unlocks the named manager, including where the key comes from.
func (p *Checks) UnlockStepReason(name string) string {
	from := "cluster.unlock_key"
	if p.Cluster.Observed.Swarm != nil && p.Cluster.Observed.Swarm.UnlockKeyKnown {
		from = "a running manager"
	}
	return fmt.Sprintf("The swarm is auto-locked. Unlocks %s with the key from %s, so that it works as a manager again",
		name, from)
}

// FreeSpaceObstacle returns an obstacle if a manager's host has too little free disk space, and the zero value otherwise.
func FreeSpaceObstacle(v *cluster.Voter) cluster.Obstacle { return v.Node.LacksRoom() }

// ClockSkewObstacle returns an obstacle if a manager's clock differs too much from this machine's, and the zero value otherwise.
func ClockSkewObstacle(v *cluster.Voter) cluster.Obstacle {
	skew := v.Node.Host.ClockSkew
	switch {
	case skew > cluster.MaxSkew:
		return cluster.Obstacle{
			Code: diag.ClockSkew,
			Text: "has a clock that is " + words.Span(skew) + " ahead of this machine's",
		}
	case skew < -cluster.MaxSkew:
		return cluster.Obstacle{
			Code: diag.ClockSkew,
			Text: "has a clock that is " + words.Span(skew) + " behind this machine's",
		}
	}
	return cluster.Obstacle{}
}

// LiveRestoreObstacle returns an obstacle if a manager's engine has live-restore enabled, which is incompatible with swarm
// mode. It returns the zero value otherwise.
func LiveRestoreObstacle(v *cluster.Voter) cluster.Obstacle {
	if v.Node.Host.HasLiveRestore() {
		return cluster.Obstacle{
			Code: diag.LiveRestore,
			Text: "has live-restore turned on, which prevents Docker from starting in swarm mode",
		}
	}
	return cluster.Obstacle{}
}

// UnmetForMissingUnlockKey returns the unmet goal for a manager that could not be unlocked, because the swarm's unlock key
// is not known.
func (p *Checks) UnmetForMissingUnlockKey(goal cluster.Goal, n *cluster.Node) *cluster.Unmet {
	return &cluster.Unmet{
		Code:  diag.NoUnlockKey,
		About: goal,
		Node:  n.Declared.Name,
		Reason: fmt.Sprintf("The swarm is auto-locked, and its unlock key is not known: no running manager can "+
			"provide it, and cluster.unlock_key is %s. Without the key, %s can't be unlocked after Docker restarts.",
			DescribeUnavailableUnlockKey(p.Cluster.Declared.Cluster.UnlockKey), n.Declared.Name),
		Remedy: diag.Remedy(diag.NoUnlockKey) + p.unlockKeyFromBackupAdvice(),
	}
}

// DescribeUnavailableUnlockKey describes why an unlock key is unavailable, in words that follow "cluster.unlock_key is".
func DescribeUnavailableUnlockKey(s schema.Secret) string {
	if s.Set() {
		return "set to a value that is not available on this machine"
	}
	return "not set"
}

// WarnOfStandaloneContainers adds a warning about the standalone containers that end when a step stops a node's engine.
// tasks is the number of the node's containers that belong to the swarm, which are not counted.
func (p *Checks) WarnOfStandaloneContainers(step int, n *cluster.Node, tasks int) {
	others := n.Host.Engine.Containers - tasks
	if others > 0 && n.Host.Service.NoClient {
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
			Code: diag.TasksOnManager,
			Step: step,
			Node: n.Declared.Name,
			Text: fmt.Sprintf("%s on %s when its engine stops. "+
				"Those without a restart policy stay down, because the host has no docker CLI to start them again.",
				words.Count(others, "container outside the swarm stops", "containers outside the swarm stop"),
				n.Declared.Name),
			Remedy: "Install docker-ce-cli on that host, or give those containers the restart policy unless-stopped.",
		})
		return
	}
	if others > 0 {
		p.AddHazard(diag.TasksOnManager, step, n.Declared.Name, "%s on %s when its engine stops. "+
			"Those that were run with --rm are lost. The others are started again with the engine",
			words.Count(others, "container outside the swarm stops", "containers outside the swarm stop"),
			n.Declared.Name)
	}
}

// LacksHelperBinary reports whether no requeen binary is available for the node's platform. It does not check that the
// platform was observed.
func (p *Checks) LacksHelperBinary(n *cluster.Node) bool {
	return p.In.HelperSystems != nil && !slices.Contains(p.In.HelperSystems, n.Host.System)
}

// IsKnownToLackHelperBinary reports whether the node's platform was observed, and no requeen binary is available for that
// platform. n may be nil.
func (p *Checks) IsKnownToLackHelperBinary(n *cluster.Node) bool {
	return n != nil && n.Host.System != "" && p.LacksHelperBinary(n)
}

// DescribeMissingHelperBinary returns a clause, to follow the node's name, that states which requeen binary the node
// needs and why that binary is missing.
func (p *Checks) DescribeMissingHelperBinary(n *cluster.Node) string {
	why := p.In.HelperLacks[n.Host.System].Reason
	if why == "" {
		why = fmt.Sprintf("it is only available for %s", cmp.Or(words.List(p.In.HelperSystems), "no platform"))
	}
	return fmt.Sprintf("needs the requeen program for %s, and %s",
		cmp.Or(n.Host.System, "its platform (which is not known)"), why)
}

// MissingHelperBinaryRemedy returns the instructions for providing the requeen binary that a node needs.
func (p *Checks) MissingHelperBinaryRemedy(n *cluster.Node) string {
	return cmp.Or(p.In.HelperLacks[n.Host.System].Remedy, diag.Remedy(diag.HelperMissing))
}

// UnmetForMissingHelperBinary returns the unmet goal for a node whose platform has no requeen binary.
func (p *Checks) UnmetForMissingHelperBinary(goal cluster.Goal, n *cluster.Node) cluster.Unmet {
	return cluster.Unmet{Code: diag.HelperMissing, About: goal, Node: n.Declared.Name,
		Reason: words.Sentence(n.Declared.Name + " " + p.DescribeMissingHelperBinary(n)), Remedy: p.MissingHelperBinaryRemedy(n)}
}

// LacksBinaryForSudoRelay reports whether the node's engine is unreachable because its connection uses become. Such a
// connection is relayed by the requeen binary on the host, and no binary is available for the node's platform.
func (p *Checks) LacksBinaryForSudoRelay(n *cluster.Node) bool {
	return p.IsKnownToLackHelperBinary(n) && n.Declared.Connection.Become != ""
}

// IsContainerUp reports whether a container is running, paused or restarting.
func IsContainerUp(c state.Container) bool {
	return c.State == "running" || c.State == "paused" || c.State == "restarting"
}

// WarnOfStoppingSurvivorContainers adds a warning about the standalone containers that end when a step stops the engine
// of a surviving manager. The containers of tasks are reported separately. Forcing a new cluster on the running engine
// would not save any task: the engine removes the swarm's containers anyway, and waits for an election
// (internal/world/engine/README.md).
func (p *Checks) WarnOfStoppingSurvivorContainers(step int, n *cluster.Node) {
	if n.Host.ContainersLooked != state.Present {
		return // The plan reports elsewhere that the containers are unknown.
	}
	tasks := lists.Count(n.Host.Containers, IsContainerUp)
	p.WarnOfStandaloneContainers(step, n, tasks)
}

// HasJoinStep reports whether the plan has a step that joins the named node to the swarm.
func (p *Checks) HasJoinStep(name string) bool {
	return slices.ContainsFunc(p.Plan.Steps, func(s document.Step) bool {
		return s.Kind == document.Join && s.Node == name
	})
}

// TargetedNodesInNoSwarm returns the declared nodes whose hosts are in no swarm and that the plan covers, managers first.
func (p *Checks) TargetedNodesInNoSwarm() (hosts []*cluster.Node) {
	for _, n := range slices.Concat(p.Cluster.Membership.Managers(), p.Cluster.Membership.Workers()) {
		isUnknown := n.Entry == nil && n.Doubt == nil && len(n.Rivals) == 0
		if isUnknown && n.Fresh() && p.TargetFlagCoversNode(n.Declared.Name) {
			hosts = append(hosts, n)
		}
	}
	return hosts
}

// CheckJoinable returns the reason why a node's host can't join the swarm in its current state, or nil if the host can
// join.
func CheckJoinable(membership *cluster.Membership, n *cluster.Node) *cluster.Unmet {
	name := n.Declared.Name
	if skew := n.Host.ClockSkew.Abs(); skew > cluster.MaxSkew {
		return &cluster.Unmet{
			Code:   diag.ClockSkew,
			Remedy: diag.Remedy(diag.ClockSkew),
			Reason: fmt.Sprintf("The clock of %s is off by %s, so that host may reject the swarm's certificates.",
				name, words.Span(skew)),
		}
	}
	if n.Host.HasLiveRestore() {
		return &cluster.Unmet{Code: diag.LiveRestore, Remedy: diag.Remedy(diag.LiveRestore),
			Reason: fmt.Sprintf("%s's engine has live-restore turned on, which prevents it from joining a swarm.", name)}
	}
	if m := newhost.CheckHostHasClusterAddresses(membership.Declared.Cluster, &n.Host, n.Declared.Role); m != nil {
		return &cluster.Unmet{Code: diag.HostUnfit, Reason: m.Reason, Remedy: m.Remedy}
	}
	for _, m := range membership.UnmatchedEntriesAt(n.Declared.Address) {
		if !m.Lost() {
			return &cluster.Unmet{
				Code: diag.NodeDiffers,
				Remedy: "Correct the wrong address. " +
					"If the node left a moment ago, wait until docker node ls shows it as down, then plan again.",
				Reason: fmt.Sprintf("%s's engine is in no swarm, but the swarm sees another node, %s (%s), "+
					"at its address %s.", name, cmp.Or(m.Hostname, "?"), m.ID, n.Declared.Address),
			}
		}
	}
	return nil
}

// DescribeUnlockKeyDestination describes where a new unlock key is sent, in words that follow "the key".
func DescribeUnlockKeyDestination(to *document.KeyTo) string {
	if to.Command != "" {
		return "goes to the standard input of this command, on the machine that runs requeen: `" + to.Command + "`"
	}
	return fmt.Sprintf("is written to %s, encrypted for the recipients of repository %q", to.File, to.Repository)
}

// RotatedUnlockKeyDestination returns the destination of a rotated unlock key, or nil and the reason why there is none.
// The key is never written in plain text, so a file needs a repository with recipients to encrypt it for. The
// recovery's repository is preferred.
func (p *Checks) RotatedUnlockKeyDestination() (to *document.KeyTo, reason string) {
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
			return &document.KeyTo{
				File:       relativePathIfInside(p.Cluster.Declared.Dir, declared.File),
				Repository: name,
			}, ""
		}
	}
	return nil, "no repository has recipients to encrypt the key file for"
}

// relativePathIfInside returns path relative to dir if path is inside dir, and unchanged otherwise. This keeps a plan
// identical in another checkout.
func relativePathIfInside(dir, path string) string {
	rel, err := filepath.Rel(dir, path)
	if dir == "" || err != nil || rel == ".." || strings.HasPrefix(rel, "../") {
		return path
	}
	return rel
}

// unlockKeyFromBackupAdvice returns sentences that explain how to get the unlock key that is stored with the newest backup that
// has one, or "" if no backup does. The managers may still be locked with that key, and using it avoids a restore that
// would go back to the backup's time.
func (p *Checks) unlockKeyFromBackupAdvice() string {
	c := p.finder.NewestUsable((*state.Backup).KeyEscrowed)
	if c == nil {
		return ""
	}
	b := c.Backup
	at := slices.IndexFunc(b.Stored, func(o state.StoredObject) bool {
		return strings.HasPrefix(o.Name, state.EscrowObject)
	})
	return fmt.Sprintf(" The unlock key as of %s is stored with backup %s, in %s/%s of repository %q. "+
		"To print it: age -d -i IDENTITY %s | zstd -d | tar -xO",
		words.Time(b.TakenAt), b.ID, b.Cluster, b.ID, c.Repository, b.Stored[at].Name)
}
