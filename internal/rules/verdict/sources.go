package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/restorepoint"
	"github.com/requeen/requeen/internal/state"
)

// sourceWithBackups is a volume, directory, dump or image of a backup block, together with the backups that contain it.
type sourceWithBackups struct {
	id, node                       string
	applications                   []string
	observedSource                 *cluster.Source // the source as observed now; nil if it is known only from a backup
	newestBackup, newestGoodBackup *state.Backup   // the newest backups with any copy and with a good copy; nil if there is none
	newerBackupUnderFormerName     *state.Backup   // a backup newer than good that has a good copy under the source's former name
	elsewhere                      string          // the value of cluster.Coverage.Elsewhere
}

// sourcesOf returns the sources of a backup block. If the swarm does not answer, the automatically discovered sources
// are taken from the block's newest backup.
func (j *judge) sourcesOf(n *cluster.Need, protections []cluster.Protection) (list []sourceWithBackups) {
	for i, d := range n.Sources {
		s := sourceWithBackups{id: d.ID(), node: d.Node, applications: slices.Clone(d.Applications), observedSource: d}
		if !d.IsDiscovered {
			for _, p := range protections {
				if p.IDInBlock == s.id {
					s.applications = lists.AppendIfAbsent(s.applications, j.Cluster.Workloads.ApplicationsOf(p.Source)...)
				}
			}
		}
		if n.Coverage != nil {
			s.newestBackup, s.elsewhere = n.Coverage[i].Newest, n.Coverage[i].Elsewhere
		}
		list = append(list, s)
	}
	if n.Newest != nil && !j.Cluster.Quorum.IsSwarmUsable() {
		for _, d := range lists.Filter(n.Newest.Data, func(d state.BackupData) bool { return d.Found }) {
			newest := j.backupWithCopy(n, restorepoint.ByID(d.ID()), restorepoint.Newest)
			list = append(list, sourceWithBackups{
				id: d.ID(), node: d.Node, applications: applicationsOf(&d), newestBackup: newest,
			})
		}
	}
	for i := range list {
		s := &list[i]
		if len(s.applications) == 0 && s.newestBackup != nil { // for example, a stopped service on a node that is off
			s.applications = applicationsOf(s.newestBackup.Source(s.id))
		}
		// a leftover volume does not protect a removed application
		if s.observedSource != nil && j.Cluster.Workloads.IsUnused(s.observedSource) {
			s.applications = lists.Filter(s.applications, func(name string) bool { return j.applications[name] != nil })
		}
		if cluster.IsExcludedAndAwaited(j.Cluster.Observed, s.id) && s.newestBackup != nil {
			s.applications = j.applicationsWaitingFor(*s)
		}
		if len(s.applications) == 0 {
			s.applications = []string{s.id}
		}
		if s.newestGoodBackup = s.newestBackup; s.newestBackup != nil && !s.newestBackup.Grade(s.id).IsGood() {
			s.newestGoodBackup = j.backupWithCopy(n, restorepoint.ByID(s.id), restorepoint.Protection)
		}
		if s.observedSource != nil && s.newestGoodBackup != n.Newest {
			if last := j.lastGoodBackupOf(n, s.observedSource); last != nil && !last.Holds(s.id) {
				s.newerBackupUnderFormerName = last
			}
		}
	}
	return list
}

// backupWithCopy returns the sound backup of a block that has the best copy of a source, or nil if no copy is fit for the
// purpose.
func (j *judge) backupWithCopy(n *cluster.Need, source restorepoint.Source, purpose restorepoint.Purpose) *state.Backup {
	return j.Cluster.DueBackups.ChooseSoundCopy(n, j.Now, restorepoint.Of(source, purpose).OnlyFit()).Backup
}

// lastGoodBackupOf returns the newest backup that has a good copy of a source, under its current or a former name, or
// nil.
func (j *judge) lastGoodBackupOf(n *cluster.Need, s *cluster.Source) *state.Backup {
	return j.backupWithCopy(n, restorepoint.Source{CopyIn: s.CopyInBackup}, restorepoint.Protection)
}

