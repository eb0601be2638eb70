package data

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/cluster/restorepoint"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// DescribeDatabaseList returns a short list of the databases for use in a message, without duplicates.
func DescribeDatabaseList(list []state.Database) string {
	var names []string
	for _, db := range list {
		names = lists.AppendIfAbsent(names, db.Words())
	}
	return words.Few(names, 8)
}

// warnOfDatabaseOmissions adds a hazard for each database in held whose copy omits something, such as replication
// slots. The hazards belong to no step, because on a destructive step each would need a separate approval.
func (p *Planner) warnOfDatabaseOmissions(r Restore, held state.BackupData) {
	store := p.databaseWithRebuiltStandbys(r, held)
	fillsStandbys := len(store) > 0 && !slices.ContainsFunc(store, func(member *state.BackupData) bool {
		return !slices.ContainsFunc(r.Sources, func(d RestoredSource) bool { return d.BackupRecord.ID() == member.ID() })
	})
	for _, db := range held.Databases {
		if db.Lacks == database.ReplicationSlotsPhrase && fillsStandbys {
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
				Code:   diag.DatabaseLacks,
				Remedy: "If other consumers had slots, create those slots again.",
				Text:   db.Words() + " gets back only the replication slots of its standbys.",
			}.AsTask(document.TaskOptional))
		} else if db.Lacks != "" {
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.DatabaseLacks, Remedy: omissionRemedy(db),
				Text: words.Sentence(db.Words() + " is restored without " + db.Lacks)}.AsTask(document.TaskRequired))
		}
	}
}

// warnOfUnsafeStores adds a hazard for each data store that the copy in held may not bring back.
func (p *Planner) warnOfUnsafeStores(held state.BackupData) {
	for _, store := range held.UnsafeStores {
		problem := "was running while its files were copied, so it may not start on them"
		if store.UnsavedKind != "" {
			problem = "could not be made to save for this backup, so its data may be much older than the backup"
		}
		p.Plan.Hazards = lists.AppendIfAbsent(p.Plan.Hazards, document.Hazard{
			Code: diag.StoreUnsupported, Text: fmt.Sprintf("%s in %s %s.", store.Title, store.Workload, problem),
			Remedy: "Check its data after the restore.",
		}.AsTask(document.TaskRequired))
	}
}

// warnOfNewUnloggedTables adds a hazard for each replayed database whose running server has unlogged tables, if its copy
// in held had none.
func (p *Planner) warnOfNewUnloggedTables(held state.BackupData, replays []document.Replay) {
	for _, replay := range replays {
		db := lists.Find(held.Databases, func(db state.Database) bool { return db.Name == replay.Database })
		server := p.Cluster.Observed.WALServer(replay.Database)
		if server != nil && server.HasUnloggedTables && !strings.Contains(db.Lacks, database.UnloggedRowsPhrase) {
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
				Code: diag.DatabaseLacks, Remedy: remedyByOmissionWord["unlogged"],
				Text: db.Words() + " has unlogged tables now. Those that were unlogged at the restored time come back empty.",
			}.AsTask(document.TaskRequired))
		}
	}
}

// remedyByOmissionWord maps the Word of each database.OmittedDataCategory to the advice for it.
var remedyByOmissionWord = map[string]string{
	"unlogged": "Fill those tables again. To keep such rows in future backups, use ALTER TABLE … SET LOGGED, " +
		"or add a database block.",
	"slot": "A restored standby gets its slot back; recreate the slots of other consumers.",
	"wal":  "The WAL is restored into the data directory. To move it, stop the server and recreate the link.",
}

// omissionRemedy returns the advice for what the copy of database db omits. It matches the omissions by their text,
// because a manifest stores nothing else about them.
func omissionRemedy(db state.Database) string {
	var remedies []string
	for _, o := range database.KindByName(db.Kind).PossibleCopyOmissions {
		if strings.Contains(db.Lacks, o.Description) {
			remedies = append(remedies, remedyByOmissionWord[o.SurveyKeyword])
		}
	}
	return cmp.Or(strings.Join(remedies, " "), diag.Remedy(diag.DatabaseLacks))
}

