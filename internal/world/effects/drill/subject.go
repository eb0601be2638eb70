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

// Workload is a service or a standalone container in a backup that a drill may start.
type Workload struct {
	state.Application
	engine.DrillRestriction
	Kind                    string // "service" or "container"
	ApplicationName         string // the name of the application that the workload belongs to
	IsDatabase              bool
	networks                []string // the swarm networks that a container joins, as "network.NAME"
	fingerprintInput        string   // the workload's part of the fingerprint; it may hold secrets
	dependsOnOtherContainer bool     // whether the workload shares the namespaces or volumes of another container
}

// ID returns "service.NAME" or "container.NAME", which is the workload's key in state.Listening.
func (w Workload) ID() string { return w.Kind + "." + w.Name }

// BackupApplications holds the applications in a backup, with their workloads, data and dependencies. A drill selects what
// to restore from it.
type BackupApplications struct {
	backup                    state.Backup // the manifest, with the encrypted volume names and paths filled in
	sharedDirectories         state.Backup // holds only the directories that applications share, with the size of each owned path
	workloads                 []Workload
	dependenciesByApplication map[string][]string     // the applications that each application depends on
	dependencyCandidates      []applications.Workload // all workloads, in the form that is used to find dependencies
}

// RestoreSelection is the part of a backup that the drill of one application restores.
type RestoreSelection struct {
	Backup               state.Backup // the manifest, without the data and containers of other applications
	WorkloadsToStart     []Workload   // the workloads that are started, and must stay up
	OnlyFlagValues       []string     // the values for the restore's -only flag
	Bytes                int64        // the size of the data on disk
	RequiredApplications []string     // the application, and the applications that its definitions depend on

	// The remaining fields hold phrases for messages. If either of the first two is not empty, nothing is started.
	MissingFromBackup      []string // parts that the backup should hold, but does not
	RegistryOnlyImages     []string // images that only a registry has
	SkippedWorkloadPhrases []string // workloads that are skipped, because they need privileges or are not in a partial backup
	OmittedMountPhrases    []string // mounts that a workload does not get, or gets empty
}

