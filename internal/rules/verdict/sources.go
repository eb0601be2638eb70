package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// source is a volume, directory, dump or image of a backup block, together with the backups that contain it.
type source struct {
	id, node        string
	applications    []string
	live            *cluster.Source // the source as observed now; nil if it is known only from a backup
	newest, good    *state.Backup   // the newest backups with any copy and with a good copy; nil if there is none
	underFormerName *state.Backup   // a backup newer than good that has a good copy under the source's former name
	elsewhere       string          // the value of cluster.Coverage.Elsewhere
}

// sourcesOf returns the sources of a backup block. If the swarm does not answer, the automatically discovered sources
// are taken from the block's newest backup.
func (j *judge) sourcesOf(n *cluster.Need, protections []cluster.Protection) (list []source) {
	for i, d := range n.Sources {
		s := source{id: d.ID(), node: d.Node, applications: slices.Clone(d.Applications), live: d}
		for _, p := range protections {
			if p.IDInBlock == s.id && !d.Found {
				s.applications = lists.AppendNew(s.applications, j.Cluster.Workloads.ApplicationsOf(p.Source)...)
			}
		}
		if n.Coverage != nil {
			s.newest, s.elsewhere = n.Coverage[i].Newest, n.Coverage[i].Elsewhere
		}
		list = append(list, s)
	}
	if n.Newest != nil && !j.Cluster.Quorum.IsSwarmUsable() {
		for _, d := range lists.Filter(n.Newest.Data, func(d state.BackupData) bool { return d.Found }) {
			newest := j.Cluster.DueBackups.NewestSoundBackup(n, j.Now, func(b *state.Backup) bool { return b.Holds(d.ID()) })
			list = append(list, source{id: d.ID(), node: d.Node, applications: applicationsOf(&d), newest: newest})
		}
	}
	for i := range list {
		s := &list[i]
		if len(s.applications) == 0 && s.newest != nil { // for example, a stopped service on a node that is off
			s.applications = applicationsOf(s.newest.Source(s.id))
		}
		// a leftover volume does not protect a removed application
		if s.live != nil && j.Cluster.Workloads.IsSourceUnused(s.live) {
			s.applications = lists.Filter(s.applications, func(name string) bool { return j.applications[name] != nil })
		}
		if len(s.applications) == 0 {
			s.applications = []string{s.id}
		}
		isGood := func(b *state.Backup) bool { return b.Grade(s.id).IsGood() }
		if s.good = s.newest; s.newest != nil && !isGood(s.newest) {
			s.good = j.Cluster.DueBackups.NewestSoundBackup(n, j.Now, isGood)
		}
		if s.live != nil && s.good != n.Newest {
			if last := j.lastGoodBackupOf(n, s.live); last != nil && !last.Holds(s.id) {
				s.underFormerName = last
			}
		}
	}
	return list
}

// lastGoodBackupOf returns the newest backup that has a good copy of a source, under its current or a former name, or
// nil.
func (j *judge) lastGoodBackupOf(n *cluster.Need, s *cluster.Source) *state.Backup {
	return j.Cluster.DueBackups.NewestSoundBackup(n, j.Now, func(b *state.Backup) bool {
		held := s.CopyIn(b)
		return held != nil && b.Grade(held.ID()).IsGood()
	})
}

