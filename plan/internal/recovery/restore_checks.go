package recovery

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/latest"
	"github.com/requeen/requeen/plan/internal/newhost"
	"github.com/requeen/requeen/plan/internal/selection"
	"github.com/requeen/requeen/schema"
)

// This file decides whether a backup can be restored, and onto which manager.

// checkRestoreAndPickManager returns the manager onto which to restore a backup. If the configuration forbids restores,
// or the backup can't be restored there, it adds unmet goals and returns nil. why is the reason for the restore, and
// begins the message if restores are forbidden.
func (p *restoring) checkRestoreAndPickManager(c *lineage.Candidate, why string) *cluster.Node {
	if !cluster.AllowsRecovery(p.Cluster.Declared, schema.AllowRestore) {
		p.reportStrategyNotAllowed(schema.AllowRestore, why)
		return nil
	}
	lacks := slices.Concat(p.unmetForMissingCredentials(c), p.unmetForUnsupportedPlatforms(c))
	target, u := p.managerToRestoreOnto(c)
	if u == nil {
		u = p.checkHostForRestore(c, target)
	}
	if u != nil {
		lacks = append(lacks, *u)
	}
	if target != nil {
		if _, u := p.data.Places.SourcesRestoredWithSwarm(c); u != nil {
			lacks = append(lacks, *u)
		}
		if p.Plan.Move == nil { // A move has already compared the hosts before it stopped the applications.
			lacks = append(lacks,
				p.data.Places.CheckReplacementHosts(c.Backup, c.Backup.Opening.Applications(), p.Cluster.Membership.Nodes)...)
		}
	}
	for _, lack := range lacks {
		p.AddUnmetGoal(lack)
	}
	if len(lacks) > 0 {
		p.Plan.Opens = nil // There is no swarm with which a newer backup could be compared.
		return nil
	}
	return target
}

// unmetForMissingCredentials returns an unmet goal for each credential that this machine lacks to restore a backup: the identity
// that decrypts it, write access to lock its repository, and the swarm's unlock key.
func (p *restoring) unmetForMissingCredentials(c *lineage.Candidate) (lacks []cluster.Unmet) {
	b, key := c.Backup, p.Cluster.Declared.Cluster.UnlockKey
	if why := p.finder.IdentityFileProblem(c); why != "" {
		lacks = append(lacks, cluster.Unmet{Code: diag.BackupUnfit, About: cluster.Goal{Value: "decrypt backup " + b.ID},
			Reason: why,
			Remedy: fmt.Sprintf("Put a readable copy of the identity at that path, or correct identity in repository %q. "+
				"Then plan again.", c.Repository)})
	}
	if why := p.In.Here.CannotStore[c.Repository]; why != "" && !p.In.NoLock {
		lacks = append(lacks, cluster.Unmet{Code: diag.RepositoryUnusable,
			About:  cluster.Goal{Value: fmt.Sprintf("lock repository %q", c.Repository)},
			Reason: words.Sentence(fmt.Sprintf("This machine can read repository %q, but %s", c.Repository, why)),
			Remedy: "Use credentials that can write to the repository, then plan again. " +
				"To restore without a lock, and without a new backup: requeen apply -lock=false"})
	}
	if p.In.Here.Known && b.Autolocked && !b.KeyEscrowed() && draft.IsSecretUnavailable(key) {
		lacks = append(lacks, cluster.Unmet{Code: diag.NoUnlockKey, About: cluster.Goal{Value: "unlock backup " + b.ID},
			Reason: fmt.Sprintf("Backup %s is from an auto-locked swarm, "+
				"but cluster.unlock_key has no value on this machine.", b.ID),
			Remedy: "Set the variable for cluster.unlock_key to the key that was valid when the backup was made, " +
				"then plan again."})
	}
	return lacks
}

