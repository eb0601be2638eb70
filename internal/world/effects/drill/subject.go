package drill

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/application/panels"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// DrillWorkload is a service or a container of a backup.
type DrillWorkload struct {
	state.Application
	engine.Restriction
	Kind, Owner    string // "service" or "container", and the name of its application
	IsDatabase     bool
	networks       []string // of the swarm, that a container joins
	definition     string   // for the fingerprint; it may hold secrets
	needsContainer bool     // it shares the namespaces or volumes of another
}

// ID returns the workload's key in state.Listening.
func (w DrillWorkload) ID() string { return w.Kind + "." + w.Name }

// DrillContents is all that a backup knows of its applications.
type DrillContents struct {
	backup    state.Backup // its Data have the encrypted fields
	divided   state.Backup // its Data are the shared directories, with their Owned measured
	workloads []DrillWorkload
	uses      map[string][]string
	peers     []applications.Workload
}

// DrillSubject is the part of a backup that the drill of one application restores.
type DrillSubject struct {
	Backup    state.Backup    // the manifest, without the data and containers of other applications
	Workloads []DrillWorkload // that are started, and must stay up
	Parts     []string        // for -only
	Bytes     int64           // on disk
	Own       []string        // the application, and those that its definitions name
	// The rest are clauses. With the first two nothing is started.
	Missing    []string // parts that the backup should hold
	Unstored   []string // images that only a registry has
	NotStarted []string // workloads that need privileges
	Without    []string // mounts that a workload does not get, or gets empty
}

// DrillContents decrypts the definitions of a backup.
func (room *Effects) DrillContents(ctx context.Context, repository string, b state.Backup) (*DrillContents, error) {
	objects, err := room.Contents.ObjectsOf(ctx, repository, b.ID)
	if err != nil {
		return nil, err
	}
	repo, err := room.Reach.Repository(ctx, repository)
	if err != nil {
		return nil, err
	}
	defer func() { _ = repo.Close() }()
	var definitions map[string]engine.Definition
	var private state.Backup
	if len(b.Containers) > 0 {
		definitions, err = contents.StoredJSON[map[string]engine.Definition](ctx, repo, b.ID, state.ContainersObject, state.ContainersFile)
	}
	if err == nil && len(b.Data) > 0 {
		private.Data, err = contents.DataFile(ctx, repo, b.ID)
	}
	b.Data = lists.Map(b.Data, func(d state.BackupData) state.BackupData {
		if o := private.Source(d.ID()); o != nil {
			d.Volume, d.Path = o.Volume, o.Path
		}
		if v, isOfService := d.ServiceVolume(); isOfService {
			d.Volume = v.Named()
		}
		return d
	})
	c := newDrillContents(b, objects, definitions)
	c.measureOwned(ctx, repo, private.Data, objects, definitions)
	return c, err
}

func newDrillContents(b state.Backup, objects *swarmobjects.Objects, definitions map[string]engine.Definition) *DrillContents {
	c := &DrillContents{backup: b, peers: engine.Workloads(objects, definitions)}
	c.uses = applications.Dependencies(c.peers)
	_, restrictions := engine.IsolateObjects(objects)
	specs := map[string]string{}
	for _, s := range objects.Services {
		specs[s.Spec.Name] = s.ID + jsonText(s.Spec.TaskTemplate.ContainerSpec) + jsonText(s.Spec.TaskTemplate.Networks) + jsonText(s.Spec.EndpointSpec)
	}
	for _, a := range swarmobjects.Applications(objects.Services, nil) {
		a.Tasks, a.Finished = objects.Tasks[a.Name], objects.Finished[a.Name]
		c.uses[a.Name] = append(c.uses[a.Name], panels.Databases[a.Name]...)
		c.workloads = append(c.workloads, DrillWorkload{Application: a, Restriction: restrictions[a.Name], Kind: "service", Owner: cmp.Or(a.Stack, a.Name), definition: specs[a.Name]})
	}
	for _, held := range b.Containers {
		_, restriction := definitions[held.ID()].Isolated()
		a := state.Application{Name: held.Name, Image: held.Image, Mounts: held.Mounts, Tasks: []state.PlannedTask{{NodeID: held.NodeID}}, Finished: !held.Running && !held.Restarting}
		w := DrillWorkload{Application: a, Restriction: restriction, Kind: state.ContainerPart, Owner: held.Application, definition: held.Origin, needsContainer: len(definitions[held.ID()].Owners) > 0}
		for _, joined := range engine.Workloads(&swarmobjects.Objects{}, map[string]engine.Definition{held.ID(): definitions[held.ID()]}) {
			for _, n := range objects.Networks {
				if joined.Names[n.Name] != nil {
					w.networks = append(w.networks, "network."+n.Name)
				}
			}
		}
		c.workloads = append(c.workloads, w)
	}
	return c
}

