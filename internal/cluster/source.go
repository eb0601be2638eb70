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

// Sources resolves what the backup blocks take, and decides whether each source can be read now.
type Sources struct {
	Declared *schema.Config
	Observed *state.State
	All      []*Source // the sources of all backup blocks

	membership *Membership
	history    *BackupHistory
	durability *DurabilityRules
	quorum     *Quorum
	workloads  *Workloads
	homes      *DataHomes

	// inventory caches the result of Inventory. It is nil until the first call.
	inventory *applications.Inventory
}

// Source is a volume, a directory, an image or a dump that a backup block takes. Join resolves each one once, from
// what was found and what is declared. document.DataSource and the schema.Data of a plan.Freshness are views of it.
type Source struct {
	Kind, Name string
	Block      string // the name of the backup block
	Found      bool   // an applications block has found it, and no block declares it

	// Where it is. Node of a dump runs its service now.
	Node, Volume, Path string
	Image              *state.BackupImage
	Dump               *schema.Dump
	// File, Shared and Bytes are set of a found source, as in applications.Source.
	File, Shared bool
	Bytes        int64
	Layout       *state.Layout
	IsAnonymous  bool // the volume has no name of its own
	IsInner      bool // it is restored while the users of the directory around it keep running
	// Replaces is set of the named volume to which a service's anonymous one is restored.
	Replaces *state.ServiceVolume

	// Whose it is. A backup block without an applications block knows of no users.
	Users
	Owned []state.OwnedPath

	// How it is made consistent.
	Consistency string // state.DataLive, DataPaused, DataQuiesced or DataCommands
	// IsAutomatic reports that requeen chooses the way by its users: the methods of its databases, and Pause.
	IsAutomatic   bool
	Pause         time.Duration // the longest one, 0 for none
	Quiesce       []string
	Before, After *schema.Command

	// How it is stored.
	Incremental, Direct bool
	Exclude             []string
	Timeout             time.Duration
	IsOptional          bool // the backup is made without it if it can't be read

	// Shrinking is what is declared as logs and caches in it.
	Shrinking  applications.Shrinking
	Durability state.Durability

	origin applications.Source // of a found source
}

// ID returns the name by which plans and flags call the source, such as volume.pgdata.
func (s *Source) ID() string { return s.Kind + "." + s.Name }

// CopyIn returns the copy that a backup holds of the source, also under an earlier name, or nil.
func (s *Source) CopyIn(b *state.Backup) *state.BackupData {
	mayBeRenamed := s.Found && s.Kind != state.DataImage // another image may have had its tag
	return b.CopyOf(state.BackupData{Kind: s.Kind, Name: s.Name, Node: s.Node, Found: mayBeRenamed, IsLeftBehind: s.IsLeftBehind()})
}

// OfBlock returns the sources of a backup block: those that it declares, in their order, then those that it finds.
func (ss *Sources) OfBlock(block string) []*Source {
	return lists.Filter(ss.All, func(s *Source) bool { return s.Block == block })
}

func (ss *Sources) resolveAll() {
	for i := range ss.Declared.Backups {
		b := &ss.Declared.Backups[i]
		for _, d := range b.Data {
			if !d.Found {
				ss.All = append(ss.All, ss.declaredSource(b, d))
			}
		}
		if b.Applications != nil {
			for _, found := range ss.Inventory().TakenBy(*b) {
				isListed := true
				if found.IsPruned {
					found, isListed = found.TakenOver(ss.history.newestOfBlock(b.Name))
				}
				if s := ss.foundSource(b, found); isListed && s.hasFilesOf(b.Included()) {
					ss.All = append(ss.All, s)
				}
			}
		}
	}
}

// foundAt returns a found source with its place alone. subject is the volume's name, or the path.
func foundAt(kind, name, subject, node string) *Source {
	s := &Source{Kind: kind, Name: name, Node: node, Found: true}
	switch kind {
	case state.DataVolume:
		s.Volume = subject
	case state.DataDirectory:
		s.Path = subject
	}
	return s
}