// unmetForUnsupportedPlatforms returns unmet goals for the new hosts whose engines can't be reached without requeen's
// helper program, and for the backup's images whose platform no host can run.
func (p *restoring) unmetForUnsupportedPlatforms(c *lineage.Candidate) (lacks []cluster.Unmet) {
	for _, n := range p.Cluster.Membership.Nodes {
		// The other hosts are checked when they get a step.
		if n.Doubt == nil && n.Fresh() && p.hosts.LacksBinaryForSudoRelay(n) {
			lacks = append(lacks, p.hosts.UnmetForMissingHelperBinary(
				cluster.Goal{Value: "reach the engine of " + n.Declared.Name}, n))
		}
	}
	images := lists.Filter(c.Backup.Data, func(d state.BackupData) bool { return d.Image != nil && !d.Missing })
	foreign := lists.Filter(images, func(d state.BackupData) bool {
		return p.FlagsSelectPart(d.ID()) && !slices.ContainsFunc(images, func(variant state.BackupData) bool {
			return variant.Image.Reference == d.Image.Reference && p.anyHostMayRunPlatform(variant.Image.Platform)
		})
	})
	if len(foreign) == 0 {
		return lacks
	}
	ids := lists.SortedUnique(lists.Map(foreign, state.BackupData.ID))
	platforms := lists.SortedUnique(lists.Map(foreign, func(d state.BackupData) string { return d.Image.Platform }))
	systems := lists.SortedUnique(lists.Map(p.Cluster.Membership.Nodes, func(n *cluster.Node) string { return n.Host.System }))
	return append(lacks, cluster.Unmet{
		Code:  diag.OtherArchitecture,
		About: cluster.Goal{Value: "run the images of backup " + c.Backup.ID},
		Reason: fmt.Sprintf("%s %s for %s, but the hosts are %s.",
			words.Few(ids, 8), words.Plural(len(ids), "is", "are"), words.List(platforms), words.List(systems)),
		Remedy: "Use hosts of the old architecture. Or exclude the stored images, " +
			"and rebuild the ones that are in no registry on the new hosts: requeen apply " +
			cmdline.Exclude(ids...),
	})
}

// compatible32BitPlatforms maps a 64-bit platform to the 32-bit platform whose images it can also run.
var compatible32BitPlatforms = map[string]string{"linux/amd64": "linux/386", "linux/arm64": "linux/arm"}

// anyHostMayRunPlatform reports whether any declared host may be able to run an image of the given platform. It assumes
// so if either platform is unknown, or if the host is not new, because that host may have run the image in an emulator.
func (p *restoring) anyHostMayRunPlatform(platform string) bool {
	return platform == "" || slices.ContainsFunc(p.Cluster.Membership.Nodes, func(n *cluster.Node) bool {
		system := n.Host.System
		if system == "" || !n.Fresh() {
			return true
		}
		return strings.HasPrefix(platform+"/", system+"/") ||
			strings.HasPrefix(platform+"/", compatible32BitPlatforms[system]+"/")
	})
}

// managerToRestoreOnto returns the manager onto which to restore a backup, or an unmet goal if there is none. That is the node
// named by -onto or restore_onto, or else the reachable manager on which the backup was taken or which replaces that
// manager.
func (p *restoring) managerToRestoreOnto(c *lineage.Candidate) (*cluster.Node, *cluster.Unmet) {
	goal := cluster.RestoreGoal(c.Backup.ID)
	if name := cmp.Or(p.In.Onto, cluster.RecoveryRules(p.Cluster.Declared).RestoreOnto); name != "" {
		if n := p.Cluster.Membership.Node(name); n != nil && n.IsManager() && n.Fenceable() {
			return n, nil
		}
		return nil, &cluster.Unmet{Code: diag.BackupUnfit, About: goal, Node: name,
			Reason: fmt.Sprintf("The backup can't be restored onto %s, because that node is not a declared, "+
				"reachable manager.", name),
			Remedy: "Bring that host back, then plan again." + p.restoreOnOtherManagerRemedy(c)}
	}
	// The name is tried last, because it may have been given to another machine since the backup.
	for _, is := range []func(*cluster.Node) bool{
		func(n *cluster.Node) bool { return c.Backup.NodeID != "" && n.NodeID() == c.Backup.NodeID },
		func(n *cluster.Node) bool { return slices.Contains(n.Declared.Replaces, c.Backup.Node) },
		func(n *cluster.Node) bool { return cluster.SameHost(c.Backup.Address, n.Declared.Address) },
		func(n *cluster.Node) bool { return n.Declared.Name == c.Backup.Node },
	} {
		for _, n := range p.Cluster.Membership.Managers() {
			if n.Fenceable() && is(n) {
				return n, nil
			}
		}
	}
	if names := p.nodesWithoutSuccessor(c.Backup); slices.Contains(names, c.Backup.Node) {
		return nil, &cluster.Unmet{Code: diag.BackupUnfit, About: goal,
			Reason: fmt.Sprintf("Backup %s holds data of %s, which the configuration no longer declares.",
				c.Backup.ID, words.Few(names, selection.MaxPartsInMessage)),
			Remedy: fmt.Sprintf("Choose a replacement for %s, add a line such as this to the replacement's node "+
				"block, then plan again: replaces = [%q]", words.Plural(len(names), "that node", "each node"),
				c.Backup.Node)}
	}
	return nil, &cluster.Unmet{Code: diag.BackupUnfit, About: goal,
		Reason: fmt.Sprintf("Backup %s was made on %s, which is not a reachable manager.", c.Backup.ID, c.Backup.Node),
		Remedy: cmp.Or(strings.TrimSpace(p.restoreOnOtherManagerRemedy(c)),
			"Make the host of a manager reachable, then plan again. "+
				"If it was replaced, correct its address and connection in the configuration first.")}
}

