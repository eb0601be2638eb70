package applications

import (
	"cmp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Node is a node that is in the swarm, declared in the configuration, or both.
type Node struct {
	// Name is the name in the configuration, or the hostname of an undeclared node.
	Name string
	// ID is the Swarm node ID, or "" if the node is not in the swarm.
	ID       string
	Hostname string
	Address  string
	// HasConfiguredConnection reports that the configuration defines a connection to the node's host.
	HasConfiguredConnection bool
	// Host is what was observed on the host, or nil for an undeclared node.
	Host *state.Host
}

// observedStorage returns the volumes, paths, images and containers that were observed on the node, or nil if they were not
// observed.
func (n *Node) observedStorage() *state.Storage {
	if n.Host == nil {
		return nil
	}
	return n.Host.Storage
}

// DiscoveryInput holds the configuration and observations in which Find looks for sources.
type DiscoveryInput struct {
	Config *schema.Config
	Swarm  *state.Swarm
	Nodes  []Node
	// PreviouslyDiscoveredSources are the automatically discovered sources of the newest backups. Each stays in the
	// inventory until it is known to be no longer needed.
	PreviouslyDiscoveredSources []state.BackupData
	CurrentDataLocations        []CurrentDataLocation
	// AwaitedSourceIDs are the missing sources that were excluded from a restore, and for which workloads wait.
	AwaitedSourceIDs []string
}

// Source is a volume, file, directory or image that applications use, and that a backup may include.
type Source struct {
	// Kind is state.DataVolume, state.ServiceDataDirectory or state.DataImage.
	Kind string
	// Name is unique among the sources of one kind. state.DiscoveredSourceName defines its form.
	Name string
	// VolumePathOrImageReference is the volume's name, the host path or the image's reference.
	VolumePathOrImageReference string
	// ReadFromNodeName names the node from which a backup reads the source.
	ReadFromNodeName string
	// IsFile reports that the path is a single file.
	IsFile bool
	// IsOnNetworkShare reports that the source is on network storage, so one Source covers all nodes.
	IsOnNetworkShare bool
	// Bytes is the source's size, or 0 if it was not measured.
	Bytes int64
	// Services and Containers name the Swarm services and the standalone containers that use the source.
	Services, Containers []string
	// IsIdle reports that the source is a named volume without any user.
	IsIdle bool
	// IsExcludedByLabel reports that a label excludes the source from backups: state.BackupOptOutLabel is false on the
	// source itself, or on all its users.
	IsExcludedByLabel bool
	// UnreadableReason is a clause that explains why the source can't be read now. It is "" for a readable source.
	UnreadableReason string
	// NodeLacksConnection reports that the configuration defines no connection to the source's node.
	NodeLacksConnection bool
	// ExcludeFilePatterns are the patterns of the files that a backup block leaves out of the source's copy.
	ExcludeFilePatterns []string

	// Databases are the databases whose files are in the source, each with the method that its next copy will probably
	// use.
	Databases []state.Database

	// AnonymousVolumeOwner is CONTAINER:PATH or SERVICE:PATH for an anonymous volume, whose Subject is the name that
	// Docker generated. It is "" for any other source.
	AnonymousVolumeOwner string

	ImageID string
	// DigestReference is the name and digest under which a registry would serve the image, or "" if none is known.
	DigestReference string
	// IsInExternalRegistry reports that the image came from a registry outside the swarm, which may have removed it since.
	IsInExternalRegistry bool
	// OnlyInRegistry reports that Docker can't save the image and no backup contains it, but its registry has it.
	OnlyInRegistry bool
	// IsImageOnlyInBackups reports that no node has the image any more, so that it exists only in backups.
	IsImageOnlyInBackups bool
	// IsOutdatedCopyOnOtherNode reports that the source is a copy of a service's data on a node other than the data's
	// home, which is the node that holds the current data.
	IsOutdatedCopyOnOtherNode bool

	// isCurrentCopy reports that the source is on the node that holds the current data.
	isCurrentCopy bool
	// isMountedByRunningContainer reports that a running container mounts the source.
	isMountedByRunningContainer bool
	// hasLastingUser reports that the source has a user other than a container that is removed when it exits.
	hasLastingUser bool
	// hasNonExcludedUser reports that the source has a user that no label excludes from backups.
	hasNonExcludedUser bool
	// isOnlyForRecreatingContainers reports that the source is needed only to recreate standalone containers, as a Compose file
	// is.
	isOnlyForRecreatingContainers bool
	// bindDevicePath is the host directory behind a volume with the option o=bind.
	bindDevicePath string
	// realPath is the source's path with symbolic links resolved.
	realPath string
	// mountPoint is the mount point of the file system that contains the source's path.
	mountPoint string
	// networkShare identifies the network share that contains the source's path. It is "" for a local path.
	networkShare string
	// isNestedFileSystem reports that the source is a separate file system that is mounted below a bind-mounted
	// directory.
	isNestedFileSystem bool
	// symlinks are the symbolic links that lead from the source's path to its resolved path.
	symlinks []state.Link
	// owner and mode are the UID:GID and the octal permissions of the source's path.
	owner, mode string
	// nodesUsingShare are the nodes that use the source on its network share.
	nodesUsingShare []string
	// workloadsWritingToShare are the services and containers that may write to the source. They are set only for a
	// network share.
	workloadsWritingToShare []string
	// nestedSourcePaths are the paths below this directory that are backed up as separate sources.
	nestedSourcePaths []string
	// enclosingSourcePath is the path of the enclosing directory whose copy leaves this source out.
	enclosingSourcePath string
	// parentsNotOwnedByRoot are the directories above the resolved path that root does not own.
	parentsNotOwnedByRoot []state.Parent
	// lastLayoutIfUnreadable is the layout that the newest backup recorded. It is set only for a source that can't be read now.
	lastLayoutIfUnreadable *state.Layout
	shrinkLabels           mayShrinkLabelValues
}

// ID returns the KIND.NAME identifier by which plans and flags refer to the source.
func (s Source) ID() string { return s.Kind + "." + s.Name }

// Describe describes the source for a message: its ID, its node, and its size if that is known.
func (s Source) Describe() string {
	text := s.ID()
	if !strings.HasSuffix(text, "@"+s.ReadFromNodeName) {
		text += " on " + s.ReadFromNodeName
	}
	if s.Bytes > 0 {
		text += " (" + words.Size(s.Bytes) + ")"
	}
	return text
}

// Inventory lists the volumes, directories and images that the applications of a swarm use.
type Inventory struct {
	// Sources lists volumes, then directories, then images, each sorted by Name.
	Sources []Source
	// UnobservedNodes names the nodes whose hosts were not observed.
	UnobservedNodes []string
	// DatabasesWithoutVolume are the databases whose files lie in no volume or bind mount that is a source.
	DatabasesWithoutVolume []state.Database

	config            *schema.Config
	perTaskVolumes    []PerTaskVolume
	unreadIdleVolumes []Source
}

// sourceFinder collects the sources of an Inventory while Find runs.
type sourceFinder struct {
	DiscoveryInput
	services map[string]*state.Application
	sources  map[sourceKey]*Source
	// homePositionsBySubject has the positions in CurrentDataLocations by volume name or path.
	homePositionsBySubject map[string][]int
	// lastEntriesByVolume and restoreTargets are built on first use, by lastEntriesOfVolume and isRequeensOwn.
	lastEntriesByVolume map[string][]*state.BackupData
	restoreTargets      map[string]bool
}

type sourceKey struct{ kind, node, subject, variant string }

// DiscoverSources discovers the sources that the applications use on all nodes. The inventory is empty if in.Swarm is nil, which
// means that no swarm answered.
func DiscoverSources(in DiscoveryInput) *Inventory {
	inv := &Inventory{config: in.Config}
	if in.Swarm == nil {
		return inv
	}
	f, idleVolumes := newFinder(in), make([][]*state.LocalVolume, len(in.Nodes))
	for i := range in.Nodes {
		switch n := &in.Nodes[i]; {
		case n.observedStorage() != nil:
			f.addVolumes(n)
			idleVolumes[i] = f.idleVolumesOn(n)
			f.addBindMountSources(n)
			inv.DatabasesWithoutVolume = append(inv.DatabasesWithoutVolume, f.assignDatabasesToSources(n)...)
		case n.ID != "" || n.HasConfiguredConnection:
			inv.UnobservedNodes = append(inv.UnobservedNodes, n.Name)
			f.addUnobservedNodeSources(n)
		}
	}
	inv.perTaskVolumes = f.perTaskAnonymousVolumes()
	f.addImages()
	f.addMissingSourcesAsUnreadable()
	f.markCurrentAndStaleCopies()
	f.addSourcesLostFromDataNode()
	f.addAwaitedSources()
	f.addImagesOnlyInBackups()
	f.addUndiscoveredSources()
	f.addDatabasesFromBackups()
	for i, volumes := range idleVolumes {
		inv.unreadIdleVolumes = append(inv.unreadIdleVolumes, f.addIdleVolumes(&in.Nodes[i], volumes)...)
	}
	f.recordShareWriters()
	inv.Sources = f.assignNames(f.mergeNetworkShareDuplicates())
	return inv
}

func newFinder(in DiscoveryInput) *sourceFinder {
	f := &sourceFinder{DiscoveryInput: in, services: map[string]*state.Application{}, sources: map[sourceKey]*Source{}}
	for i := range in.Swarm.Applications {
		f.services[in.Swarm.Applications[i].Name] = &in.Swarm.Applications[i]
	}
	f.homePositionsBySubject = map[string][]int{}
	for i, h := range in.CurrentDataLocations {
		f.homePositionsBySubject[h.VolumeNameOrPath] = append(f.homePositionsBySubject[h.VolumeNameOrPath], i)
	}
	return f
}

// ensureSource returns the source with the given key, and adds it first if it does not exist yet.
func (f *sourceFinder) ensureSource(key sourceKey) *Source {
	if f.sources[key] == nil {
		f.sources[key] = &Source{Kind: key.kind, ReadFromNodeName: key.node, VolumePathOrImageReference: key.subject}
	}
	return f.sources[key]
}

func (f *sourceFinder) nodeByName(name string) *Node {
	return lists.FindPointer(f.Nodes, func(n *Node) bool { return n.Name == name })
}

// workloadUsingSource is a Swarm service or a standalone container that uses a source.
type workloadUsingSource struct {
	service, container           string
	isRunning, isExcludedByLabel bool
	isTemporary                  bool // isTemporary reports that the container is removed when it exits, or is gone.
	// isOnlyForRecreatingContainer reports that the container needs the source only in order to be recreated.
	isOnlyForRecreatingContainer bool
	mayShrinkLabel               string // mayShrinkLabel is the value of the user's state.MayShrinkLabel.
}

func userForService(a *state.Application) workloadUsingSource {
	return workloadUsingSource{service: a.Name, isExcludedByLabel: a.Excluded, mayShrinkLabel: a.MayShrink}
}

func (f *sourceFinder) userForContainer(c *state.LocalContainer) workloadUsingSource {
	if c.Service == "" {
		return workloadUsingSource{
			container: c.Name, isRunning: c.Running, isExcludedByLabel: c.Excluded, mayShrinkLabel: c.MayShrink,
			isTemporary: c.Temporary,
		}
	}
	u := workloadUsingSource{service: c.Service, isRunning: c.Running, isExcludedByLabel: c.Excluded, mayShrinkLabel: c.MayShrink}
	if a := f.services[c.Service]; a != nil {
		// The service's spec is more current than the labels of a container that has ended.
		u.isExcludedByLabel, u.mayShrinkLabel = a.Excluded, a.MayShrink
	}
	return u
}

// userForRecreation returns a standalone container as the user of a source that it needs only in order to be recreated,
// such as its image or Compose file.
func (f *sourceFinder) userForRecreation(c *state.LocalContainer) workloadUsingSource {
	u := f.userForContainer(c)
	u.isOnlyForRecreatingContainer = true
	return u
}

func (s *Source) addUser(u workloadUsingSource) {
	isFirst := len(s.Services)+len(s.Containers) == 0
	s.isOnlyForRecreatingContainers = u.isOnlyForRecreatingContainer && (isFirst || s.isOnlyForRecreatingContainers)
	s.isMountedByRunningContainer = s.isMountedByRunningContainer || u.isRunning
	s.hasLastingUser = s.hasLastingUser || !u.isTemporary
	s.hasNonExcludedUser = s.hasNonExcludedUser || !u.isExcludedByLabel
	s.Services = insertSortedUnique(s.Services, u.service)
	s.Containers = insertSortedUnique(s.Containers, u.container)
	s.shrinkLabels.distinctValuesOnWorkloads = lists.AppendIfAbsent(s.shrinkLabels.distinctValuesOnWorkloads, u.mayShrinkLabel)
}

// insertSortedUnique inserts a name into a sorted list, and returns the list. It ignores an empty name and a name that the
// list already has.
func insertSortedUnique(list []string, name string) []string {
	at, there := slices.BinarySearch(list, name)
	if there || name == "" {
		return list
	}
	return slices.Insert(list, at, name)
}

// markExcludedAndSortSources returns the sources in a deterministic order. It also marks a source as excluded if labels
// exclude all its users.
func (f *sourceFinder) markExcludedAndSortSources() []*Source {
	var list []*Source
	for _, s := range f.sources {
		s.IsExcludedByLabel = s.IsExcludedByLabel || !s.hasNonExcludedUser
		list = append(list, s)
	}
	slices.SortFunc(list, func(a, b *Source) int {
		return cmp.Or(
			cmp.Compare(a.Kind, b.Kind),
			cmp.Compare(a.VolumePathOrImageReference, b.VolumePathOrImageReference),
			cmp.Compare(a.ReadFromNodeName, b.ReadFromNodeName),
			cmp.Compare(a.ImageID, b.ImageID),
			cmp.Compare(a.UnreadableReason, b.UnreadableReason),
		)
	})
	return list
}

// mergeNetworkShareDuplicates returns all sources, with the entries that several nodes have for one network share merged into
// one. It prefers a node that can read the share, and then a node that uses it.
func (f *sourceFinder) mergeNetworkShareDuplicates() (list []*Source) {
	first := map[sourceKey]int{}
	for _, s := range f.markExcludedAndSortSources() {
		key := sourceKey{kind: s.Kind, subject: s.VolumePathOrImageReference, variant: s.networkShare}
		if s.networkShare != "" {
			key.variant += " " + s.bindDevicePath
		}
		at, again := first[key]
		if !s.IsOnNetworkShare || !again {
			if s.IsOnNetworkShare {
				first[key] = len(list)
			}
			list = append(list, s)
			continue
		}
		kept, other := list[at], s
		if other.shareReaderNodeScore() > kept.shareReaderNodeScore() {
			kept, other = other, kept
		}
		isNeededElsewhere := other.isMountedByRunningContainer && !other.IsOutdatedCopyOnOtherNode
		kept.IsOutdatedCopyOnOtherNode = kept.IsOutdatedCopyOnOtherNode && !isNeededElsewhere
		kept.addUsersOf(other)
		kept.workloadsWritingToShare = lists.AppendIfAbsent(kept.workloadsWritingToShare, other.workloadsWritingToShare...)
		for _, node := range other.nodesUsingShare {
			kept.nodesUsingShare = insertSortedUnique(kept.nodesUsingShare, node)
		}
		kept.IsExcludedByLabel = kept.IsExcludedByLabel && other.IsExcludedByLabel
		kept.shrinkLabels.distinctValuesOnWorkloads = lists.AppendIfAbsent(kept.shrinkLabels.distinctValuesOnWorkloads,
			other.shrinkLabels.distinctValuesOnWorkloads...)
		list[at] = kept
	}
	// Drop an unreadable entry for a share that another node can read.
	return slices.DeleteFunc(list, func(s *Source) bool {
		return s.IsOnNetworkShare && s.UnreadableReason != "" && slices.ContainsFunc(list, func(o *Source) bool {
			return o.IsOnNetworkShare && o.UnreadableReason == "" && o.Kind == s.Kind &&
				o.VolumePathOrImageReference == s.VolumePathOrImageReference
		})
	})
}

// shareReaderNodeScore scores how suitable the source's node is for reading a network share. The node with the highest score
// is used.
func (s *Source) shareReaderNodeScore() int {
	switch {
	case s.NodeLacksConnection:
		return 0
	case s.UnreadableReason != "":
		return 1
	case !s.isMountedByRunningContainer:
		return 2
	case len(s.workloadsWritingToShare) == 0:
		return 3
	case !s.isMountedByDatabaseServer():
		return 4
	}
	return 5
}

// addUsersOf adds the services and containers that use other to s, because the backup of s will cover both sources.
func (s *Source) addUsersOf(other *Source) {
	s.isOnlyForRecreatingContainers = s.isOnlyForRecreatingContainers && other.isOnlyForRecreatingContainers
	s.Services, s.Containers = slices.Clone(s.Services), slices.Clone(s.Containers)
	for _, name := range other.Services {
		s.Services = insertSortedUnique(s.Services, name)
	}
	for _, name := range other.Containers {
		s.Containers = insertSortedUnique(s.Containers, name)
	}
}