func applicationsOf(d *state.BackupData) []string {
	names := append([]string{d.Application}, d.OtherApplications...)
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

// checkSource records the last good copy of one source and adds its flaws. The flaws affect only the applications that
// use the source.
func (j *judge) checkSource(n *cluster.Need, s sourceWithBackups) {
	isNew := j.isNewSource(n, s)
	isDisposable := j.canIgnoreFlawsAsDisposable(n, s)
	// A new source did not exist when the application's other copies were made, so it does not affect AsOf.
	datesApplication := !isNew || s.newestGoodBackup != nil || s.newerBackupUnderFormerName != nil
	if isDisposable {
		datesApplication = s.newestGoodBackup != nil && s.newestGoodBackup == n.Newest
	}
	if j.hasAcceptedDataWithoutBackup(s) {
		j.recordLastGoodCopy(s.applications, s.id, nil)
	} else if datesApplication {
		for _, name := range s.applications {
			j.recordLastGoodCopy([]string{name}, s.id, s.goodBackupFor(name))
		}
	} else {
		for _, name := range s.applications {
			j.ensureApplication(name).isIncludedInBackups = true
		}
	}
	if cluster.IsExcludedAndAwaited(j.Cluster.Observed, s.id) && !isDisposable {
		j.addAwaitedSourceFlaw(n, s)
		return
	}
	if fork := cluster.ForkOfSource(j.forks, s.id); fork != nil {
		j.addForkFlaw(n, s, fork)
		return
	}
	if n.Newest == nil || n.Unsure != nil || isDisposable {
		return
	}
	listed := n.Newest.Source(s.id)
	isLate := s.newestBackup == nil || s.newestBackup != n.Newest && j.Now.Sub(s.newestBackup.TakenAt) >= n.Block.MaxAge
	isMissing := isLate && !isNew
	if listed != nil {
		isMissing = listed.Missing
	}
	if isMissing || s.elsewhere != "" {
		j.addMissingSourceFlaw(n, s)
	}
	if s.newestBackup != nil {
		j.checkNewestCopy(n, s, s.newestBackup.Source(s.id))
	}
}

// hasAcceptedDataWithoutBackup reports whether a source holds new data that no backup has yet, because an approval or a
// redeployment has given up the backed-up data.
func (j *judge) hasAcceptedDataWithoutBackup(s sourceWithBackups) bool {
	return s.observedSource != nil && (j.Cluster.Homes.IsAcceptedSinceLastBackup(s.observedSource) ||
		j.Cluster.Homes.WasRedeployedWithNewData(s.observedSource))
}

// hadNoSpaceFor reports whether backup b records that its repository had no space for a source.
func hadNoSpaceFor(b *state.Backup, source string) bool {
	d := b.Source(source)
	return d != nil && d.NoRoomIn != ""
}

// canIgnoreFlawsAsDisposable reports whether a source's flaws can be ignored because its data is disposable. The result
// is false if the repository has damaged the copy or had no space for it, since that always matters.
func (j *judge) canIgnoreFlawsAsDisposable(n *cluster.Need, s sourceWithBackups) bool {
	if n.Newest != nil && (n.Newest.IsDamaged(s.id) || hadNoSpaceFor(n.Newest, s.id)) {
		return false
	}
	return j.Cluster.Durability.IsDisposable(s.id)
}

func copyForApplication(d *state.BackupData, application string) *state.BackupData {
	return d.For(func(name string) bool { return name == application })
}

// goodBackupFor returns the newest backup whose copy of the source is good for the named application, or nil.
func (s sourceWithBackups) goodBackupFor(application string) *state.Backup {
	isNewest := s.newestBackup != nil &&
		(s.newerBackupUnderFormerName == nil || s.newestBackup.TakenAt.After(s.newerBackupUnderFormerName.TakenAt))
	if isNewest && !s.newestBackup.IsDamaged(s.id) &&
		copyForApplication(s.newestBackup.Source(s.id), application).Grade().IsGood() {
		return s.newestBackup
	}
	return cmp.Or(s.newerBackupUnderFormerName, s.newestGoodBackup)
}

// isNewSource reports whether a discovered source has appeared since the block's newest backup, and the next backup can
// include it.
func (j *judge) isNewSource(n *cluster.Need, s sourceWithBackups) bool {
	return s.observedSource != nil && j.Cluster.Sources.IsNewSince(s.observedSource, n.Newest)
}

// addMissingSourceFlaw adds the flaw for a source that the block's newest backup lacks, with the most specific cause
// and remedy that are known.
func (j *judge) addMissingSourceFlaw(n *cluster.Need, s sourceWithBackups) {
	f := Flaw{
		Kind: Missing, State: NotProtected, Applications: s.applications, BackupBlockName: n.Block.Name,
		Code: diag.DataNotFresh, Node: s.node, Sources: []string{s.id},
		causeTemplate: "the newest backup was made without " + sourcesPlaceholder + " on " + s.node,
		remedy:        "The output of that run says why. Fix it, then: requeen apply -backup",
	}
	reason, node := j.ReadErrorBySourceID[s.id], j.Cluster.Membership.Node(s.node)
	if s.observedSource != nil {
		o := j.Cluster.Sources.ReadObstacle(s.observedSource)
		if d := n.Newest.Source(s.id); d != nil && d.Skipped {
			reason = "" // The plan's obstacle may no longer exist.
		}
		reason, f.ObservedCause = cmp.Or(o.Text, reason), o.Because
	}
	switch {
	case node.IsMisaddressed(): // s.node may name the wrong host.
		f.causeTemplate = sourcesPlaceholder + " can't be read, because a node answers at another node's address"
		f.remedy, f.ObservedCause = node.Doubt.Remedy, cluster.Cause{}
	case node != nil && node.Host.Looked != state.Present:
		f.causeTemplate, f.remedy, f.ObservedCause = describeUnreachableNode(node), unreachableNodeRemedy(node), cluster.Cause{}
		if f.IsOfUnreachableHost = s.observedSource == nil || s.observedSource.IsDiscovered; !f.IsOfUnreachableHost {
			f.remedy += ". If the node is gone for good, declare the data on another node, " +
				"then: " + cmdline.PlanRestore(cmdline.Latest, s.id).String()
		}
	case s.elsewhere != "":
		f.causeTemplate, f.remedy = sourcesPlaceholder+" is not in use any more. "+s.elsewhere, diag.Remedy(diag.DataNotFresh)
	case hadNoSpaceFor(n.Newest, s.id):
		full := n.Newest.Source(s.id).NoRoomIn
		f.causeTemplate = fmt.Sprintf("repository %q had no space for %s", full, sourcesPlaceholder)
		f.remedy = "Free space in that repository. Then: requeen apply -backup"
		if len(n.Places) > 1 {
			f.remedy = "Free space in that repository. " +
				"Until then, new backups go to the next repository first: requeen apply -backup"
		}
	case reason != "":
		f.causeTemplate = sourcesPlaceholder + " on " + s.node + " can't be read: " + words.Clause(reason)
		f.remedy = "Fix that, or leave the source out of the configuration. Then: requeen apply -backup"
		if j.Cluster.Homes.OnlyMisplacedNode(s.id) != nil ||
			s.observedSource != nil && j.Cluster.Homes.DirectoryFault(s.observedSource) != "" {
			f.remedy = "Its service does not have this data (" + diag.DataLeftBehind + "). " +
				"To see the choices: requeen status"
		} else if s.newestGoodBackup != nil && j.isSourceMissingOrEmpty(s) {
			f.remedy = "To do without the source, leave it out of the configuration. To restore its last good copy: " +
				j.Cluster.Advisor.Offer(j.Cluster.History.WithStoredCommits(cmdline.PlanRestore(s.newestGoodBackup.ID, s.id)))
		}
	case n.Newest.Source(s.id) == nil || n.Newest.Source(s.id).Skipped: // the obstacle no longer exists
		f.remedy = backUpNowRemedy
	}
	j.flaws = append(j.flaws, f)
}

// isSourceMissingOrEmpty reports whether a source is known to be missing or empty at the place from which it was backed up.
func (j *judge) isSourceMissingOrEmpty(s sourceWithBackups) bool {
	if s.newestGoodBackup != nil {
		if held := s.newestGoodBackup.Source(s.id); held != nil && held.Image != nil {
			return j.Cluster.Locator.PresenceOnHosts(s.newestGoodBackup, *held) == state.Absent
		}
	}
	if s.observedSource == nil || s.observedSource.Kind != state.DataVolume && s.observedSource.Kind != state.DataDirectory {
		return false
	}
	node := j.Cluster.Membership.Successor(s.node, "")
	return node != nil && node.ContentAt(s.observedSource).IsMissingOrEmpty()
}

// checkNewestCopy adds the flaws of d, the newest copy of a source: lost data, damage, an inconsistent copy, or a
// failed drill.
func (j *judge) checkNewestCopy(n *cluster.Need, s sourceWithBackups, d *state.BackupData) {
	add := func(f Flaw) {
		f.State, f.BackupBlockName, f.Node = AtRisk, n.Block.Name, d.Node
		j.flaws = append(j.flaws, f)
	}
	hasDirectoryAgain := false
	if d.IsOtherDirectory && s.observedSource != nil {
		hasDirectoryAgain = j.Cluster.Quorum.IsSwarmUsable() && j.Cluster.Homes.DirectoryFault(s.observedSource) == ""
	}
	isAccepted := hasDirectoryAgain && j.Cluster.Homes.IsAcceptedSinceLastBackup(s.observedSource)
	isRestored := len(j.Cluster.Membership.Node(d.Node).FinishedRestoresSince(d.ID(), d.TakenAt)) > 0
	isRepaired := d.IsSuspect() && j.hasGoodCopySince(s.newestBackup, s.id)
	for loss := d; loss.IsSuspect() && !isAccepted && !isRepaired; {
		before := j.sourceCopyInBackup(cmp.Or(loss.LostSince, j.lastGoodBackupID(s)), s.id)
		f := Flaw{
			Kind: Suspect, Code: diag.DataShrunk, Sources: []string{s.id},
			Applications: lists.Filter(s.applications, func(name string) bool {
				return copyForApplication(loss, name).IsSuspect()
			}),
			causeTemplate: s.id + " " + loss.SuspectWords(),
			remedy:        j.suspectRemedy(n, loss, before.backup.ID),
		}
		if loss == d && isRestored { // a second restore would replace the newer writes
			f.remedy = "It has been restored since. The next backup checks it: requeen backup run " + n.Block.Name
		} else if loss == d && hasDirectoryAgain && !j.isSourceMissingOrEmpty(s) {
			f.remedy = "The directory has its files again. The next backup checks them: requeen backup run " + n.Block.Name
		}
		if names := LostTableNames(loss, before.BackupData); loss.HasLostRows() && len(names) > 0 {
			f.causeTemplate += " (" + words.Few(names, maxListedNames) + ")"
		} else if loss.HasLostRows() {
			f.remedy = "To see the tables: requeen backup rows. " + f.remedy
		}
		if before.BackupData != nil {
			f.lastGoodCopyAt = before.TakenAt
		}
		if before.BackupData == nil || !hasUnacceptedLoss(before, d) || before.LostSince >= loss.LostSince {
			add(f)
			break
		}
		f.keySuffix, loss = " since "+loss.LostSince, before.BackupData
		add(f)
	}
	if s.newestBackup.IsDamaged(s.id) {
		add(Flaw{
			Kind: Damaged, Applications: s.applications, Code: diag.SourcesDamaged, Sources: []string{s.id},
			causeTemplate: "the stored copy of " + sourcesPlaceholder + " is damaged", remedy: backUpNowRemedy,
		})
	}
	for _, db := range d.CorruptDatabases() {
		j.addCorruptPagesFlaw(n, s, db)
	}
	hasFlawedDatabase := false
	for _, db := range d.Databases {
		own := j.applicationsAffectedBy(db, s)
		started, failed, _ := DatabaseDrillTimes(j.Cluster.Observed, n.Block.Name, db)
		switch {
		case db.IsFlawed():
			has, remedy := db.Flaw(s.id)
			hasFlawedDatabase = true
			add(Flaw{
				Kind: Inconsistent, Applications: own, Code: diag.SourcesFailed, Sources: []string{db.Words()},
				causeTemplate: "the newest backup has " + has, remedy: "The output of that run says why. " + remedy,
			})
		case failed.After(started):
			add(Flaw{
				Kind: FailedDrill, Applications: own, Sources: []string{db.Words()},
				causeTemplate: fmt.Sprintf("%s %s in a drill %s ago",
					db.Words(), describeDrillFailure(db), words.ShortSpan(j.Now.Sub(failed))),
				remedy: "To see the database's output: requeen backup drill -on " + d.Node,
			})
		}
	}
	if d.Grade() == state.GradeInconsistent && !hasFlawedDatabase {
		add(Flaw{
			Kind: Inconsistent, Applications: s.applications, Code: diag.DataWhileWritten, Sources: []string{s.id},
			causeTemplate: sourcesPlaceholder + " may have been written to while it was read, so its copy may not start",
			remedy: "The output of that run says why. If it happens again, give the source a block with quiesce. " +
				"Then: requeen apply -backup",
		})
	}
}

// applicationsAffectedBy returns the applications that a database's flaw affects: only its own, if that is among the
// users of its source.
func (j *judge) applicationsAffectedBy(db state.Database, s sourceWithBackups) []string {
	if name := j.Cluster.Workloads.ApplicationOf(db.Name); slices.Contains(s.applications, name) {
		return []string{name}
	}
	return s.applications
}

// lastGoodBackupID returns the ID of the newest backup, possibly a quick one, that has a good copy from before a
// source's suspect copy. The result is "latest" if there is none. Another block may never have seen the lost data, so
// its copy counts only for a database that can't start.
func (j *judge) lastGoodBackupID(s sourceWithBackups) string {
	cannotStart := len(s.newestBackup.Source(s.id).Crashing) > 0
	q := restorepoint.Of(restorepoint.ByID(s.id), restorepoint.Protection).OnlyFit().In(func(b *state.Backup) bool {
		isComparable := b.Backup == s.newestBackup.Backup || cannotStart
		return isComparable && b.TakenAt.Before(s.newestBackup.TakenAt)
	})
	return backupIDOrLatest(cmp.Or(j.Cluster.History.ChooserAt(j.Now).Choose(q).Backup, s.newestGoodBackup))
}

// backupIDOrLatest returns the value of -restore that selects b, or "latest" if b is nil.
func backupIDOrLatest(b *state.Backup) string {
	if b == nil {
		return "latest"
	}
	return b.ID
}

// commaSeparatedShrunkPathIDs returns the paths in a shared directory that have lost their files, as a value for the -only flag.
func commaSeparatedShrunkPathIDs(d *state.BackupData) string {
	outer := state.BackupData{Name: d.Name, Path: d.Subject()}
	return strings.Join(lists.Map(d.ShrunkPaths(), func(o state.OwnedPath) string { return outer.InnerID(o.Path) }), ",")
}

func (j *judge) suspectRemedy(n *cluster.Need, d *state.BackupData, from string) string {
	part := cmp.Or(commaSeparatedShrunkPathIDs(d), d.ID())
	before := j.sourceCopyInBackup(from, d.ID())
	if before.BackupData != nil && d.Application != "" {
		was, _ := before.backup.ImageChange(*before.BackupData, func(name string) string {
			if live := j.Cluster.Workloads.ServiceByName(name); live != nil {
				return live.Image
			}
			return n.Newest.ImageOf(name)
		})
		if was != "" { // the old files need the old image
			part = "application." + d.Application
		}
	}
	hasSameDatabase := before.BackupData != nil &&
		slices.ContainsFunc(d.Instances, func(i state.Instance) bool { return slices.Contains(before.Instances, i) })
	lost := foundLoss{before: before.backup, sourceIDs: []string{d.ID()}, isWhole: !hasSameDatabase || len(d.Crashing) > 0}
	parts := []string{part}
	if before.backup != nil && d.HasLostRows() && !lost.isWhole && part == d.ID() {
		parts = before.backup.WithPeers(part)
		lost.sourceIDs = parts
	}
	restore := "If data is lost: " + lost.offer(j.Cluster, j.restoreOf(from, parts...).Excluding(nestedSourceIDs(before)...))
	if len(d.Crashing) > 0 && from == "latest" {
		restore = "The log of " + d.Crashing[0] + " says why. No backup has a good copy"
	} else if len(d.Crashing) > 0 {
		restore = "The log of " + d.Crashing[0] + " says why. " + restore
	}
	if d.Replaces != "" && d.Replaces != d.ID() {
		q := restorepoint.Of(restorepoint.ByID(d.Replaces), restorepoint.UndoLoss).WithFiles().OnlyFit()
		good := j.Cluster.DueBackups.ChooseSoundCopy(n, j.Now, q).Backup
		restore = "If that is a mistake, mount " + d.Replaces + " again. If it is gone: " +
			j.Cluster.Advisor.Offer(j.Cluster.History.WithStoredCommits(j.restoreOf(backupIDOrLatest(good), d.Replaces)))
	}
	if advice := state.DeclareDisposableAdvice(d.ID()); advice != "" && len(d.OtherApplications)+len(d.Instances) == 0 {
		restore += ". " + advice
	}
	return restore + ". If it was on purpose: requeen apply -backup " + cmdline.Approve(diag.DataShrunk+":"+d.ID())
}