// nodesWithoutSuccessor returns the names of the nodes on which a backup of discovered application data was read, and
// which have no successor in the configuration.
func (p *restoring) nodesWithoutSuccessor(b *state.Backup) (names []string) {
	for _, held := range b.Data {
		if held.Found && p.Cluster.Membership.Successor(b.Node, b.NodeID) == nil {
			names = lists.AppendIfAbsent(names, b.Node)
		}
		if held.Found && held.Kind != state.DataImage && p.Cluster.Membership.Successor(held.Node, held.NodeID) == nil {
			names = lists.AppendIfAbsent(names, held.Node)
		}
	}
	return names
}

// restoreOnOtherManagerRemedy returns a remedy that restores the backup on another reachable manager, or "" if no manager is
// reachable.
func (p *restoring) restoreOnOtherManagerRemedy(c *lineage.Candidate) string {
	var names []string
	for _, n := range p.Cluster.Membership.Managers() {
		if n.Fenceable() {
			names = append(names, n.Declared.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	or := "Or"
	if p.In.Restore == "" && len(c.Backup.Data) > 0 { // An explicit -restore also overwrites existing data.
		or = "Or, if the backup may also overwrite the current data"
	}
	restore := c.Backup.ID
	if c.Backup.Kind != state.KindSafety { // Only its ID selects a safety copy.
		restore = p.finder.ArgumentToRepeat(restore)
	}
	return fmt.Sprintf(" To restore it on another manager (%s), set restore_onto = %q in the recovery block, "+
		"then plan again. %s: %s",
		strings.Join(names, " or "), names[0], or, p.finder.RestoreCommand(restore, names[0]))
}

// checkHostForRestore returns an unmet goal for the first reason why a backup can't be restored onto host n, or nil if
// there is none.
func (p *restoring) checkHostForRestore(c *lineage.Candidate, n *cluster.Node) *cluster.Unmet {
	b, h := c.Backup, n.Host
	goal := cluster.Goal{Aspect: cluster.Restored, Subject: b.ID, Value: " onto " + n.Declared.Name}
	refuse := func(code, format string, args ...any) *cluster.Unmet {
		return &cluster.Unmet{Code: code, About: goal, Node: n.Declared.Name,
			Reason: words.Sentence(fmt.Sprintf(format, args...)), Remedy: remedyThere(code)}
	}
	if u := p.checkNotBlockedByOldRecovery(n, goal); u != nil {
		return u
	}
	if u := cantStart(p.Draft, n, diag.BackupUnfit, goal, cluster.CausedBySwarmDirectory, cluster.CausedBySwarmObjects); u != nil {
		return u
	}
	if d := newhost.CheckInitAddressIsUnambiguous(p.Cluster.Declared.Cluster, &h); d != nil {
		return &cluster.Unmet{Code: diag.HostUnfit, About: goal, Node: n.Declared.Name, Reason: d.Reason, Remedy: d.Remedy}
	}
	repo := p.Cluster.Declared.Repository(c.Repository)
	free, known := h.SwarmDir.RootRoom()
	switch {
	case repo != nil && !repo.Plaintext && repo.Identity == "":
		return &cluster.Unmet{Code: diag.BackupUnfit, About: goal, Node: n.Declared.Name,
			Reason: p.finder.DecryptionProblem(c), Remedy: latest.ProvideIdentityRemedy}
	case b.Opening != nil && b.Opening.Damaged:
		return refuse(diag.BackupUnfit, "Backup %s is damaged and can't be restored: %s",
			b.ID, words.Clause(b.Opening.Problem.Text))
	case b.Opening != nil && b.Opening.Problem != nil && b.Opening.Problem.Code != "":
		u := refuse(b.Opening.Problem.Code, "Backup %s can't be opened: %s", b.ID, words.Clause(b.Opening.Problem.Text))
		u.Remedy = cmp.Or(words.Capital(words.Sentence(b.Opening.Problem.Remedy)), u.Remedy)
		return u
	case p.hasWrongUnlockKey(b):
		return refuse(diag.NoUnlockKey, "Backup %s needs the unlock key that was valid when it was made "+
			"(fingerprint %s), but cluster.unlock_key is a different key (%s)", b.ID, b.KeySHA256, p.In.Here.UnlockKey)
	case b.Autolocked && !b.KeyEscrowed() && !p.Cluster.Declared.Cluster.UnlockKey.Set():
		return refuse(diag.NoUnlockKey, "Backup %s is from an auto-locked swarm, and cluster.unlock_key is not set. "+
			"Set it to the key that was valid when the backup was made (fingerprint %s)", b.ID, b.KeySHA256)
	case state.IsNewerEngineMajorMinor(b.EngineVersion, h.Engine.Version):
		u := refuse(diag.BackupUnfit,
			"Backup %s was made with engine %s, but %s has the older engine %s, which may not be able to read it",
			b.ID, b.EngineVersion, n.Declared.Name, h.Engine.Version)
		u.Remedy = fmt.Sprintf("Install Docker %s or newer on %s, then plan again. "+
			"Or choose a manager that has it: %s",
			state.EngineMajorMinor(b.EngineVersion), n.Declared.Name,
			cmdline.PlanRestore(b.ID).OntoNode(cmdline.AnyNode))
		return u
	case known && free < estimateMaxSwarmDirBytes(b)+cluster.ExtraRoom:
		return refuse(diag.NoRoom, "%s has %s free, but the restored state needs %s",
			n.Declared.Name, words.DecimalSize(free), words.DecimalSize(estimateMaxSwarmDirBytes(b)+cluster.ExtraRoom))
	case h.SwarmDir.TotalBytes > 0 && h.SwarmDir.FreeBytes < freeBytesForRecoveryRecords:
		return refuse(diag.NoRoom, "%s has %s free on the disk where requeen records a recovery's progress, but needs %s",
			n.Declared.Name, words.DecimalSize(h.SwarmDir.FreeBytes), words.DecimalSize(freeBytesForRecoveryRecords))
	case h.HasLiveRestore():
		return refuse(diag.LiveRestore,
			"%s's engine has live-restore turned on, which prevents it from starting in swarm mode", n.Declared.Name)
	case h.ClockSkew > cluster.MaxSkew || h.ClockSkew < -cluster.MaxSkew:
		return refuse(diag.ClockSkew, "%s's clock is wrong by %s", n.Declared.Name, words.Span(h.ClockSkew))
	}
	return nil
}

// checkNotBlockedByOldRecovery returns an unmet goal if an earlier recovery keeps the host's engine from starting,
// although the cluster that this recovery created is gone. No later recovery can use such a host, and no step releases
// it. It returns nil otherwise.
func (p *restoring) checkNotBlockedByOldRecovery(n *cluster.Node, goal cluster.Goal) *cluster.Unmet {
	id := n.FencedBy()
	if id == "" || p.Cluster.Recoveries.Interrupted()[id] {
		return nil
	}
	aside := ""
	if d := n.Host.SwarmDir; d.HasRaft { // The engine would start with this old state, so it is moved aside first.
		aside = fmt.Sprintf("mv -T %s %s && ", words.Argument(d.Path), words.Argument(n.AsidePath()))
	}
	return &cluster.Unmet{Code: diag.LeftoverStuck, About: goal, Node: n.Declared.Name,
		Reason: fmt.Sprintf("Recovery %s keeps the engine of %s from starting, and the cluster that it made is gone.",
			id, n.Declared.Name),
		Remedy: fmt.Sprintf("Let the engine start again, then plan again. On %s: %srm %s",
			n.Declared.Name, aside, strings.Join(n.Host.Service.Holds, " "))}
}

// maxSwarmDirCompressionRatio is an upper estimate of how many times larger a swarm directory is than its stored backup. A
// factor of 35 was measured for 2,000 services and 500 secrets.
const maxSwarmDirCompressionRatio = 40

// freeBytesForRecoveryRecords is the free space in bytes that a recovery needs for its own records on a host. They may be on
// another disk than the engine's data.
const freeBytesForRecoveryRecords = 1_000_000

// estimateMaxSwarmDirBytes returns an upper estimate of the size in bytes of a backup's swarm directory once it is
// restored. The host checks the true size before anything is stopped.
func estimateMaxSwarmDirBytes(b *state.Backup) int64 {
	var sum int64
	for _, o := range b.Stored {
		if strings.HasPrefix(o.Name, "swarm.tar") { // Application data is restored to other locations.
			sum += o.Size
		}
	}
	return maxSwarmDirCompressionRatio * sum
}

// hasWrongUnlockKey reports whether the configured unlock key differs from the key that the backup needs. It compares
// fingerprints, so that nothing has to be downloaded.
func (p *restoring) hasWrongUnlockKey(b *state.Backup) bool {
	have := p.In.Here.UnlockKey
	return b.Autolocked && !b.KeyEscrowed() && have != "" && b.KeySHA256 != "" && have != b.KeySHA256
}