// databaseWithRebuiltStandbys returns the replicated database to which held belongs, if a restore rebuilds that database's
// standbys from their primary. Otherwise it returns nil.
func (p *Planner) databaseWithRebuiltStandbys(r Restore, held state.BackupData) state.ReplicatedStore {
	rebuildsSecondaries := func(db state.Database) bool { return database.RestoreRebuildsSecondaries(db.Kind) }
	if !slices.ContainsFunc(held.Databases, rebuildsSecondaries) {
		return nil
	}
	stores := p.Places.LendingBackupByID(r.From, held.Earlier).Backup.ReplicatedStoresOf(held.ID())
	return lists.Find(stores, func(s state.ReplicatedStore) bool { return database.RestoreRebuildsSecondaries(s.Kind()) })
}

// describeStandbyRebuild returns the sentence that the wait step adds about rebuilding PostgreSQL standbys, or "" if no
// restored server has a standby.
func (p *Planner) describeStandbyRebuild(r Restore) string {
	if !slices.ContainsFunc(r.Sources, func(d RestoredSource) bool {
		return p.databaseWithRebuiltStandbys(r, d.BackupRecord) != nil
	}) {
		return ""
	}
	return " Then rebuilds each restored PostgreSQL standby from its primary, creates its slot, " +
		"and checks that all standbys replicate."
}

// warnOfChangedDatabaseImage adds a hazard if the database files in d will run under another image than the one that
// wrote them.
func (p *Planner) warnOfChangedDatabaseImage(r Restore, d RestoredSource) {
	held := d.BackupRecord
	holder := p.Places.LendingBackupByID(r.From, held.Earlier).Backup
	if r.Purpose == PurposeRollback || held.Application == "" {
		return
	}
	was, now := holder.ImageChange(held, func(name string) string {
		if r.Target != nil && state.FindApplication(r.Target.Services, name) != nil {
			return state.FindApplication(r.Target.Services, name).Image
		}
		if a := p.Cluster.Workloads.ServiceByName(name); a != nil {
			return a.Image
		}
		return r.From.Backup.ImageOf(name)
	})
	if was != "" {
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
			Code:   diag.ServiceWontRun,
			Remedy: "If the database does not start, restore the files together with their image",
			Text: fmt.Sprintf("The database in %s was written by %s, but will run with %s. "+
				"A different major version can't start with these files.", held.ID(), was, now),
		}.AsRestoreTask(document.TaskRequired, p.In.Advisor,
			cmdline.ApplyRestore(p.argumentForSameState(r, d), "application."+held.Application)))
	}
}

// WarnOfDatabasesNotInBackup adds a hazard for the databases that backup b can't restore because their files were in no volume
// or bind mount. isRestored selects the services and containers to consider.
func (p *Planner) WarnOfDatabasesNotInBackup(b *state.Backup, isRestored func(name string) bool) {
	lost := slices.DeleteFunc(slices.Clone(b.Homeless), func(db state.Database) bool {
		if !isRestored(db.Name) {
			return true
		}
		return state.AnyPatternMatchesID(p.In.Exclude, "service."+db.Name) ||
			state.AnyPatternMatchesID(p.In.Exclude, state.ContainerIDPrefix+"."+db.Name)
	})
	if len(lost) > 0 {
		kind := document.TaskMissing
		// The database's container may have survived.
		if p.Plan.Recovery != nil && p.Plan.Recovery.Rung != document.RungRestore {
			kind = document.TaskRequired
		}
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
			Code: diag.DatabaseHomeless,
			Text: fmt.Sprintf("Backup %s has no data of %s, whose files were not in a volume. "+
				"A new container starts empty.", b.ID, DescribeDatabaseList(lost)),
			Remedy: "If an old container still exists, copy the files out of it first. " +
				"Afterwards mount a named volume at the data directory.",
			Task: document.Task{
				Kind:        kind,
				Instruction: "Mount a named volume at the data directory, and fill the database again.",
			},
		})
	}
}

