package cluster

import (
	"cmp"
	"path"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Sources resolves the volumes, directories, images and dumps that the backup blocks back up, and decides whether each
// can be read now.
type Sources struct {
	// Declared is the configuration, in which each volume and directory block names the node with its current data.
	Declared *schema.Config
	Observed *state.State
	All      []*Source // the sources of all backup blocks

	membership *Membership
	history    *BackupHistory
	durability *DurabilityRules
	quorum     *Quorum
	workloads  *Workloads
	homes      *DataHomes

	// positionsByKey has the positions in All by name, and those of declared sources also by volume or path.
	positionsByKey map[string][]int
	// cachedInventory caches the result of Inventory. It is nil until the first call.
	cachedInventory *applications.Inventory
}

// Source is a volume, a directory, an image or a dump that a backup block backs up. Join resolves each one once, from
// what was discovered and what is declared. document.DataSource and the schema.Data of a plan.Freshness are derived
// from it.
type Source struct {
	Kind, Name   string
	Block        string // the name of the backup block
	IsDiscovered bool   // an applications block has discovered the source, and no block declares it

	// Node, Volume and Path locate the source. For a dump, Node is the node that runs its service now.
	Node, Volume, Path string
	DeclaredNode       string // the node that the source's block names, if its service's data has moved from there to Node
	Image              *state.BackupImage
	Dump               *schema.Dump
	// IsFile, IsShared and Bytes are set only for a discovered source, as in applications.Source.
	IsFile, IsShared        bool
	Bytes                   int64
	Layout                  *state.Layout
	IsAnonymous             bool // the source is an anonymous volume
	IsInsideSharedDirectory bool // the source is inside a directory whose other users keep running during its restore
	// ReplacedAnonymousVolume is the anonymous volume of a service that is restored to this named volume. It is nil otherwise.
	ReplacedAnonymousVolume *state.ServiceVolume

	// SourceUsers and OwnedPaths describe whose data the source holds. They are empty if the backup block has no applications
	// block.
	SourceUsers
	OwnedPaths []state.OwnedPath

	// Consistency is how the source is kept consistent while it is read.
	Consistency string // state.DataLive, DataPaused, DataQuiesced or DataCommands
	// HasAutomaticConsistency reports that requeen chooses how to keep the source consistent: by the method of each
	// database in it, and by pausing its users.
	HasAutomaticConsistency     bool
	MaxPause                    time.Duration // the longest time for which users may be paused; 0 for no pause
	Quiesce                     []string
	BeforeCommand, AfterCommand *schema.Command

	// Incremental and Direct are the backup block's settings for storing the source.
	Incremental, Direct bool
	Exclude             []string
	Timeout             time.Duration
	IsOptional          bool // the backup is made without the source if the source can't be read

	// ShrinkAllowance describes the files in the source that are declared as logs or caches, and so may shrink.
	ShrinkAllowance applications.ShrinkAllowance
	Durability      state.Durability

	inventoryEntry applications.Source // the inventory's entry for a discovered source
}

// ID returns the name by which plans and flags refer to the source, such as volume.pgdata.
func (s *Source) ID() string { return s.Kind + "." + s.Name }

// CopyInBackup returns the copy that a backup holds of the source, also under an earlier name, or nil.
func (s *Source) CopyInBackup(b *state.Backup) *state.BackupData {
	mayBeRenamed := s.IsDiscovered && s.Kind != state.DataImage // another image may have had its tag
	return b.CopyOf(state.BackupData{
		Kind: s.Kind, Name: s.Name, Node: s.Node, Found: mayBeRenamed, IsLeftBehind: s.IsOldCopy(),
	})
}

// FollowsDataHome reports whether the source's node comes from where its data is, and not from a block.
func (s *Source) FollowsDataHome() bool { return s.IsDiscovered || s.DeclaredNode != "" }

// IsDeclaredFor reports whether the source's block, whatever its label, describes the data of a backed-up source.
func (s *Source) IsDeclaredFor(held state.BackupData) bool {
	isCurrentAndLocated := !held.IsLeftBehind && held.Location() != ""
	if s.IsDiscovered || s.Kind != held.Kind || !isCurrentAndLocated {
		return false
	}
	return cmp.Or(s.Volume, s.Path) == held.Location() && (s.Node == held.Node || s.DeclaredNode == held.Node)
}

// OfBlock returns the sources of a backup block: the declared ones in their order, then the discovered ones.
func (ss *Sources) OfBlock(block string) []*Source {
	return lists.Filter(ss.All, func(s *Source) bool { return s.Block == block })
}

func (ss *Sources) add(s *Source) {
	if ss.positionsByKey == nil {
		ss.positionsByKey = map[string][]int{}
	}
	ss.positionsByKey[s.Name] = append(ss.positionsByKey[s.Name], len(ss.All))
	if location := cmp.Or(s.Volume, s.Path); !s.IsDiscovered {
		ss.positionsByKey[location] = append(ss.positionsByKey[location], len(ss.All))
	}
	ss.All = append(ss.All, s)
}

// matchingAny returns the sources that have one of the keys as their name, and the declared ones that have one as their
// volume or path. They are in the order of All.
func (ss *Sources) matchingAny(keys ...string) []*Source {
	var positions []int
	for _, key := range keys {
		positions = append(positions, ss.positionsByKey[key]...)
	}
	slices.Sort(positions)
	return lists.Map(slices.Compact(positions), func(at int) *Source { return ss.All[at] })
}

func (ss *Sources) resolveAll() {
	for i := range ss.Declared.Backups {
		b := &ss.Declared.Backups[i]
		for k, d := range b.Data {
			if d.Found {
				continue
			}
			s := ss.declaredSource(b, d)
			if asWritten := ss.homes.Declared.Backups[i].Data[k]; asWritten.Node != d.Node {
				s.DeclaredNode = asWritten.Node
			}
			ss.add(s)
		}
		if b.Applications != nil {
			for _, found := range ss.Inventory().SourcesIncludedBy(*b) {
				isListed := true
				if found.IsImageOnlyInBackups {
					found, isListed = found.PrunedImageForNextBackup(ss.history.newestOfBlock(b.Name))
				}
				if s := ss.discoveredSource(b, found); isListed && s.hasFilesOfApplications(b.Included()) {
					ss.add(s)
				}
			}
		}
	}
}

// newDiscoveredSource returns a discovered source of which only the name and the location are set. subject is the
// volume's name or the path.
func newDiscoveredSource(kind, name, subject, node string) *Source {
	s := &Source{Kind: kind, Name: name, Node: node, IsDiscovered: true}
	switch kind {
	case state.DataVolume:
		s.Volume = subject
	case state.DataDirectory:
		s.Path = subject
	}
	return s
}

func (ss *Sources) discoveredSource(b *schema.Backup, found applications.Source) *Source {
	s := newDiscoveredSource(found.Kind, found.Name, found.VolumePathOrImageReference, found.ReadFromNodeName)
	s.inventoryEntry, s.IsFile, s.IsShared, s.Bytes = found, found.IsFile, found.IsOnNetworkShare, found.Bytes
	s.Layout = found.HostPathLayout()
	s.IsAnonymous = found.AnonymousVolumeOwner != ""
	s.Exclude = found.ExcludeFilePatterns
	s.Timeout = b.Applications.Timeout
	s.IsOptional = true
	s.SourceUsers = SourceUsers{Services: found.Services, Containers: found.Containers, Databases: found.Databases}
	if s.Kind == state.DataImage {
		s.Image = &state.BackupImage{Reference: found.VolumePathOrImageReference, ID: found.ImageID}
	}
	ss.applyDefaults(s, b)
	return s
}

// declaredSource returns the source of a volume, directory or database block. Settings that the block omits are those
// of a discovered source.
func (ss *Sources) declaredSource(b *schema.Backup, d schema.Data) *Source {
	s := &Source{
		Kind: d.Kind, Name: d.Name, Node: d.Node, Volume: d.Volume, Path: d.Path, Dump: d.Dump,
		Quiesce: d.Quiesce, BeforeCommand: d.Before, AfterCommand: d.After,
		Exclude: d.Exclude, Timeout: d.Timeout, IsOptional: d.OnError == schema.OnErrorContinue,
		ShrinkAllowance: applications.ShrinkAllowance{MayEntireSourceShrink: d.MayShrink, FilePatterns: d.MayShrinkFiles},
	}
	// Data that waits for its restore must not hold up the backups of the other applications.
	s.IsOptional = s.IsOptional || IsExcludedAndAwaited(ss.Observed, s.ID())
	if d.Dump != nil {
		if n := cmp.Or(ss.workloads.nodeOfOnlyTask(d.Dump.Service), ss.quorum.PreferredManager()); n != nil {
			s.Node = n.Declared.Name
		}
	}
	if b.Applications != nil {
		s.SourceUsers = ss.usersOfDeclaredSource(d)
	}
	ss.applyDefaults(s, b)
	return s
}

// applyDefaults sets the fields of a source that follow from its backup block and its users.
func (ss *Sources) applyDefaults(s *Source, b *schema.Backup) {
	s.Block, s.Incremental, s.Direct = b.Name, b.Incremental, b.Direct
	s.Applications = ss.workloads.applicationsOfSource(s)
	s.Consistency = state.DataLive
	others := s.Applications[min(1, len(s.Applications)):]
	asBackedUp := state.BackupData{Kind: s.Kind, Path: s.Path, Found: s.IsDiscovered, OtherApplications: others}
	if applications.MayHoldSeveralApplications(asBackedUp) {
		s.OwnedPaths = slices.DeleteFunc(ss.workloads.ApplicationOwnedPathsIn(s), func(o state.OwnedPath) bool {
			return state.IsPathWithinAny(path.Join(s.Path, o.Path), s.inventoryEntry.SeparatelyBackedUpSubpaths())
		})
	}
	ss.resolveShrinkAllowance(s, b)
	s.Durability = ss.durability.Of(s.ID())
	switch {
	case len(s.Quiesce) > 0 && s.Dump == nil:
		s.Consistency = state.DataQuiesced
	case s.BeforeCommand != nil || s.Dump != nil:
		s.Consistency = state.DataCommands
	case s.IsDiscovered || len(s.Applications) > 0:
		s.HasAutomaticConsistency = true
		isWholeHost := s.Path == "/" // Only the host's tar reads that.
		if s.Image == nil && !isWholeHost && b.Applications.PauseMax > 0 {
			s.Consistency, s.MaxPause = state.DataPaused, b.Applications.PauseMax
		}
	}
}

// resolveShrinkAllowance adds to s.Shrinking the files that the applications block and labels allow to shrink.
func (ss *Sources) resolveShrinkAllowance(s *Source, b *schema.Backup) {
	if b.Applications == nil || s.Kind != state.DataVolume && s.Kind != state.DataDirectory {
		return
	}
	data := schema.Data{Kind: s.Kind, Name: s.Name, Node: s.Node, Volume: s.Volume, Path: s.Path}
	more := ss.Inventory().ShrinkAllowanceOf(data, b.Applications)
	s.ShrinkAllowance.MayEntireSourceShrink = s.ShrinkAllowance.MayEntireSourceShrink || more.MayEntireSourceShrink
	s.ShrinkAllowance.FilePatterns = slices.Concat(s.ShrinkAllowance.FilePatterns, more.FilePatterns)
}

// stopsOrExecsInServices reports whether services are stopped for the source, or run a command for it.
func (s *Source) stopsOrExecsInServices() bool {
	return schema.Data{Quiesce: s.Quiesce, Before: s.BeforeCommand, After: s.AfterCommand}.UsesServices()
}
