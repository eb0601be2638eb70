package data

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/application/panels"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/selection"
)

// individualFilesRestore holds the state for planning a restore of individual files (-files).
type individualFilesRestore struct {
	*draft.Draft
	goal          cluster.Goal
	backup        *state.Backup    // backup is the backup that stores the source.
	source        state.BackupData // source is the volume or directory that contains the files.
	relativePaths []string         // the requested paths, relative to the source
}

// AddRestoreFilesStep adds the step that restores the given paths of the one source that -only selects. It returns a refusal if
// the step can't be planned, and otherwise nil.
func (p *Planner) AddRestoreFilesStep(goal cluster.Goal, c *lineage.Candidate, paths []string) *cluster.Unmet {
	f := individualFilesRestore{Draft: p.Draft, goal: goal, backup: c.Backup, relativePaths: paths}
	wanted := lists.Filter(p.WithSelectableSources(c.Backup).Data, func(d state.BackupData) bool {
		return p.FlagsSelectPart(d.ID()) && (d.Kind == state.DataVolume || d.Kind == state.DataDirectory)
	})
	if len(wanted) == 0 {
		return f.refuse(diag.DataUnfit,
			words.DidYouMean(p.In.Only[0], selection.SelectablePartNames(c.Backup), f.findFileRemedy(paths[0])),
			"Backup %s does not hold %s. It holds %s", c.Backup.ID, words.List(p.In.Only),
			words.Few(selection.SelectablePartNames(c.Backup), selection.MaxPartsInMessage))
	}
	isNamedExactly := func(d state.BackupData) bool { return slices.Contains(p.In.Only, d.ID()) }
	if exact := lists.Filter(wanted, isNamedExactly); len(exact) > 0 {
		wanted = exact // A name without a node also matches the copies on other nodes.
	}
	if len(wanted) > 1 {
		return f.refuse(diag.FilesUnfit, "Name one of them in -only.",
			"-files needs one volume or directory, but -only matches %s",
			words.Few(lists.Map(wanted, state.BackupData.ID), selection.MaxPartsInMessage))
	}
	f.source, f.backup = wanted[0], backupActuallyStoringSource(c.Backup, wanted[0])
	place, placed := p.Cluster.Locator.CurrentLocationOf(c.Backup, f.source)
	object := lists.FindPointer(c.Backup.Stored, func(o *state.StoredObject) bool { return o.Name == f.source.Object })
	if f.source.Missing || object == nil {
		return f.refuse(diag.DataUnfit, f.findFileRemedy(paths[0]), "Backup %s was made without %s", c.Backup.ID,
			f.source.ID())
	}
	if u := cmp.Or(f.sourceRefusal(), f.destinationRefusal(place, placed)); u != nil {
		return u
	}
	chosen := lists.FindPointer(p.Cluster.Observed.Chosen, func(o *state.ChosenFiles) bool { return o.Backup == f.backup.ID })
	size := ""
	if chosen == nil { // The step checks that the backup has the files before it changes anything.
		chosen = &state.ChosenFiles{}
	} else {
		size = fmt.Sprintf(", %s in %s", words.DecimalSize(chosen.Bytes), words.Count(int(chosen.Files), "file", "files"))
	}
	if f.backup.IsUndo() {
		chosen, paths = f.withoutAddedPaths(*chosen)
	}
	if u := f.requestedFilesRefusal(chosen); u != nil {
		return u
	}
	n := p.Cluster.Membership.Node(place.Node)
	age := words.Span(p.In.Now.Sub(f.backup.TakenAt))
	payload := document.DataRestore{
		ID:           p.restoreID(c, "files"),
		Backup:       f.backup.ID,
		Kind:         place.Kind,
		Name:         place.Name,
		Volume:       place.Volume,
		Path:         place.Path,
		ObjectSHA256: object.SHA256,
		Paths:        paths,
		Files:        chosen.Files,
		Bytes:        chosen.Bytes,
	}
	replaced := RestoredSource{BackupRecord: f.source, Destination: *place, Node: n}
	replaced.Destination.Quiesce = nil
	p.AddStopAndUndoSteps(Restore{ID: payload.ID, Purpose: PurposeFiles, From: c, Target: &TargetSwarm{},
		Sources: []RestoredSource{replaced}, ReplacesExistingData: true}, func() {})
	id := p.AddRestoreStep(n, document.RestoreFiles, document.Destructive, restoreDataTimeout, payload,
		"Puts %s back into %s on %s, from backup %s (%s old%s). "+
			"Nothing is stopped, and files that are not in the backup are kept", quotedPathList(paths), f.source.ID(),
		place.Node, f.backup.ID, age, size)
	p.Plan.Steps[id-1].Repository = c.Repository
	p.AddHazard(diag.FilesReplaced, id, place.Node, "The requested files of %s are restored as they were %s ago (%s). "+
		"Current files that differ are moved aside, not deleted",
		f.source.ID(), age, words.Time(f.backup.TakenAt))
	p.allowChangedSymlinks(id, f.source, FindRetargetedSymlinks(c.Backup, f.source, place, n, true),
		"To get the files onto this machine instead: "+f.extractFilesCommand())
	f.warnOfFileBindMounts(n, place)
	return nil
}