// Applications returns the names of the backup's applications, sorted.
func (c *DrillContents) Applications() []string {
	names := lists.Set(lists.Map(c.workloads, func(w DrillWorkload) string { return w.Owner }))
	return lists.Filter(names, func(name string) bool { return state.Includes(c.backup.Only, name) })
}

// Subject selects an application, its upstreams, and the applications that they depend on.
func (c *DrillContents) Subject(application string, upstreams ...string) *DrillSubject {
	s := &DrillSubject{Backup: c.backup, Own: append([]string{application}, applications.Required(c.uses, application)...)}
	s.Backup.Data, s.Backup.Containers = nil, nil
	names := slices.Concat(s.Own, upstreams, applications.Required(c.uses, upstreams...))
	backup := c.backupFor(names)
	for _, w := range c.workloads {
		switch {
		case !slices.Contains(names, w.Owner), w.Needs != "" && !w.IsToRun():
		case !state.Includes(c.backup.Only, w.Owner):
			s.NotStarted = lists.AppendNew(s.NotStarted, "this partial backup does not hold "+w.Owner)
		case w.Needs != "":
			s.NotStarted = append(s.NotStarted, w.Name+" needs "+w.Needs)
		default:
			s.add(backup, w)
		}
	}
	for i, d := range s.Backup.Data { // a shared directory also has the databases of other applications
		s.Backup.Data[i].Contents = lists.Filter(d.Contents, func(db state.Contents) bool {
			return !slices.ContainsFunc(c.workloads, func(w DrillWorkload) bool { return w.Name == db.Name && !slices.Contains(names, w.Owner) })
		})
	}
	return s
}

func (s *DrillSubject) add(b *state.Backup, w DrillWorkload) {
	images := lists.Filter(b.Data, func(d state.BackupData) bool {
		return d.Kind == state.DataImage && (d.Image != nil && d.Image.Reference == w.Image || d.Subject() == w.Image)
	})
	stored := lists.Filter(images, func(d state.BackupData) bool { return !d.Missing })
	switch {
	case len(stored) > 0:
	case !w.IsToRun():
		return
	case len(images) > 0 || state.IsLocalImage(w.Image) && !w.Excluded:
		s.Missing = lists.AppendNew(s.Missing, "the image "+w.Image)
	default:
		s.Unstored = lists.AppendNew(s.Unstored, w.Image)
	}
	for _, d := range append(stored, w.sources(b)...) {
		hasSamePlace := func(o state.BackupData) bool {
			return d.Volume+d.Path != "" && o.Volume == d.Volume && o.Path == d.Path
		}
		switch {
		case d.Missing:
			s.Missing = lists.AppendNew(s.Missing, d.ID())
		case s.Backup.Source(d.ID()) != nil:
		case slices.ContainsFunc(s.Backup.Data, hasSamePlace):
			s.Without = lists.AppendNew(s.Without, w.Name+" runs without "+d.ID()+", on the copy of another node")
		default:
			d.Application, d.OtherApplications = w.Owner, nil // no directory is left to other applications
			s.Backup.Data, s.Bytes = append(s.Backup.Data, contents.PlainData(d)), s.Bytes+contents.PlainData(d).SizeOnDisk()
		}
	}
	s.addDefinition(b, w)
}

