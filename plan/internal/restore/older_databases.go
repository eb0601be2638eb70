package restore

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/rules/specdiff"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/latest"
	"github.com/requeen/requeen/plan/internal/selection"
)

// A recovery may take a database's files from an older backup than the swarm state. Only the release that wrote those
// files is known to start on them, so the server's image and definition come from the older backup too.

// databaseFromOlderBackup is a database server whose files a recovery takes from an older backup than the swarm state.
type databaseFromOlderBackup struct {
	state.Database
	source string
	from   *lineage.Candidate
}

// databasesFromOlderBackups returns the database servers whose selected sources c has taken from earlier backups.
func (p *Planner) databasesFromOlderBackups(c *lineage.Candidate) (list []databaseFromOlderBackup) {
	for _, d := range p.WithSelectableSources(c.Backup).Data {
		if d.Earlier == "" || !p.FlagsSelectPart(d.ID()) {
			continue
		}
		if from := p.places.LendingBackupByID(c, d.Earlier); from.Backup.TakenAt.Before(c.Backup.TakenAt) {
			list = append(list, lists.Map(d.Servers(), func(db state.Database) databaseFromOlderBackup {
				return databaseFromOlderBackup{db, d.ID(), from}
			})...)
		}
	}
	return list
}

// withImagesMatchingDatabaseFiles returns c with the images and container definitions of database servers replaced by those
// from the older backups that the servers' files come from.
func (p *Planner) withImagesMatchingDatabaseFiles(c *lineage.Candidate) *lineage.Candidate {
	servers := p.databasesFromOlderBackups(c)
	if len(servers) == 0 {
		return c
	}
	b := *c.Backup
	b.Data, b.Containers = slices.Clone(b.Data), slices.Clone(b.Containers)
	for _, s := range servers {
		older := s.from.Backup
		for _, d := range older.Data {
			if d.Image != nil && !d.Missing && d.Image.ID == s.Image {
				addImageFromOlderBackup(&b, older, d)
			}
		}
		for i, held := range b.Containers {
			if was := older.Container(held.ID()); held.Name == s.Name && was != nil && !was.Missing {
				b.Containers[i] = *was
				b.Containers[i].Earlier = older.ID
			}
		}
	}
	return &lineage.Candidate{Backup: &b, Repository: c.Repository}
}

// addImageFromOlderBackup adds the image d from an older backup to b. It replaces a different image of the same name, unless
// another database in b needs that image.
func addImageFromOlderBackup(b, older *state.Backup, d state.BackupData) {
	there := b.Source(d.ID())
	if there == nil {
		borrowed := latest.BorrowSource(b, older, d)
		b.Data = append(b.Data, borrowed)
		return
	}
	isNeededByDatabase := func(o state.BackupData) bool {
		return slices.ContainsFunc(o.Servers(), func(db state.Database) bool {
			return db.Image == there.Image.ID && db.Image != d.Image.ID
		})
	}
	hasImage := !there.Missing && there.Image != nil
	isKept := hasImage && (*there.Image == *d.Image || slices.ContainsFunc(b.Data, isNeededByDatabase))
	if !isKept {
		*there = latest.BorrowSource(b, older, d)
	}
}

// addOlderDatabaseSpecSteps adds the steps that give each database service the spec from the older backup that its
// files come from. The steps run while the services are kept stopped. It adds a warning if a spec can't be restored.
func (p *Planner) addOlderDatabaseSpecSteps(r *data.Restore) {
	p.specBackupByDatabaseService = map[string]*lineage.Candidate{}
	for _, s := range p.databasesFromOlderBackups(r.From) {
		isWithheld := r.Purpose == data.PurposeRecovery || slices.Contains(r.ServicesKeptStopped, s.Name)
		a := state.FindApplication(r.Target.Services, s.Name)
		if a == nil || !isWithheld || p.specBackupOf(*r, *a) != r.From {
			continue
		}
		id := s.from.Backup.ID
		b, why := p.diffSpecsFromBackup(s.from, []string{"service." + s.Name})
		if b != nil && b.anyUpdateChangesField(func(path string) bool { return path == "constraints" }) {
			b, why = nil, "Its placement has changed since." // The files are restored to the service's current node.
		}
		if b == nil {
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
				Code: diag.ServiceWontRun,
				Text: fmt.Sprintf("%s gets the files of backup %s, but keeps its newer definition. %s",
					s.Words(), id, why),
				Remedy: "If it does not start, roll back its whole application: " + p.OfferLostData(
					cmdline.ApplyRestore(id, selection.ApplicationPrefix+cmp.Or(a.Stack, a.Name)), s.source),
			})
			continue
		}
		p.specBackupByDatabaseService[s.Name] = s.from
		if !b.anyUpdateChangesField(func(path string) bool { return path != "replicas" }) {
			continue
		}
		b.through = r.Manager
		if r.Objects == nil {
			r.Objects = &data.SwarmObjectSteps{}
		}
		b.applyPlannedServicesToTarget(r.Target, nil)
		b.addSpecStepsBeforeData(r, "the spec that it had when its files were backed up")
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
			Code: diag.ServiceAdapted,
			Text: fmt.Sprintf("Service %s gets its definition and its image (%s) from backup %s, like its files.",
				s.Name, state.FindApplication(r.Target.Services, s.Name).Image, id),
			Remedy: "The next deployment brings back the newer definition and image. " +
				"Make sure that they work with the restored files.",
		})
	}
}

// anyUpdateChangesField reports whether the update of any service changes a field whose path satisfies the predicate.
func (b *objectsBack) anyUpdateChangesField(matches func(path string) bool) bool {
	return slices.ContainsFunc(b.updated, func(o objectMade) bool {
		return slices.ContainsFunc(o.changes, func(f specdiff.Field) bool { return matches(f.Path) })
	})
}
