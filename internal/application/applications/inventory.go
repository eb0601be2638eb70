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

// Node is a node of the swarm, or a declared one.
type Node struct {
	Name     string // in the configuration, or the hostname of one that is not declared
	ID       string // in the swarm, "" where it has none
	Hostname string
	Address  string
	// Connected reports that the configuration says how to reach its host.
	Connected bool
	Host      *state.Host // nil where it is not declared
}

// storage returns what the node keeps, nil where that was not checked.
func (n *Node) storage() *state.Storage {
	if n.Host == nil {
		return nil
	}
	return n.Host.Storage
}

// Input is all that sources are found in.
type Input struct {
	Config *schema.Config
	Swarm  *state.Swarm
	Nodes  []Node
	// Listed are the found sources of the newest backups. They stay listed while nobody can tell
	// that they are not needed any more.
	Listed []state.BackupData
	Homes  []Home
}

// Source is a volume, a file, a directory or an image that applications use.
type Source struct {
	Kind    string // state.DataVolume, state.DataDirectory or state.DataImage
	Name    string // unique in its kind, see state.SourceName
	Subject string // the volume's name, the path, or the image's reference
	Node    string // where it is read
	File    bool   // the path is a single file
	Shared  bool   // it lies on a server, and stands for its copies on all nodes
	Bytes   int64  // 0 where it was not measured
	// Services and Containers use it; the containers are outside the swarm.
	Services, Containers []string
	// Labelled reports that it, or everything that uses it, has state.BackupLabel with the value false.
	Labelled bool
	// Unreadable is why it can't be read now, as a clause; "" where it can.
	Unreadable string
	// Unconnected reports that it is on a node that the configuration gives no way to.
	Unconnected bool
	// ExcludeFiles are the patterns of files that a block leaves out of it.
	ExcludeFiles []string

	// Databases are those that run on it, with the method that their next copy will probably have.
	Databases []state.Database

	// Owner is CONTAINER:PATH or SERVICE:PATH of an anonymous volume, whose Subject is the engine's name for it.
	Owner string

	ImageID string
	// Served reports that a registry outside the swarm is known to have the image.
	Served bool
	// OnlyInRegistry reports that the engine can't save the image, no backup holds it, and its registry serves it.
	OnlyInRegistry bool
	// IsPruned reports that only backups have the image.
	IsPruned bool
	// IsLeftBehind reports that it is a copy of a service's data on a node that is not their home.
	IsLeftBehind bool

	isAtHome     bool
	inUse        bool         // a running container mounts it
	wanted       bool         // something uses it that is not labelled
	isAccessory  bool         // it is stored only to make containers outside the swarm again
	device       string       // the directory behind a volume with the option o=bind
	real         string       // a path without links
	mount        string       // the mount point of a path's file system
	server       string       // the share that a path lies on
	isNested     bool         // it is another file system below a bind mount
	links        []state.Link // lead to real
	owner, mode  string       // of a path
	sharers      []string     // the nodes that use it on its share
	writers      []string     // the users that may write to it on its share
	nested       []string     // see state.Layout
	outer        string       // see state.Layout
	parents      []state.Parent
	listedLayout *state.Layout // in the newest backup, of one that can't be read
	shrinkLabels shrinkLabels
}

// ID returns the name by which plans and flags call the source.
func (s Source) ID() string { return s.Kind + "." + s.Name }

// Words returns the source's ID with its node, and its size where that is known.
func (s Source) Words() string {
	text := s.ID()
	if !strings.HasSuffix(text, "@"+s.Node) {
		text += " on " + s.Node
	}
	if s.Bytes > 0 {
		text += " (" + words.Size(s.Bytes) + ")"
	}
	return text
}

// Inventory is what the applications of a swarm use.
type Inventory struct {
	Sources []Source // volumes, directories, then images; each sorted by Name
	// Unchecked are the nodes whose hosts were not checked, by name.
	Unchecked []string
	// Homeless are the databases whose files lie in no source.
	Homeless []state.Database

	config  *schema.Config
	perTask []state.ServiceVolume
}

// finder gathers an inventory.
type finder struct {
	Input
	services map[string]*state.Application
	sources  map[sourceKey]*Source
}

type sourceKey struct{ kind, node, subject, variant string }

// Find returns what the applications use on all nodes. It is empty without a swarm that answers.
func Find(in Input) *Inventory {
	inv := &Inventory{config: in.Config}
	if in.Swarm == nil {
		return inv
	}
	f := newFinder(in)
	for i := range in.Nodes {
		switch n := &in.Nodes[i]; {
		case n.storage() != nil:
			f.volumes(n)
			f.paths(n)
			inv.Homeless = append(inv.Homeless, f.databases(n)...)
		case n.ID != "" || n.Connected:
			inv.Unchecked = append(inv.Unchecked, n.Name)
			f.unchecked(n)
		}
	}
	inv.perTask = f.perTask()
	f.images()
	f.carryOver()
	f.markHomes()
	f.missingHomes()
	f.prunedImages()
	f.unfound()
	f.knownDatabases()
	f.markWriters()
	inv.Sources = f.named(f.sharedOnce())
	return inv
}