func (s *DrillSubject) addDefinition(b *state.Backup, w DrillWorkload) {
	s.Parts = lists.AppendNew(s.Parts, append([]string{"application." + w.Owner}, w.networks...)...)
	isNamed := func(c state.BackupContainer) bool { return c.Name == w.Name }
	if w.Kind == state.ContainerPart && !slices.ContainsFunc(s.Backup.Containers, isNamed) {
		held := lists.Find(b.Containers, func(c state.BackupContainer) bool { return isNamed(c) && c.Application == w.Owner })
		if held.Running, held.Restarting = w.IsToRun(), false; held.Missing {
			s.Missing = append(s.Missing, held.ID())
		}
		s.Backup.Containers = append(s.Backup.Containers, held)
	}
	if !w.IsToRun() {
		return
	}
	w.IsDatabase = slices.ContainsFunc(w.sources(b), w.serves)
	s.Workloads = append(s.Workloads, w)
	isDumped := slices.ContainsFunc(s.Backup.Data, func(d state.BackupData) bool { return d.Dump != nil && d.Dump.Service == w.Name })
	for _, db := range b.Homeless {
		if db.Name == w.Name && !isDumped {
			s.Missing = append(s.Missing, "the data of "+db.Words())
		}
	}
	without := slices.Clone(w.Without)
	for _, m := range w.Mounts {
		one := DrillWorkload{Application: state.Application{Mounts: []state.DataMount{m}}}
		if isDataMount(m) && m.AnonymousAt == "" && !isDumped && !slices.ContainsFunc(s.Backup.Data, one.uses) {
			without = append(without, "the content of "+m.Source)
		}
	}
	for _, part := range without {
		s.Without = append(s.Without, fmt.Sprintf("%s runs without %s", w.Name, part))
	}
}

// sources returns the volumes, directories and dumps of a workload. Of copies from several nodes it has those of its tasks.
func (w DrillWorkload) sources(b *state.Backup) []state.BackupData {
	return lists.Filter(b.Data, func(d state.BackupData) bool {
		ranThere := slices.ContainsFunc(w.Tasks, func(t state.PlannedTask) bool { return t.NodeID == d.NodeID || t.NodeID == "" || d.NodeID == "" })
		return w.uses(d) && !d.IsLeftBehind && (ranThere || len(w.Tasks) == 0 || !b.HoldsPerNode(d))
	})
}

// serves reports whether the workload is the database server of one of its sources. One that crashed left only its files.
func (w DrillWorkload) serves(d state.BackupData) bool {
	ran := slices.ContainsFunc(d.Databases, func(db state.Database) bool { return db.Name == w.Name && db.Kind != state.SQLite })
	mountsInstance := slices.ContainsFunc(d.Instances, func(i state.Instance) bool {
		files := state.BackupData{Kind: d.Kind, Path: path.Join(cmp.Or(d.Path, d.Subject()), i.Directory)}
		return d.Kind != state.DataDirectory || w.uses(files)
	})
	return ran || d.Dump != nil || len(d.Databases) == 0 && mountsInstance
}

func (w DrillWorkload) uses(d state.BackupData) bool {
	v, isOfService := d.ServiceVolume()
	switch {
	case d.Dump != nil:
		return d.Dump.Service == w.Name
	case isOfService:
		return v.Service == w.Name
	case d.Kind == state.DataVolume:
		return w.MountsVolume(cmp.Or(d.Volume, d.Subject()))
	}
	dir := cmp.Or(d.Path, d.Subject())
	return d.Kind == state.DataDirectory && slices.ContainsFunc(w.Mounts, func(m state.DataMount) bool {
		overlaps := state.SourceMatches(m.Source, dir) || state.Within(m.Source, dir) || state.Within(dir, m.Source)
		return m.Type == state.MountBind && isDataMount(m) && overlaps
	})
}