// warnOfFlawedCopy adds hazards to a step if the restored copy held is damaged, inconsistent or suspect. They name a
// backup with a better copy, if there is one.
func (p *Planner) warnOfFlawedCopy(step int, r Restore, held state.BackupData) {
	holder := p.Places.LendingBackupByID(r.From, held.Earlier)
	id := manifestSourceID(held)
	grade := held.Grade()
	isDamaged := holder.Backup.IsDamaged(id)
	if grade == state.GradeGood && !isDamaged {
		return
	}
	better := p.betterCopy(holder.Backup, held)
	if better != nil && held.LostSince != "" {
		better = cmp.Or(p.repairedCopy(holder.Backup, better.Backup, id), better)
	}
	offer := ""
	subject := fmt.Sprintf("The copy of %s in backup %s", id, holder.Backup.ID)
	if better != nil {
		offer = fmt.Sprintf(". Backup %s (%s old) has a better copy: %s",
			better.Backup.ID, words.Span(p.In.Now.Sub(better.Backup.TakenAt)),
			p.Offer(cmdline.PlanRestore(better.Backup.ID, held.ID())))
	}
	if isDamaged {
		p.AddHazard(diag.SourcesDamaged, step, "",
			"%s is damaged in repository %q. Files that no other repository has will be missing%s", subject,
			holder.Repository, offer)
	}
	if grade == state.GradeChangedWhileRead {
		p.AddHazard(diag.DataWhileWritten, step, "", "%s may be damaged: %s%s", subject, held.Doubt(), offer)
	}
	if grade.IsGood() {
		return
	}
	h := document.Hazard{
		Code:   diag.DataWhileWritten,
		Step:   step,
		Text:   subject + " may be damaged: " + held.Doubt() + ".",
		Remedy: "Check the application's data. No backup has a better copy",
	}
	if held.IsSuspect() {
		h.Code, h.Text = diag.DataShrunk, subject+" is suspect: "+held.Doubt()+"."+p.describeTablesWithLostRows(holder, id)
	}
	if better != nil {
		h.Remedy = "If data is missing, restore the good copy"
		if gap := holder.Backup.TakenAt.Sub(better.Backup.TakenAt); gap > 0 {
			h.Remedy = "If data is missing, restore the older copy, which misses " + words.Span(gap) + " of later changes"
		}
	}
	kind := document.TaskOptional
	isShared := held.Inside == nil && held.Kind == state.DataDirectory && len(held.OtherApplications) > 0
	if isShared && better != nil {
		h.Text += " Several applications share this directory. " +
			"To restore the files of only one, add its folder to the path in the command."
		// The copy was chosen for the sake of the other applications.
		if r.Purpose == PurposeRecovery && grade == state.GradeInconsistent {
			kind = document.TaskMissing
		}
	}
	if better != nil {
		h = h.AsRestoreTask(kind, p.In.Advisor, better.Backup.RestoreOf(held.ID()))
	} else {
		h = h.AsTask(kind)
	}
	p.Plan.Hazards = append(p.Plan.Hazards, h)
}

// betterCopy returns the backup with a better copy of a source than the flawed one in b, from before any loss that the
// flawed one shows. It returns nil if there is none.
func (p *Planner) betterCopy(b *state.Backup, held state.BackupData) *lineage.Candidate {
	id := manifestSourceID(held)
	source := restorepoint.ByID(id)
	// The last backup before this loss may show an earlier one.
	source.HasFitPart = func(o *state.Backup) bool { return o.ID == held.LostSince && o.Grade(id) == state.GradeSuspect }
	return p.finder.Choose(restorepoint.Of(source, restorepoint.Protection).WithFiles().OnlyFit().In(func(o *state.Backup) bool {
		isBeforeLoss := held.LostSince == "" || o.ID <= held.LostSince
		return isBeforeLoss && (b.IsDamaged(id) || o.Grade(id) > held.Grade() || source.HasFitPart(o))
	})).Candidate()
}

// manifestSourceID returns the ID under which manifests list held. It differs from held.ID() if only a folder of the
// source is restored, or if the source is restored under another name.
func manifestSourceID(held state.BackupData) string {
	if held.Inside != nil {
		return held.Inside.OuterID()
	}
	id, _ := state.SplitSourceAndRestoreTarget(held.ID())
	return id
}

// describeTablesWithLostRows returns a sentence that names the tables which have lost rows in a copy of source. It returns "" if
// no rows were lost, or if the tables' names were not decrypted.
func (p *Planner) describeTablesWithLostRows(c *lineage.Candidate, source string) string {
	held := c.Backup.Source(source)
	if held == nil || !held.HasLostRows() {
		return ""
	}
	names := verdict.LostTableNames(held, p.Places.LendingBackupByID(c, held.LostSince).Backup.Source(source))
	if len(names) == 0 {
		return ""
	}
	return " Rows are missing from " + words.Some(names) + "."
}