func applicationsOf(d *state.BackupData) []string {
	names := append([]string{d.Application}, d.OtherApplications...)
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

// checkSource records the last good copy of one source and adds its flaws. The flaws affect only the applications that
// use the source.
func (j *judge) checkSource(n *cluster.Need, s source) {
	isNew := j.isNewSource(n, s)
	isDisposable := j.isDisposable(n, s)
	// A new source did not exist when the application's other copies were made, so it does not affect AsOf.
	datesApplication := !isNew || s.good != nil || s.underFormerName != nil
	if isDisposable {
		datesApplication = s.good != nil && s.good == n.Newest
	}
	if j.hasNewData(s) {
		j.recordLastGoodCopy(s.applications, s.id, nil)
	} else if datesApplication {
		for _, name := range s.applications {
			j.recordLastGoodCopy([]string{name}, s.id, s.goodBackupFor(name))
		}
	} else {
		for _, name := range s.applications {
			j.ensureApplication(name).isIncluded = true
		}
	}
	if n.Newest == nil || n.Unsure != nil || isDisposable {
		return
	}
	listed := n.Newest.Source(s.id)
	isLate := s.newest == nil || s.newest != n.Newest && j.Now.Sub(s.newest.TakenAt) >= n.Block.MaxAge
	isMissing := isLate && !isNew
	if listed != nil {
		isMissing = listed.Missing
	}
	if isMissing || s.elsewhere != "" {
		j.addMissingSourceFlaw(n, s)
	}
	if s.newest != nil {
		j.checkNewestCopy(n, s, s.newest.Source(s.id))
	}
}

// hasNewData reports whether a source holds new data that no backup has yet, because an approval or a redeployment has
// given up the backed-up data.
func (j *judge) hasNewData(s source) bool {
	return s.live != nil && (j.Cluster.Homes.IsNewlyAccepted(s.live) || j.Cluster.Homes.WasRedeployedWithNewData(s.live))
}

// hadNoSpaceFor reports whether backup b records that its repository had no space for a source.
func hadNoSpaceFor(b *state.Backup, source string) bool {
	d := b.Source(source)
	return d != nil && d.NoRoomIn != ""
}

// isDisposable reports whether a source's flaws can be ignored because its data is disposable. The result is false if
// the repository has damaged the copy or had no space for it, since that always matters.
func (j *judge) isDisposable(n *cluster.Need, s source) bool {
	if n.Newest != nil && (n.Newest.IsDamaged(s.id) || hadNoSpaceFor(n.Newest, s.id)) {
		return false
	}
	return j.Cluster.Durability.IsDisposable(s.id)
}

func copyForApplication(d *state.BackupData, application string) *state.BackupData {
	return d.For(func(name string) bool { return name == application })
}

// goodBackupFor returns the newest backup whose copy of the source is good for the named application, or nil.
func (s source) goodBackupFor(application string) *state.Backup {
	isNewest := s.newest != nil && (s.underFormerName == nil || s.newest.TakenAt.After(s.underFormerName.TakenAt))
	if isNewest && !s.newest.IsDamaged(s.id) && copyForApplication(s.newest.Source(s.id), application).Grade().IsGood() {
		return s.newest
	}
	return cmp.Or(s.underFormerName, s.good)
}

// isNewSource reports whether a discovered source has appeared since the block's newest backup, and the next backup can
// include it.
func (j *judge) isNewSource(n *cluster.Need, s source) bool {
	return s.live != nil && j.Cluster.Sources.IsNewSince(s.live, n.Newest)
}

// addMissingSourceFlaw adds the flaw for a source that the block's newest backup lacks, with the most specific cause
// and remedy that are known.
func (j *judge) addMissingSourceFlaw(n *cluster.Need, s source) {
	f := Flaw{
		Kind: Missing, State: NotProtected, Applications: s.applications, Block: n.Block.Name,
		Code: diag.DataNotFresh, Node: s.node, Sources: []string{s.id},
		cause:  "the newest backup was made without " + sourcesPlaceholder + " on " + s.node,
		remedy: "The output of that run says why. Fix it, then: requeen apply -backup",
	}
	reason, node := j.ReadFailures[s.id], j.Cluster.Membership.Node(s.node)
	if s.live != nil {
		o := j.Cluster.Sources.ReadObstacle(s.live)
		reason, f.Because = cmp.Or(o.Text, reason), o.Because
	}
	switch {
	case node.IsMisaddressed(): // s.node may name the wrong host.
		f.cause = sourcesPlaceholder + " can't be read, because a node answers at another node's address"
		f.remedy, f.Because = node.Doubt.Remedy, cluster.Cause{}
	case node != nil && node.Host.Looked != state.Present:
		f.cause, f.remedy, f.Because = describeUnreachableNode(node), unreachableNodeRemedy(node), cluster.Cause{}
		if f.IsOfUnreachableHost = s.live == nil || s.live.Found; !f.IsOfUnreachableHost {
			f.remedy += ". If the node is gone for good, declare the data on another node, " +
				"then: requeen plan -restore=latest -only=" + s.id
		}
	case s.elsewhere != "":
		f.cause, f.remedy = sourcesPlaceholder+" is not in use any more. "+s.elsewhere, diag.Remedy(diag.DataNotFresh)
	case hadNoSpaceFor(n.Newest, s.id):
		full := n.Newest.Source(s.id).NoRoomIn
		f.cause = fmt.Sprintf("repository %q had no space for %s", full, sourcesPlaceholder)
		f.remedy = "Free space in that repository. Then: requeen apply -backup"
		if len(n.Places) > 1 {
			f.remedy = "Free space in that repository. " +
				"Until then, new backups go to the next repository first: requeen apply -backup"
		}
	case reason != "":
		f.cause = sourcesPlaceholder + " on " + s.node + " can't be read: " + words.Clause(reason)
		f.remedy = "Fix that, or leave the source out of the configuration. Then: requeen apply -backup"
		if j.Cluster.Homes.MisplacedOn(s.id) != nil || s.live != nil && j.Cluster.Homes.DirectoryFault(s.live) != "" {
			f.remedy = "Its service does not have this data (" + diag.DataLeftBehind + "). " +
				"To see the choices: requeen status"
		} else if s.good != nil && j.isSourceGone(s) {
			f.remedy = "To do without the source, leave it out of the configuration. To restore its last good copy: " +
				"requeen plan -restore=" + s.good.ID + " -only=" + words.Argument(s.id)
		}
	case n.Newest.Source(s.id) == nil || n.Newest.Source(s.id).Skipped: // the obstacle no longer exists
		f.remedy = backUpNowRemedy
	}
	j.flaws = append(j.flaws, f)
}

// isSourceGone reports whether a source is known to be missing or empty at the place from which it was backed up.
func (j *judge) isSourceGone(s source) bool {
	if s.good != nil {
		if held := s.good.Source(s.id); held != nil && held.Image != nil {
			return j.Cluster.Locator.Presence(s.good, *held) == state.Absent
		}
	}
	if s.live == nil || s.live.Kind != state.DataVolume && s.live.Kind != state.DataDirectory {
		return false
	}
	node := j.Cluster.Membership.Successor(s.node, "")
	return node != nil && node.Content(s.live).IsMissingOrEmpty()
}

// checkNewestCopy adds the flaws of d, the newest copy of a source: lost data, damage, an inconsistent copy, or a
// failed drill.
func (j *judge) checkNewestCopy(n *cluster.Need, s source, d *state.BackupData) {
	add := func(f Flaw) {
		f.State, f.Block, f.Node = AtRisk, n.Block.Name, d.Node
		j.flaws = append(j.flaws, f)
	}
	hasDirectoryAgain := false
	if d.IsOtherDirectory && s.live != nil {
		hasDirectoryAgain = j.Cluster.Quorum.IsSwarmUsable() && j.Cluster.Homes.DirectoryFault(s.live) == ""
	}
	isAccepted := hasDirectoryAgain && j.Cluster.Homes.IsNewlyAccepted(s.live)
	isRestored := len(j.Cluster.Membership.Node(d.Node).RestoresSince(d.ID(), d.TakenAt)) > 0
	isRepaired := d.IsSuspect() && j.hasGoodCopySince(s.newest, s.id)
	for loss := d; loss.IsSuspect() && !isAccepted && !isRepaired; {
		before := j.copyIn(cmp.Or(loss.LostSince, j.lastGoodBackupID(s)), s.id)
		f := Flaw{
			Kind: Suspect, Code: diag.DataShrunk, Sources: []string{s.id},
			Applications: lists.Filter(s.applications, func(name string) bool {
				return copyForApplication(loss, name).IsSuspect()
			}),
			cause:  s.id + " " + loss.SuspectWords(),
			remedy: j.suspectRemedy(n, loss, before.backup.ID),
		}
		if loss == d && isRestored { // a second restore would replace the newer writes
			f.remedy = "It has been restored since. The next backup checks it: requeen backup run " + n.Block.Name
		} else if loss == d && hasDirectoryAgain && !j.isSourceGone(s) {
			f.remedy = "The directory has its files again. The next backup checks them: requeen backup run " + n.Block.Name
		}
		if names := LostTableNames(loss, before.BackupData); loss.HasLostRows() && len(names) > 0 {
			f.cause += " (" + words.Few(names, maxListedNames) + ")"
		} else if loss.HasLostRows() {
			f.remedy = "To see the tables: requeen backup rows. " + f.remedy
		}
		if before.BackupData != nil {
			f.lastGood = before.TakenAt
		}
		if before.BackupData == nil || !hasUnacceptedLoss(before, d) || before.LostSince >= loss.LostSince {
			add(f)
			break
		}
		f.keySuffix, loss = " since "+loss.LostSince, before.BackupData
		add(f)
	}
	if s.newest.IsDamaged(s.id) {
		add(Flaw{
			Kind: Damaged, Applications: s.applications, Code: diag.SourcesDamaged, Sources: []string{s.id},
			cause: "the stored copy of " + sourcesPlaceholder + " is damaged", remedy: backUpNowRemedy,
		})
	}
	hasFlawedDatabase := false
	for _, db := range d.Databases {
		// A database's flaw affects only its own application, if that application is among the source's users.
		own := s.applications
		if name := j.Cluster.Workloads.ApplicationOf(db.Name); slices.Contains(own, name) {
			own = []string{name}
		}
		started, failed, _ := DatabaseDrillTimes(j.Cluster.Observed, n.Block.Name, db)
		switch {
		case db.IsFlawed():
			has, remedy := db.Flaw(s.id)
			hasFlawedDatabase = true
			add(Flaw{
				Kind: Inconsistent, Applications: own, Code: diag.SourcesFailed, Sources: []string{db.Words()},
				cause: "the newest backup has " + has, remedy: "The output of that run says why. " + remedy,
			})
		case failed.After(started):
			add(Flaw{
				Kind: FailedDrill, Applications: own, Sources: []string{db.Words()},
				cause: fmt.Sprintf("%s %s in a drill %s ago",
					db.Words(), describeDrillFailure(db), words.ShortSpan(j.Now.Sub(failed))),
				remedy: "To see the database's output: requeen backup drill -on " + d.Node,
			})
		}
	}
	if d.Grade() == state.GradeInconsistent && !hasFlawedDatabase {
		add(Flaw{
			Kind: Inconsistent, Applications: s.applications, Code: diag.DataWhileWritten, Sources: []string{s.id},
			cause: sourcesPlaceholder + " may have been written to while it was read, so its copy may not start",
			remedy: "The output of that run says why. If it happens again, give the source a block with quiesce. " +
				"Then: requeen apply -backup",
		})
	}
}

// lastGoodBackupID returns the ID of the newest backup, possibly a quick one, that has a good copy from before a
// source's suspect copy. The result is "latest" if there is none. Another block may never have seen the lost data, so
// its copy counts only for a database that can't start.
func (j *judge) lastGoodBackupID(s source) string {
	cannotStart := len(s.newest.Source(s.id).Crashing) > 0
	found := j.Cluster.History.NewestSince(time.Time{}, j.Now, func(b *state.Backup) bool {
		isComparable := b.Backup == s.newest.Backup || cannotStart
		return isComparable && b.TakenAt.Before(s.newest.TakenAt) && b.Grade(s.id).IsGood()
	})
	return backupIDOrLatest(cmp.Or(found, s.good))
}

// backupIDOrLatest returns the value of -restore that selects b, or "latest" if b is nil.
func backupIDOrLatest(b *state.Backup) string {
	if b == nil {
		return "latest"
	}
	return b.ID
}

// shrunkPathIDs returns the paths in a shared directory that have lost their files, as a value for the -only flag.
func shrunkPathIDs(d *state.BackupData) string {
	outer := state.BackupData{Name: d.Name, Path: d.Subject()}
	return strings.Join(lists.Map(d.ShrunkPaths(), func(o state.OwnedPath) string { return outer.InnerID(o.Path) }), ",")
}

func (j *judge) suspectRemedy(n *cluster.Need, d *state.BackupData, from string) string {
	part := cmp.Or(shrunkPathIDs(d), d.ID())
	if before := j.copyIn(from, d.ID()); before.BackupData != nil && d.Application != "" {
		was, _ := before.backup.ImageChange(*before.BackupData, func(name string) string {
			if live := j.Cluster.Workloads.Application(name); live != nil {
				return live.Image
			}
			return n.Newest.ImageOf(name)
		})
		if was != "" { // the old files need the old image
			part = "application." + d.Application
		}
	}
	restore := "If data is lost: " + j.restoreCommand(from, part) + excludeNestedFlag(j.copyIn(from, d.ID()))
	if len(d.Crashing) > 0 && from == "latest" {
		restore = "The log of " + d.Crashing[0] + " says why. No backup has a good copy"
	} else if len(d.Crashing) > 0 {
		restore = "The log of " + d.Crashing[0] + " says why. " + restore
	}
	if d.Replaces != "" && d.Replaces != d.ID() {
		good := j.Cluster.DueBackups.NewestSoundBackup(n, j.Now, func(b *state.Backup) bool { return b.HoldsWhole(d.Replaces) })
		restore = "If that is a mistake, mount " + d.Replaces + " again. If it is gone: " +
			j.restoreCommand(backupIDOrLatest(good), d.Replaces)
	}
	if advice := state.DisposableAdvice(d.ID()); advice != "" && len(d.OtherApplications)+len(d.Instances) == 0 {
		restore += ". " + advice
	}
	return restore + ". If it was on purpose: requeen apply -backup -approve=" + words.Argument(diag.DataShrunk+":"+d.ID())
}