func isDataMount(m state.DataMount) bool {
	return m.Type == state.MountVolume || applications.IsData(m.Source, "")
}

// Fingerprint changes with the subject's definitions, its images, the places of its data, and the expected page.
// It is stored in clear. So it is short, and covers random IDs, without which no secret can be guessed from it.
func (s *DrillSubject) Fingerprint(path, text string) string {
	parts := lists.Map(s.Workloads, func(w DrillWorkload) string { return w.definition })
	for _, d := range s.Backup.Data {
		holder := lists.Find(s.Backup.Stored, func(o state.StoredObject) bool { return o.Name == d.Object })
		parts = append(parts, d.ID()+holder.Snapshot.Repository+jsonText(d.Image))
	}
	slices.Sort(parts)
	return fmt.Sprintf("%.4x", sha256.Sum256(fmt.Append(nil, parts, path, text)))
}

func jsonText[T any](value T) string {
	text, _ := json.Marshal(value) // of decoded values
	return string(text)
}

// measureOwned finds the mounted paths in the shared directories among data, which have the encrypted fields.
// A directory that can't be read is drilled whole, which shows why.
func (c *DrillContents) measureOwned(ctx context.Context, repo *repository.Repository, data []state.BackupData, objects *swarmobjects.Objects, definitions map[string]engine.Definition) {
	for _, outer := range lists.Filter(data, applications.MayBeDivided) {
		mounted := lists.Filter(contents.OwnedIn(&c.backup, outer, objects, definitions), func(o state.OwnedPath) bool { return !o.IsFolder && len(o.Users) > 0 })
		held := c.backup.Source(outer.ID())
		if len(mounted) == 0 || held == nil {
			continue
		}
		var err error
		if outer.Owned, err = repo.MeasureOwned(ctx, c.backup.ID, *held, mounted); err == nil {
			c.divided.Data = append(c.divided.Data, outer)
		}
	}
}

// backupFor returns the backup with the inner sources of some applications in place of the directories that they
// share with others.
func (c *DrillContents) backupFor(names []string) *state.Backup {
	b := c.backup
	b.Data = nil
	isDrilled := func(name string) bool { return slices.Contains(names, name) }
	for _, d := range c.backup.Data {
		outer := c.divided.Source(d.ID())
		isMountedWhole := slices.ContainsFunc(c.workloads, func(w DrillWorkload) bool { return isDrilled(w.Owner) && applications.MountsWhole(w.Mounts, d.Path) })
		if outer == nil || isMountedWhole {
			b.Data = append(b.Data, d)
			continue
		}
		for _, o := range state.Outermost(lists.Filter(outer.Owned, func(o state.OwnedPath) bool { return slices.ContainsFunc(o.Applications, isDrilled) })) {
			inner := d.Inner(o)
			inner.Contents = append(inner.Contents, sqliteContents(outer.Contents, o)...)
			b.Data = append(b.Data, inner)
		}
	}
	return &b
}

// sqliteContents returns the tables of the SQLite files in an owned path. Their names begin with their files.
func sqliteContents(all []state.Contents, o state.OwnedPath) []state.Contents {
	var tables []state.Table
	for _, t := range lists.Find(all, func(c state.Contents) bool { return c.Kind == state.SQLite }).Tables {
		if name, isInside := strings.CutPrefix(t.Name, o.Path+"/"); isInside {
			t.Name, t.Mark = name, state.NewTable(name, 0).Mark
			tables = append(tables, t)
		}
	}
	if len(tables) == 0 {
		return nil
	}
	return []state.Contents{state.NewContents(state.SQLite, o.Users[0], tables)}
}