func (ss *Sources) foundSource(b *schema.Backup, found applications.Source) *Source {
	s := foundAt(found.Kind, found.Name, found.Subject, found.Node)
	s.origin, s.File, s.Shared, s.Bytes = found, found.File, found.Shared, found.Bytes
	s.Layout = found.Layout()
	s.IsAnonymous = found.Owner != ""
	s.Exclude, s.Timeout, s.IsOptional = found.ExcludeFiles, b.Applications.Timeout, true
	s.Users = Users{Services: found.Services, Containers: found.Containers, Databases: found.Databases}
	if s.Kind == state.DataImage {
		s.Image = &state.BackupImage{Reference: found.Subject, ID: found.ImageID}
	}
	ss.applyDefaults(s, b)
	return s
}

// declaredSource returns the source of a volume, directory or database block. It is treated as a found one,
// except for what the block says.
func (ss *Sources) declaredSource(b *schema.Backup, d schema.Data) *Source {
	s := &Source{Kind: d.Kind, Name: d.Name, Node: d.Node, Volume: d.Volume, Path: d.Path, Dump: d.Dump, Quiesce: d.Quiesce, Before: d.Before, After: d.After,
		Exclude: d.Exclude, Timeout: d.Timeout, IsOptional: d.OnError == schema.OnErrorContinue,
		Shrinking: applications.Shrinking{IsWhole: d.MayShrink, Files: d.MayShrinkFiles}}
	if d.Dump != nil {
		if n := cmp.Or(ss.workloads.nodeOfOnlyTask(d.Dump.Service), ss.quorum.PreferredManager()); n != nil {
			s.Node = n.Declared.Name
		}
	}
	if b.Applications != nil {
		s.Users = ss.declaredUsers(d)
	}
	ss.applyDefaults(s, b)
	return s
}

// applyDefaults completes a source by its backup block and its users.
func (ss *Sources) applyDefaults(s *Source, b *schema.Backup) {
	s.Block, s.Incremental, s.Direct = b.Name, b.Incremental, b.Direct
	s.Applications, s.Consistency = ss.workloads.applicationsOfSource(s), state.DataLive
	if applications.MayBeDivided(state.BackupData{Kind: s.Kind, Path: s.Path, Found: s.Found, OtherApplications: s.Applications[min(1, len(s.Applications)):]}) {
		s.Owned = slices.DeleteFunc(ss.workloads.OwnedPathsIn(s), func(o state.OwnedPath) bool {
			return state.WithinAny(path.Join(s.Path, o.Path), s.origin.NestedPaths())
		})
	}
	ss.resolveShrinking(s, b)
	s.Durability = ss.durability.Of(s.ID())
	switch {
	case len(s.Quiesce) > 0 && s.Dump == nil:
		s.Consistency = state.DataQuiesced
	case s.Before != nil || s.Dump != nil:
		s.Consistency = state.DataCommands
	case s.Found || len(s.Applications) > 0:
		s.IsAutomatic = true
		if s.Image == nil && b.Applications.PauseMax > 0 {
			s.Consistency, s.Pause = state.DataPaused, b.Applications.PauseMax
		}
	}
}

// resolveShrinking completes Shrinking by the applications block and by labels.
func (ss *Sources) resolveShrinking(s *Source, b *schema.Backup) {
	if b.Applications == nil || s.Kind != state.DataVolume && s.Kind != state.DataDirectory {
		return
	}
	more := ss.Inventory().ShrinkingOf(schema.Data{Kind: s.Kind, Name: s.Name, Node: s.Node, Volume: s.Volume, Path: s.Path}, b.Applications)
	s.Shrinking.IsWhole, s.Shrinking.Files = s.Shrinking.IsWhole || more.IsWhole, slices.Concat(s.Shrinking.Files, more.Files)
}

// usesServices reports whether services are stopped for the source, or run a command for it.
func (s *Source) usesServices() bool {
	return schema.Data{Quiesce: s.Quiesce, Before: s.Before, After: s.After}.UsesServices()
}
