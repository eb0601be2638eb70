package verdict

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// isOfSetup reports whether the flaw lies in what the configuration backs up, and where. Such a flaw puts applications
// at risk although every backup succeeds.
func (f Flaw) isOfSetup() bool {
	return slices.Contains([]FlawKind{BackupsOnDataHost, KeyOnDataHost, UnsafeStoreCopy, UnconfirmedImage, PerTaskVolumes}, f.Kind)
}

// SetupWarnings returns the flaws of a block's setup as warnings, which a notification sends once.
func (r Report) SetupWarnings(block string) (list []state.Problem) {
	for _, f := range r.Flaws {
		if f.BackupBlockName == block && f.isOfSetup() && !f.RaisesNoAlarm {
			list = append(list, state.Problem{Code: f.Code, Text: f.Text() + ".", Remedy: f.Remedy()})
		}
	}
	return list
}

// checkRecoveryFromHostLoss adds the flaws that keep an application from coming back after the loss of its host, although
// its backups are good.
func (j *judge) checkRecoveryFromHostLoss(protections []cluster.Protection) {
	if !j.Cluster.Quorum.IsSwarmUsable() { // the hosts' data and shares may not have been observed
		return
	}
	repositories := cluster.FindRepositoryHosts(j.Cluster.Declared, j.Cluster.Observed)
	for _, n := range j.Cluster.Membership.Nodes {
		j.checkBackupsOnHost(n, repositories, protections)
	}
	for _, n := range j.Needs {
		j.checkUnsafeStoreCopies(n, protections)
		j.checkUnstoredImages(n, protections)
		j.checkPerTaskVolumes(n)
	}
}

// addSetupFlaw adds a flaw for those of its applications that have good backups. The others have a flaw that matters more.
func (j *judge) addSetupFlaw(f Flaw) {
	f.State = AtRisk
	f.Applications = lists.Filter(f.Applications, func(name string) bool {
		a := j.applications[name]
		return a != nil && a.isIncludedInBackups && !a.hasPartWithoutGoodCopy
	})
	if len(f.Applications) > 0 {
		j.flaws = append(j.flaws, f)
	}
}

// backupsOnHost records where the backups of one part of an application are, with respect to one host.
type backupsOnHost struct {
	block, repository string // a block and its repository on the host that has the part, if there is one
	hasCopyElsewhere  bool
	// mayBeForwarded is set if that repository is served at a loopback address, and so may store its files elsewhere.
	mayBeForwarded bool
	// losesKey is set if that repository is elsewhere, and only its identity is on the host.
	losesKey     bool
	applications []string
}