// withoutAddedPaths drops the requested paths that an undo lacks, if it has any of the others. The restore that it undoes
// has added those. It returns what is left of chosen and of the paths.
func (f individualFilesRestore) withoutAddedPaths(chosen state.ChosenFiles) (*state.ChosenFiles, []string) {
	held := lists.Filter(f.relativePaths, func(p string) bool { return !slices.Contains(chosen.Missing, p) })
	if len(held) == 0 || len(chosen.Missing) == 0 {
		return &chosen, f.relativePaths
	}
	f.AddHazard(diag.LeftAsItIs, 0, "", "Backup %s has no earlier version of %s, so the current one is kept",
		f.backup.ID, quotedPathList(chosen.Missing))
	chosen.Missing = nil
	return &chosen, held
}

func quotedPathList(paths []string) string {
	return words.Few(lists.Map(paths, strconv.Quote), selection.MaxPartsInMessage)
}

func (f individualFilesRestore) refuse(code, remedy, format string, args ...any) *cluster.Unmet {
	return &cluster.Unmet{Code: code, About: f.goal, Reason: words.Sentence(fmt.Sprintf(format, args...)), Remedy: remedy}
}

func (f individualFilesRestore) findFileRemedy(name string) string {
	return "To see which backups hold it, and under which path: requeen backup find -- " + words.Argument(path.Base(name))
}

func (f individualFilesRestore) fullRestoreCommand() string {
	return f.Offer(cmdline.ApplyRestore(f.backup.ID, f.source.ID()))
}

func (f individualFilesRestore) extractFilesCommand() string {
	return "requeen backup files -out found -- " + f.backup.ID + " " + words.Argument(f.source.ID()) + " " +
		strings.Join(lists.Map(f.relativePaths, words.Argument), " ")
}

func (f individualFilesRestore) sourceRefusal() *cluster.Unmet {
	if f.source.File {
		return f.refuse(diag.FilesUnfit, "Leave out -files: "+f.fullRestoreCommand(),
			"%s is a single file. Its containers would keep seeing the current file until they restart", f.source.ID())
	}
	for _, p := range f.relativePaths {
		if db := DescribeDatabaseOverlappingPath(f.source, p); db != "" {
			return f.refuse(diag.DatabaseFiles, "Restore the whole database: "+f.fullRestoreCommand(),
				"%q is a part of %s, or contains its files. "+
					"A database's files can only be restored together, while it is stopped",
				p, db)
		}
	}
	return nil
}

// DescribeDatabaseOverlappingPath returns a description of the database in held whose files overlap the path name, or
// "" if there is none. A manifest does not list SQLite's files, so they are recognised by name here, and by content on
// the host.
func DescribeDatabaseOverlappingPath(held state.BackupData, name string) string {
	overlaps := func(dir string) bool {
		a, b := path.Join("/", name), path.Join("/", dir)
		return state.IsPathWithin(a, b) || state.IsPathWithin(b, a)
	}
	_, mayBeSQLite := database.MayBeSQLite(name)
	for _, db := range held.Databases {
		isSQLiteFile := db.Kind == state.SQLite && (mayBeSQLite || strings.HasSuffix(name, "-shm"))
		if isSQLiteFile || db.Kind != state.SQLite && overlaps(db.Directory) {
			return db.Words()
		}
	}
	for _, instance := range held.Instances {
		if overlaps(instance.Directory) {
			return "a database (" + instance.Kind + ")"
		}
	}
	return ""
}

func (f individualFilesRestore) destinationRefusal(place *cluster.Source, placed bool) *cluster.Unmet {
	id, n := f.source.ID(), f.Cluster.Membership.Node(place.Node)
	export := f.extractFilesCommand()
	isPending := func(r *cluster.PendingRestore) bool { return slices.Contains(r.Sources, id) }
	switch {
	case !placed:
		return f.refuse(diag.FilesUnfit, "Get the files onto this machine: "+export,
			"The configuration declares no location for %s from %s", id, f.source.Node)
	case !isReachableAndIdentified(n):
		return f.refuse(diag.FilesUnfit, "Bring "+place.Node+" back. Or get the files onto this machine: "+export,
			"%s is on %s, which can't be reached", id, place.Node)
	case slices.ContainsFunc(cluster.PendingRestores(f.Cluster.Observed), isPending):
		return f.refuse(diag.FilesUnfit, "Finish that first: requeen apply", "A restore of all of %s was interrupted", id)
	case n.ContentAt(place) == cluster.ContentMissing:
		return f.refuse(diag.FilesUnfit, "Restore all of it: "+f.fullRestoreCommand(), "%s is gone from %s", id, place.Node)
	}
	return nil
}