// ReadBackupApplications decrypts the service and container definitions in a backup, and returns the applications that can be
// drilled.
func (e *Effects) ReadBackupApplications(ctx context.Context, repository string, b state.Backup) (*BackupApplications, error) {
	objects, err := e.Contents.ObjectsOf(ctx, repository, b.ID)
	if err != nil {
		return nil, err
	}
	repo, err := e.Reach.OpenRepository(ctx, repository)
	if err != nil {
		return nil, err
	}
	defer func() { _ = repo.Close() }()
	var definitions map[string]engine.Definition
	var private state.Backup
	if len(b.Containers) > 0 {
		definitions, err = contents.ReadStoredJSON[map[string]engine.Definition](ctx, repo, b.ID,
			state.ContainerDefinitionsArchiveName, state.ContainerDefinitionsFileName)
	}
	if err == nil && len(b.Data) > 0 {
		private.Data, err = contents.ReadEncryptedSourceList(ctx, repo, b.ID)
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
	c := newBackupApplications(b, objects, definitions)
	c.measureSharedDirectories(ctx, repo, private.Data, objects, definitions)
	return c, err
}

func newBackupApplications(
	b state.Backup, objects *swarmobjects.Objects, definitions map[string]engine.Definition,
) *BackupApplications {
	c := &BackupApplications{backup: b, dependencyCandidates: engine.Workloads(objects, definitions)}
	c.dependenciesByApplication = applications.InferApplicationDependencies(c.dependencyCandidates)
	_, restrictions := engine.IsolateObjectsForDrill(objects)
	specs := map[string]string{}
	for _, s := range objects.Services {
		specs[s.Spec.Name] = s.ID + jsonText(s.Spec.TaskTemplate.ContainerSpec) +
			jsonText(s.Spec.TaskTemplate.Networks) + jsonText(s.Spec.EndpointSpec)
	}
	for _, a := range swarmobjects.Applications(objects.Services, nil) {
		a.Tasks, a.Finished = objects.Tasks[a.Name], objects.Finished[a.Name]
		c.dependenciesByApplication[a.Name] = append(c.dependenciesByApplication[a.Name],
			panels.DatabaseServicesByPanel[a.Name]...)
		c.workloads = append(c.workloads, Workload{
			Application: a, DrillRestriction: restrictions[a.Name], Kind: "service",
			ApplicationName: cmp.Or(a.Stack, a.Name), fingerprintInput: specs[a.Name],
		})
	}
	for _, held := range b.Containers {
		_, restriction := definitions[held.ID()].IsolateForDrill()
		a := state.Application{
			Name: held.Name, Image: held.Image, Mounts: held.Mounts,
			Tasks: []state.PlannedTask{{NodeID: held.NodeID}}, Finished: !held.Running && !held.Restarting,
		}
		w := Workload{
			Application: a, DrillRestriction: restriction, Kind: state.ContainerIDPrefix, ApplicationName: held.Application,
			fingerprintInput: held.Origin, dependsOnOtherContainer: len(definitions[held.ID()].Owners) > 0,
		}
		onlyThis := map[string]engine.Definition{held.ID(): definitions[held.ID()]}
		for _, joined := range engine.Workloads(&swarmobjects.Objects{}, onlyThis) {
			for _, n := range objects.Networks {
				if joined.NamesByNetwork[n.Name] != nil {
					w.networks = append(w.networks, "network."+n.Name)
				}
			}
		}
		c.workloads = append(c.workloads, w)
	}
	return c
}

// ApplicationNames returns the names of the backup's applications, sorted.
func (c *BackupApplications) ApplicationNames() []string {
	names := lists.SortedUnique(lists.Map(c.workloads, func(w Workload) string { return w.ApplicationName }))
	return lists.Filter(names, func(name string) bool { return state.IncludesApplication(c.backup.Only, name) })
}

// SelectForDrill returns the part of the backup that a drill of one application restores: the application, the additional
// applications in upstreams, and everything that these depend on.
func (c *BackupApplications) SelectForDrill(application string, upstreams ...string) *RestoreSelection {
	own := append([]string{application}, applications.TransitiveDependencies(c.dependenciesByApplication, application)...)
	s := &RestoreSelection{Backup: c.backup, RequiredApplications: own}
	s.Backup.Data, s.Backup.Containers = nil, nil
	names := slices.Concat(s.RequiredApplications, upstreams,
		applications.TransitiveDependencies(c.dependenciesByApplication, upstreams...))
	backup := c.backupNarrowedTo(names)
	for _, w := range c.workloads {
		switch {
		case !slices.Contains(names, w.ApplicationName), w.RequiredPrivilege != "" && !w.IsToRun():
		case !state.IncludesApplication(c.backup.Only, w.ApplicationName):
			s.SkippedWorkloadPhrases = lists.AppendIfAbsent(s.SkippedWorkloadPhrases,
				"this partial backup does not hold "+w.ApplicationName)
		case w.RequiredPrivilege != "":
			s.SkippedWorkloadPhrases = append(s.SkippedWorkloadPhrases, w.Name+" needs "+w.RequiredPrivilege)
		default:
			s.addWorkload(backup, w)
		}
	}
	for i, d := range s.Backup.Data { // a shared directory also holds other applications' databases
		s.Backup.Data[i].Contents = lists.Filter(d.Contents, func(db state.Contents) bool {
			return !slices.ContainsFunc(c.workloads, func(w Workload) bool {
				return w.Name == db.Name && !slices.Contains(names, w.ApplicationName)
			})
		})
	}
	return s
}

// addWorkload adds a workload to the selection, with its image, data and definition from b. It records which of them b
// lacks.
func (s *RestoreSelection) addWorkload(b *state.Backup, w Workload) {
	images := lists.Filter(b.Data, func(d state.BackupData) bool {
		if d.Kind != state.DataImage {
			return false
		}
		hasReference := d.Image != nil && d.Image.Reference == w.Image
		return hasReference || d.Subject() == w.Image
	})
	stored := lists.Filter(images, func(d state.BackupData) bool { return !d.Missing })
	switch {
	case len(stored) > 0:
	case !w.IsToRun():
		return
	case len(images) > 0, state.IsUnpullableImageReference(w.Image) && !w.Excluded:
		s.MissingFromBackup = lists.AppendIfAbsent(s.MissingFromBackup, "the image "+w.Image)
	default:
		s.RegistryOnlyImages = lists.AppendIfAbsent(s.RegistryOnlyImages, w.Image)
	}
	for _, d := range append(stored, w.usedSources(b)...) {
		hasSamePlace := func(o state.BackupData) bool {
			return d.Volume+d.Path != "" && o.Volume == d.Volume && o.Path == d.Path
		}
		switch {
		case d.Missing:
			s.MissingFromBackup = lists.AppendIfAbsent(s.MissingFromBackup, d.ID())
		case s.Backup.Source(d.ID()) != nil:
		case slices.ContainsFunc(s.Backup.Data, hasSamePlace):
			s.OmittedMountPhrases = lists.AppendIfAbsent(s.OmittedMountPhrases,
				w.Name+" runs without "+d.ID()+", on the copy of another node")
		default:
			d.Application, d.OtherApplications = w.ApplicationName, nil // so that the restore skips no directory as another's
			plain := contents.WithPlainLocalStorage(d)
			s.Backup.Data = append(s.Backup.Data, plain)
			s.Bytes += plain.SizeOnDisk()
		}
	}
	s.addDefinition(b, w)
}

// addDefinition selects a workload's definition for the restore. If the workload is meant to run, it is also added to
// Workloads, and the data and mounts that it will lack are recorded.
func (s *RestoreSelection) addDefinition(b *state.Backup, w Workload) {
	s.OnlyFlagValues = lists.AppendIfAbsent(s.OnlyFlagValues,
		append([]string{"application." + w.ApplicationName}, w.networks...)...)
	isNamed := func(c state.BackupContainer) bool { return c.Name == w.Name }
	if w.Kind == state.ContainerIDPrefix && !slices.ContainsFunc(s.Backup.Containers, isNamed) {
		held := lists.Find(b.Containers, func(c state.BackupContainer) bool {
			return isNamed(c) && c.Application == w.ApplicationName
		})
		held.Running, held.Restarting = w.IsToRun(), false
		if held.Missing {
			s.MissingFromBackup = append(s.MissingFromBackup, held.ID())
		}
		s.Backup.Containers = append(s.Backup.Containers, held)
	}
	if !w.IsToRun() {
		return
	}
	w.IsDatabase = slices.ContainsFunc(w.usedSources(b), w.isDatabaseServerOf)
	s.WorkloadsToStart = append(s.WorkloadsToStart, w)
	isDumped := slices.ContainsFunc(s.Backup.Data, func(d state.BackupData) bool {
		return d.Dump != nil && d.Dump.Service == w.Name
	})
	for _, db := range b.Homeless {
		if db.Name == w.Name && !isDumped {
			s.MissingFromBackup = append(s.MissingFromBackup, "the data of "+db.Words())
		}
	}
	without := slices.Clone(w.DeniedHostResources)
	for _, m := range w.Mounts {
		one := Workload{Application: state.Application{Mounts: []state.DataMount{m}}}
		needsSource := isDataMount(m) && m.AnonymousAt == "" && !isDumped
		if needsSource && !slices.ContainsFunc(s.Backup.Data, one.usesSource) {
			without = append(without, "the content of "+m.Source)
		}
	}
	for _, part := range without {
		s.OmittedMountPhrases = append(s.OmittedMountPhrases, fmt.Sprintf("%s runs without %s", w.Name, part))
	}
}

// usedSources returns the volumes, directories and dumps in b that the workload uses. If b has a separate copy from
// each node, only the copies from the nodes of the workload's tasks are returned.
func (w Workload) usedSources(b *state.Backup) []state.BackupData {
	return lists.Filter(b.Data, func(d state.BackupData) bool {
		if !w.usesSource(d) || d.IsLeftBehind {
			return false
		}
		ranThere := slices.ContainsFunc(w.Tasks, func(t state.PlannedTask) bool {
			return t.NodeID == d.NodeID || t.NodeID == "" || d.NodeID == ""
		})
		return ranThere || len(w.Tasks) == 0 || !b.HoldsPerNode(d)
	})
}

// isDatabaseServerOf reports whether the workload is the database server for d, which must be one of its sources. A
// server that had crashed at the time of the backup is recognised by its files.
func (w Workload) isDatabaseServerOf(d state.BackupData) bool {
	ran := slices.ContainsFunc(d.Databases, func(db state.Database) bool {
		return db.Name == w.Name && db.Kind != state.SQLite
	})
	mountsInstance := slices.ContainsFunc(d.Instances, func(i state.Instance) bool {
		files := state.BackupData{Kind: d.Kind, Path: path.Join(cmp.Or(d.Path, d.Subject()), i.Directory)}
		return d.Kind != state.DataDirectory || w.usesSource(files)
	})
	if ran || d.Dump != nil {
		return true
	}
	return len(d.Databases) == 0 && mountsInstance
}

func (w Workload) usesSource(d state.BackupData) bool {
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
		overlaps := state.MountSourceMatches(m.Source, dir) ||
			state.IsPathWithin(m.Source, dir) || state.IsPathWithin(dir, m.Source)
		return m.Type == state.MountBind && isDataMount(m) && overlaps
	})
}