// checkBackupsOnHost adds a flaw for the applications with a part that is lost with a node's host, and whose only backups
// or their only key are lost with it too. A part is a source, a standalone container, or the swarm's state if no other node is a manager.
func (j *judge) checkBackupsOnHost(host *cluster.Node, repositories cluster.RepositoryHosts, protections []cluster.Protection) {
	node := host.Declared.Name
	isLost := func(repository string) bool {
		return repositories.IsLostWith(repository, node) ||
			cluster.IsIdentityLostWith(j.Cluster.Declared, j.Cluster.Observed, repository, node)
	}
	if !slices.ContainsFunc(j.Needs, func(n *cluster.Need) bool { return slices.ContainsFunc(n.Block.Places(), isLost) }) {
		return
	}
	parts := map[string]*backupsOnHost{}
	record := func(part string, n *cluster.Need, source string, applications []string) {
		p := cmp.Or(parts[part], &backupsOnHost{})
		parts[part], p.applications = p, lists.AppendIfAbsent(p.applications, applications...)
		for _, repository := range n.Block.Places() {
			switch {
			case !j.mayHaveBackup(repository, n.Block.Name, source):
			case !isLost(repository):
				p.hasCopyElsewhere = true
			case p.losesKey:
			case !repositories.IsLostWith(repository, node):
				p.block, p.repository, p.losesKey = n.Block.Name, repository, true
			case p.mayBeForwarded:
			case cluster.MayRepositoryBeForwarded(j.Cluster.Declared, j.Cluster.Observed, repository):
				p.block, p.repository, p.mayBeForwarded = n.Block.Name, repository, true
			case p.block == "":
				p.block, p.repository = n.Block.Name, repository
			}
		}
	}
	for _, n := range j.Needs {
		for _, s := range j.sourcesOf(n, protections) {
			if j.isDataLostWith(node, s, protections) {
				record("source "+cmp.Or(s.observedSource.Volume, s.observedSource.Path, s.id), n, s.id, s.applications)
			}
		}
		if j.isOnlyManager(host) {
			record("swarm", n, "", j.applicationsWithServices())
		}
		for _, c := range j.Cluster.Sources.StandaloneContainersOf(n.Block) {
			if c.Node == node {
				record("container "+c.Name, n, "", []string{c.Application})
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(parts)) {
		if p := parts[key]; p.block != "" && !p.hasCopyElsewhere {
			j.addSetupFlaw(p.flaw(node))
		}
	}
}

func (p *backupsOnHost) flaw(node string) Flaw {
	f := Flaw{
		Kind: BackupsOnDataHost, Code: diag.BackupsOnDataHost, BackupBlockName: p.block, Node: node,
		Applications: p.applications,
		causeTemplate: fmt.Sprintf("if %s is lost, the only backups are lost with it, because repository %q is on that host",
			node, p.repository),
		remedy: fmt.Sprintf("Change the url of repository %q to another machine or a bucket, or add a second "+
			"repository with copies. If its files outlive %s anyway, add to its block: survives_host_loss = true",
			p.repository, node),
	}
	switch {
	case p.losesKey:
		f.Kind, f.Code, f.remedy = KeyOnDataHost, diag.IdentityOnNode, cluster.CopyIdentityRemedy(p.repository)
		f.causeTemplate = fmt.Sprintf("if %s is lost, no backup can be decrypted, because the only known key to "+
			"repository %q is on that host", node, p.repository)
	case p.mayBeForwarded:
		f.causeTemplate = fmt.Sprintf("if %s is lost, the only backups may be lost with it, because the server of "+
			"repository %q runs on that host", node, p.repository)
		f.remedy = fmt.Sprintf("If that server stores the files on %s, add a repository elsewhere to copies. If it passes "+
			"them on, as rclone or an SSH tunnel does, add to repository %q: survives_host_loss = true", node, p.repository)
	}
	return f
}

// mayHaveBackup reports whether a repository may have a backup of a block that holds a source, or any backup of the block
// if source is "". A repository that can't be read is reported by itself.
func (j *judge) mayHaveBackup(repository, block, source string) bool {
	r := j.Cluster.Observed.Repository(repository)
	if r == nil || r.Looked != state.Present || j.AreCopiesUnobserved {
		return true
	}
	return slices.ContainsFunc(r.Backups, func(b state.Backup) bool {
		return b.Backup == block && b.Problem == nil && (source == "" || b.Holds(source))
	})
}

// isDataLostWith reports whether a source is data that matters, and that is on the disks of the named node.
func (j *judge) isDataLostWith(node string, s sourceWithBackups, protections []cluster.Protection) bool {
	d := s.observedSource
	if d == nil || s.node != node || d.Kind == state.DataImage || j.Cluster.Durability.IsDisposable(s.id) {
		return false
	}
	isDeclaredOnShare := func(p cluster.Protection) bool { return p.IDInBlock == s.id && p.IsOnNetworkShare }
	return !d.IsShared && !slices.ContainsFunc(protections, isDeclaredOnShare)
}

func (j *judge) isOnlyManager(n *cluster.Node) bool {
	return n.Entry != nil && n.Entry.Votes() &&
		lists.Count(j.Cluster.Observed.Swarm.Nodes, func(o state.SwarmNode) bool { return o.Votes() }) == 1
}

func (j *judge) applicationsWithServices() []string {
	return lists.Map(j.Cluster.Observed.Swarm.Applications, func(a state.Application) string { return cmp.Or(a.Stack, a.Name) })
}

// checkUnsafeStoreCopies adds a flaw for each data store that the newest good copy of its files may not bring back.
func (j *judge) checkUnsafeStoreCopies(n *cluster.Need, protections []cluster.Protection) {
	sources := j.Cluster.Sources
	running := sources.RunningUnsafeStores(n)
	for _, s := range j.sourcesOf(n, protections) {
		for _, u := range unsafeStoresInNewestGoodCopy(s, running) {
			if sources.IsStoreCoveredElsewhere(n, u) {
				continue
			}
			f := Flaw{
				Kind: UnsafeStoreCopy, Code: diag.StoreUnsupported, BackupBlockName: n.Block.Name,
				Node: s.node, Sources: []string{s.id},
				Applications:  []string{j.Cluster.Workloads.ApplicationOf(u.Workload)},
				causeTemplate: u.Reason(), remedy: sources.UnsafeStoreRemedy(u),
			}
			if u.IsSafeFromNowOn() {
				f.remedy = backUpNowRemedy
			}
			j.addSetupFlaw(f)
		}
	}
}

// unsafeStoresInNewestGoodCopy returns the stores that a source's newest good copy lists as unsafe. Older manifests list
// none, so the running stores count for a copy that was made without quiesce and without a before command.
func unsafeStoresInNewestGoodCopy(s sourceWithBackups, running []cluster.UnsafeStoreCopy) []cluster.UnsafeStoreCopy {
	good := cmp.Or(s.newerBackupUnderFormerName, s.newestGoodBackup)
	if good == nil || s.observedSource == nil {
		return nil
	}
	held := cmp.Or(good.Source(s.id), s.observedSource.CopyInBackup(good))
	switch {
	case held == nil:
		return nil
	case len(held.UnsafeStores) > 0 || held.Consistency == state.DataQuiesced || held.Consistency == state.DataCommands:
		return lists.Map(held.UnsafeStores, func(store state.UnsafeStore) cluster.UnsafeStoreCopy {
			return cluster.UnsafeStoreCopy{UnsafeStore: store, CopiedSource: s.observedSource}
		})
	}
	return lists.Filter(running, func(u cluster.UnsafeStoreCopy) bool { return u.CopiedSource.ID() == s.id })
}

// checkUnstoredImages adds a flaw for each image that a block leaves to its registry, unless the registry has confirmed
// for the newest backup that it has the image. An image that no backup has asked about yet raises no alarm.
func (j *judge) checkUnstoredImages(n *cluster.Need, protections []cluster.Protection) {
	if !n.Block.TakesAllApplications() || n.Newest == nil {
		return
	}
	for _, s := range j.Cluster.Sources.Inventory().ImagesLeftToRegistries(n.Block.Applications) {
		isStoredByOtherBlock := slices.ContainsFunc(protections, func(p cluster.Protection) bool {
			return p.ID() == s.ID() && p.BackupBlockName != ""
		})
		asked := lists.Filter(n.Newest.UnstoredImages, func(image state.UnstoredImage) bool { return image.ID == s.ImageID })
		isConfirmed := slices.ContainsFunc(asked, func(image state.UnstoredImage) bool { return !image.ConfirmedAt.IsZero() })
		if isStoredByOtherBlock || isConfirmed {
			continue
		}
		f := Flaw{
			Kind: UnconfirmedImage, Code: diag.ImageUnconfirmed, BackupBlockName: n.Block.Name, Sources: []string{s.ID()},
			Applications:  j.Cluster.Workloads.ApplicationsOf(s),
			causeTemplate: "the backups leave out " + sourcesPlaceholder + ", which no registry was seen to have",
			remedy: fmt.Sprintf("To store every image, remove images = %q from backup %q. If you can provide an image in "+
				"another way, add it to exclude in that applications block. Then: requeen apply -backup",
				n.Block.Applications.Images, n.Block.Name),
		}
		if len(asked) == 0 {
			f.RaisesNoAlarm, f.remedy = true, backUpNowRemedy
			f.causeTemplate = "no backup has asked a registry for " + sourcesPlaceholder + " yet"
		}
		j.addSetupFlaw(f)
	}
}