func newFinder(in Input) *finder {
	f := &finder{Input: in, services: map[string]*state.Application{}, sources: map[sourceKey]*Source{}}
	for i := range in.Swarm.Applications {
		f.services[in.Swarm.Applications[i].Name] = &in.Swarm.Applications[i]
	}
	return f
}

// source returns the source of a key, and makes it where there is none yet.
func (f *finder) source(key sourceKey) *Source {
	if f.sources[key] == nil {
		f.sources[key] = &Source{Kind: key.kind, Node: key.node, Subject: key.subject}
	}
	return f.sources[key]
}

func (f *finder) node(name string) *Node {
	return lists.Pointer(f.Nodes, func(n *Node) bool { return n.Name == name })
}

// user is a service, or a container outside the swarm.
type user struct {
	service, container string
	running, labelled  bool
	needsToBeMade      bool   // it needs the source only to be made again
	mayShrink          string // the value of its state.MayShrinkLabel
}

func serviceUser(a *state.Application) user {
	return user{service: a.Name, labelled: a.Excluded, mayShrink: a.MayShrink}
}

func (f *finder) containerUser(c *state.LocalContainer) user {
	if c.Service == "" {
		return user{container: c.Name, running: c.Running, labelled: c.Excluded, mayShrink: c.MayShrink}
	}
	u := user{service: c.Service, running: c.Running, labelled: c.Excluded, mayShrink: c.MayShrink}
	if a := f.services[c.Service]; a != nil {
		u.labelled, u.mayShrink = a.Excluded, a.MayShrink // its spec is newer than a container that has ended
	}
	return u
}

// maker returns the user of what a container outside the swarm needs only to be made again.
func (f *finder) maker(c *state.LocalContainer) user {
	u := f.containerUser(c)
	u.needsToBeMade = true
	return u
}

func (s *Source) usedBy(u user) {
	isFirst := len(s.Services)+len(s.Containers) == 0
	s.isAccessory = u.needsToBeMade && (isFirst || s.isAccessory)
	s.inUse, s.wanted = s.inUse || u.running, s.wanted || !u.labelled
	s.Services, s.Containers = with(s.Services, u.service), with(s.Containers, u.container)
	s.shrinkLabels.users = lists.AppendNew(s.shrinkLabels.users, u.mayShrink)
}

// with adds a name to a sorted list, once; "" is none.
func with(list []string, name string) []string {
	at, there := slices.BinarySearch(list, name)
	if there || name == "" {
		return list
	}
	return slices.Insert(list, at, name)
}

// sorted returns the sources in an order that depends on nothing but themselves.
func (f *finder) sorted() []*Source {
	var list []*Source
	for _, s := range f.sources {
		s.Labelled = s.Labelled || !s.wanted
		list = append(list, s)
	}
	slices.SortFunc(list, func(a, b *Source) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Subject, b.Subject), cmp.Compare(a.Node, b.Node), cmp.Compare(a.ImageID, b.ImageID), cmp.Compare(a.Unreadable, b.Unreadable))
	})
	return list
}

// sharedOnce returns the sources with one of each share: a copy that can be read, and if possible one
// that is in use.
func (f *finder) sharedOnce() (list []*Source) {
	first := map[sourceKey]int{}
	for _, s := range f.sorted() {
		key := sourceKey{kind: s.Kind, subject: s.Subject, variant: s.server}
		if s.server != "" {
			key.variant += " " + s.device
		}
		at, again := first[key]
		if !s.Shared || !again {
			if s.Shared {
				first[key] = len(list)
			}
			list = append(list, s)
			continue
		}
		kept, other := list[at], s
		if other.rank() > kept.rank() {
			kept, other = other, kept
		}
		isNeededElsewhere := other.inUse && !other.IsLeftBehind
		kept.IsLeftBehind = kept.IsLeftBehind && !isNeededElsewhere
		kept.absorb(other)
		kept.writers = lists.AppendNew(kept.writers, other.writers...)
		for _, node := range other.sharers {
			kept.sharers = with(kept.sharers, node)
		}
		kept.Labelled = kept.Labelled && other.Labelled
		kept.shrinkLabels.users = lists.AppendNew(kept.shrinkLabels.users, other.shrinkLabels.users...)
		list[at] = kept
	}
	return slices.DeleteFunc(list, func(s *Source) bool { // a share that another node shows
		return s.Shared && s.Unreadable != "" && slices.ContainsFunc(list, func(o *Source) bool {
			return o.Shared && o.Unreadable == "" && o.Kind == s.Kind && o.Subject == s.Subject
		})
	})
}

// rank orders the copies of a share by how well they serve to read it.
func (s *Source) rank() int {
	switch {
	case s.Unconnected:
		return 0
	case s.Unreadable != "":
		return 1
	case !s.inUse:
		return 2
	case len(s.writers) == 0:
		return 3
	case !s.hasOwnServer():
		return 4
	}
	return 5
}

// absorb takes over the users of a source that is backed up with this one.
func (s *Source) absorb(other *Source) {
	s.isAccessory = s.isAccessory && other.isAccessory
	s.Services, s.Containers = slices.Clone(s.Services), slices.Clone(s.Containers)
	for _, name := range other.Services {
		s.Services = with(s.Services, name)
	}
	for _, name := range other.Containers {
		s.Containers = with(s.Containers, name)
	}
}