func isDataMount(m state.DataMount) bool {
	return m.Type == state.MountVolume || applications.MayHoldApplicationData(m.Source, "")
}

// Fingerprint returns a short hash of the selection's definitions, images and data locations, and of the path and text
// of the page that the drill expects. The hash is stored unencrypted. So it is short, and it covers random IDs, which
// keep anyone from guessing a secret from it.
func (s *RestoreSelection) Fingerprint(path, text string) string {
	parts := lists.Map(s.WorkloadsToStart, func(w Workload) string { return w.fingerprintInput })
	for _, d := range s.Backup.Data {
		holder := lists.Find(s.Backup.Stored, func(o state.StoredObject) bool { return o.Name == d.Object })
		parts = append(parts, d.ID()+holder.Snapshot.Repository+jsonText(d.Image))
	}
	slices.Sort(parts)
	return fmt.Sprintf("%.4x", sha256.Sum256(fmt.Append(nil, parts, path, text)))
}

func jsonText[T any](value T) string {
	text, _ := json.Marshal(value) // cannot fail, because the value was decoded before
	return string(text)
}

// measureSharedDirectories finds the paths that workloads mount inside the shared directories in data, and records them
// with their sizes in c.sharedDirectories. The sources in data must include their encrypted fields. A directory that
// can't be read is drilled as a whole, which then reveals the error.
func (c *BackupApplications) measureSharedDirectories(
	ctx context.Context, repo *repository.Repository, data []state.BackupData,
	objects *swarmobjects.Objects, definitions map[string]engine.Definition,
) {
	isMounted := func(o state.OwnedPath) bool { return !o.IsFolder && len(o.Users) > 0 }
	for _, outer := range lists.Filter(data, applications.MayHoldSeveralApplications) {
		mounted := lists.Filter(contents.ApplicationPathsIn(&c.backup, outer, objects, definitions), isMounted)
		held := c.backup.Source(outer.ID())
		if len(mounted) == 0 || held == nil {
			continue
		}
		var err error
		if outer.Owned, err = repo.MeasurePathsInSource(ctx, c.backup.ID, *held, mounted); err == nil {
			c.sharedDirectories.Data = append(c.sharedDirectories.Data, outer)
		}
	}
}