func (f individualFilesRestore) requestedFilesRefusal(c *state.ChosenFiles) *cluster.Unmet {
	switch {
	case c.Problem != nil:
		return f.refuse(cmp.Or(c.Problem.Code, diag.BackupUnfit),
			cmp.Or(c.Problem.Remedy, diag.Remedy(diag.BackupUnfit)), "Backup %s can't be read: %s", f.backup.ID,
			c.Problem.Text)
	case len(c.Missing) > 0:
		return f.refuse(diag.FilesUnfit, f.findFileRemedy(c.Missing[0]),
			"Backup %s has no %s in %s. -files takes full paths relative to the volume or directory, without wildcards",
			f.backup.ID, quotedPathList(c.Missing), f.source.ID())
	case c.Link != "":
		return f.refuse(diag.FilesUnfit, "Add: "+cmdline.Flag("files", c.LinkTarget),
			"%q is a hard link. The backup stores its content only under the name %q", c.Link, c.LinkTarget)
	}
	return nil
}

// warnOfFileBindMounts adds a hazard for each running container that bind-mounts one of the restored files directly.
// Such a mount keeps the old inode until the container restarts.
func (f individualFilesRestore) warnOfFileBindMounts(n *cluster.Node, place *cluster.Source) {
	storage, top := n.Host.Storage, place.Path
	if storage == nil {
		return
	}
	if v := storage.Volume(place.Volume); v != nil {
		top = cmp.Or(v.Device, v.Mountpoint)
	}
	for _, c := range storage.Containers {
		at := slices.IndexFunc(c.Mounts, func(m state.DataMount) bool {
			isAsked := slices.ContainsFunc(f.relativePaths, func(p string) bool {
				return state.IsPathWithin(m.Source, path.Join(top, p))
			})
			seen := storage.Path(m.Source)
			isDirectory := seen != nil && (seen.Kind == state.PathDirectory || seen.Kind == state.PathEmpty)
			return m.Type == state.MountBind && isAsked && !isDirectory
		})
		if at < 0 || !c.Running {
			continue
		}
		where, restart := place.Node, "docker restart "+c.Name
		if c.Service != "" {
			where, restart = "a manager", health.SafeRestartCommand(f.Cluster.Observed.Swarm, c.Service)
		}
		f.Plan.Hazards = append(f.Plan.Hazards, document.Hazard{
			Code:   diag.FileMountedAlone,
			Node:   place.Node,
			Remedy: "Restart it after the restore, on " + where,
			Text: fmt.Sprintf("%s bind-mounts the single file %s, and keeps seeing the current version until it restarts.",
				cmp.Or(c.Service, c.Name), c.Mounts[at].Source),
		}.AsTask(document.TaskRequired, restart))
	}
}

// addProxyMiddlewareRestoreSteps adds steps that restore the proxy middlewares to which restored route files refer. A panel
// keeps the middlewares of all applications in one shared file.
func (p *Planner) addProxyMiddlewareRestoreSteps(r Restore) {
	dir, name := path.Split(panels.DokployMiddlewaresPath)
	routes := lists.Filter(r.Sources, func(d RestoredSource) bool {
		return d.BackupRecord.Inside != nil && d.BackupRecord.File && path.Dir(d.Destination.Path)+"/" == dir
	})
	byBackupSource := func(d RestoredSource) string { return d.BackupRecord.Inside.Source + " " + d.BackupRecord.Earlier }
	for _, list := range words.GroupBy(routes, byBackupSource) {
		d := list[0]
		from := p.Places.LendingBackupByID(r.From, d.BackupRecord.Earlier)
		top := strings.TrimSuffix(d.Destination.Path, "/"+d.BackupRecord.Inside.Path)
		payload := document.DataRestore{
			ID:           p.restoreID(from, "middlewares"),
			Backup:       from.Backup.ID,
			Kind:         d.BackupRecord.Kind,
			Name:         d.BackupRecord.Inside.Source,
			Path:         top,
			ObjectSHA256: d.archive.SHA256,
			Paths:        []string{strings.TrimPrefix(panels.DokployMiddlewaresPath, top+"/")},
			Routes:       lists.Map(list, func(d RestoredSource) string { return d.Destination.Path }),
		}
		id := p.AddRestoreStep(d.Node, document.RestoreFiles, document.Safe, restoreDataTimeout, payload,
			"Adds the redirects and logins to %s that the restored routes need, if they are gone. "+
				"Its other entries stay", name)
		p.Plan.Steps[id-1].Repository = from.Repository
	}
}