// backupNarrowedTo returns the backup as the named applications need it. Each directory that they share with other
// applications is replaced by the paths that they own in it, unless one of them mounts the whole directory.
func (c *BackupApplications) backupNarrowedTo(names []string) *state.Backup {
	b := c.backup
	b.Data = nil
	isDrilled := func(name string) bool { return slices.Contains(names, name) }
	for _, d := range c.backup.Data {
		outer := c.sharedDirectories.Source(d.ID())
		isMountedWhole := slices.ContainsFunc(c.workloads, func(w Workload) bool {
			return isDrilled(w.ApplicationName) && applications.MountsWholeDirectory(w.Mounts, d.Path)
		})
		if outer == nil || isMountedWhole {
			b.Data = append(b.Data, d)
			continue
		}
		owned := lists.Filter(outer.Owned, func(o state.OwnedPath) bool {
			return slices.ContainsFunc(o.Applications, isDrilled)
		})
		for _, o := range state.OutermostPaths(owned) {
			inner := d.Inner(o)
			inner.Contents = append(inner.Contents, sqliteTablesInside(outer.Contents, o)...)
			b.Data = append(b.Data, inner)
		}
	}
	return &b
}

// sqliteTablesInside returns the recorded tables of the SQLite files inside an owned path, or nil if there are none. A
// table's name begins with the path of its file, which is made relative to the owned path.
func sqliteTablesInside(all []state.Contents, o state.OwnedPath) []state.Contents {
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
