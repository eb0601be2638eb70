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

// source is a source of a block with its copies.
type source struct {
	id, node     string
	applications []string
	live         *cluster.Source // nil where only a backup names it
	newest, good *state.Backup   // that hold it; nil where none does
	renamed      *state.Backup   // newer than good, with a good copy under an earlier name
	elsewhere    string          // see cluster.Coverage
}

// sourcesOf returns the sources of a block. Without a swarm that answers, the found ones are those of its newest backup.
func (j *judge) sourcesOf(n *cluster.Need, protections []cluster.Protection) (list []source) {
	for i, d := range n.Sources {
		s := source{id: d.ID(), node: d.Node, applications: slices.Clone(d.Applications), live: d}
		for _, p := range protections {
			if p.As == s.id && !d.Found {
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
			list = append(list, source{id: d.ID(), node: d.Node, applications: applicationsOf(&d), newest: j.Cluster.DueBackups.NewestSoundBackup(n, j.Now, func(b *state.Backup) bool { return b.Holds(d.ID()) })})
		}
	}
	for i := range list {
		s := &list[i]
		if len(s.applications) == 0 && s.newest != nil { // as of a stopped service on a node that is off
			s.applications = applicationsOf(s.newest.Source(s.id))
		}
		if s.live != nil && j.Cluster.Workloads.IsSourceUnused(s.live) { // an application that is gone is not protected by its volume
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
			if last := j.lastGoodOf(n, s.live); last != nil && !last.Holds(s.id) {
				s.renamed = last
			}
		}
	}
	return list
}

// lastGoodOf returns the newest backup with a good copy of a source, also under an earlier name, or nil.
func (j *judge) lastGoodOf(n *cluster.Need, s *cluster.Source) *state.Backup {
	return j.Cluster.DueBackups.NewestSoundBackup(n, j.Now, func(b *state.Backup) bool {
		held := s.CopyIn(b)
		return held != nil && b.Grade(held.ID()).IsGood()
	})
}

func applicationsOf(d *state.BackupData) []string {
	return slices.DeleteFunc(append([]string{d.Application}, d.OtherApplications...), func(name string) bool { return name == "" })
}

// source judges one source. Its flaws are those of its own applications alone.
func (j *judge) source(n *cluster.Need, s source) {
	isNew := j.isNewSource(n, s)
	isDisposable := j.isDisposable(n, s)
	datesApplication := !isNew || s.good != nil || s.renamed != nil // it did not have a new source at the time of its other copies
	if isDisposable {
		datesApplication = s.good != nil && s.good == n.Newest
	}
	if j.hasNewData(s) {
		j.holds(s.applications, s.id, nil)
	} else if datesApplication {
		for _, name := range s.applications {
			j.holds([]string{name}, s.id, s.goodFor(name))
		}
	} else {
		for _, name := range s.applications {
			j.application(name).isTaken = true
		}
	}
	if n.Newest == nil || n.Unsure != nil || isDisposable {
		return
	}
	listed := n.Newest.Source(s.id)
	isLate := s.newest == nil || s.newest != n.Newest && j.Now.Sub(s.newest.TakenAt) >= n.Block.MaxAge
	if isMissing := listed != nil && listed.Missing || listed == nil && isLate && !isNew; isMissing || s.elsewhere != "" {
		j.missing(n, s)
	}
	if s.newest != nil {
		j.doubts(n, s, s.newest.Source(s.id))
	}
}

// hasNewData reports whether all copies of a source are of data that an approval or a new deployment has given up.
func (j *judge) hasNewData(s source) bool {
	return s.live != nil && (j.Cluster.Homes.IsNewlyAccepted(s.live) || j.Cluster.Homes.WasRedeployedWithNewData(s.live))
}

// isDisposable reports whether the flaws of a source don't matter. Those of its repository always do.
func (j *judge) isDisposable(n *cluster.Need, s source) bool {
	if n.Newest != nil && (n.Newest.IsDamaged(s.id) || cmp.Or(n.Newest.Source(s.id), &state.BackupData{}).NoRoomIn != "") {
		return false
	}
	return j.Cluster.Durability.IsDisposable(s.id)
}

func copyFor(d *state.BackupData, application string) *state.BackupData {
	return d.For(func(name string) bool { return name == application })
}

// goodFor returns the newest backup with a copy that is good for one application, or nil.
func (s source) goodFor(application string) *state.Backup {
	isNewest := s.newest != nil && (s.renamed == nil || s.newest.TakenAt.After(s.renamed.TakenAt))
	if isNewest && !s.newest.IsDamaged(s.id) && copyFor(s.newest.Source(s.id), application).Grade().IsGood() {
		return s.newest
	}
	return cmp.Or(s.renamed, s.good)
}

// isNewSource reports whether a found source has appeared since the newest backup, and the next one can take it.
func (j *judge) isNewSource(n *cluster.Need, s source) bool {
	return s.live != nil && j.Cluster.Sources.IsNewSince(s.live, n.Newest)
}

// missing is the flaw of a source that the newest backup lacks.
func (j *judge) missing(n *cluster.Need, s source) {
	f := Flaw{Kind: Missing, State: NotProtected, Applications: s.applications, Block: n.Block.Name, Code: diag.DataNotFresh, Node: s.node, Sources: []string{s.id},
		cause: "the newest backup was made without " + sourcesMark + " on " + s.node, remedy: "The output of that run says why. Fix it, then: requeen apply -backup"}
	reason, node := j.Unread[s.id], j.Cluster.Membership.Node(s.node)
	if s.live != nil {
		o := j.Cluster.Sources.ReadObstacle(s.live)
		reason, f.Because = cmp.Or(o.Text, reason), o.Because
	}
	switch {
	case node != nil && node.Host.Looked != state.Present:
		f.cause, f.remedy, f.Because = Unreachable(node), reachRemedy(node), cluster.Cause{}
		if s.live != nil && !s.live.Found {
			f.remedy += ". If the node is gone for good, declare the data on another one, then: requeen plan -restore=latest -only=" + s.id
		}
	case s.elsewhere != "":
		f.cause, f.remedy = sourcesMark+" is not in use any more. "+s.elsewhere, diag.Remedy(diag.DataNotFresh)
	case cmp.Or(n.Newest.Source(s.id), &state.BackupData{}).NoRoomIn != "":
		full := n.Newest.Source(s.id).NoRoomIn
		f.cause, f.remedy = fmt.Sprintf("repository %q had no room for %s", full, sourcesMark), "Make room there. Then: requeen apply -backup"
		if len(n.Places) > 1 {
			f.remedy = "Make room there. Until then, new backups go to the next repository first: requeen apply -backup"
		}
	case reason != "":
		f.cause = sourcesMark + " on " + s.node + " can't be read: " + words.Clause(reason)
		f.remedy = "Fix that, or leave the source out of the configuration. Then: requeen apply -backup"
		if j.Cluster.Homes.MisplacedOn(s.id) != nil || s.live != nil && j.Cluster.Homes.DirectoryFault(s.live) != "" {
			f.remedy = "Its service lacks these data (" + diag.DataLeftBehind + "). To see the choices: requeen status"
		} else if s.good != nil && j.isGone(s) {
			f.remedy = "To do without the source, leave it out of the configuration. To restore its last good copy: " +
				"requeen plan -restore=" + s.good.ID + " -only=" + words.Argument(s.id)
		}
	case n.Newest.Source(s.id) == nil || n.Newest.Source(s.id).Skipped: // whatever was in the way is gone
		f.remedy = backUpNow
	}
	j.flaws = append(j.flaws, f)
}

// isGone reports whether a source is known to be no longer where its backups have read it.
func (j *judge) isGone(s source) bool {
	if held := cmp.Or(s.good, &state.Backup{}).Source(s.id); held != nil && held.Image != nil {
		return j.Cluster.Locator.Presence(s.good, *held) == state.Absent
	}
	if s.live == nil || s.live.Kind != state.DataVolume && s.live.Kind != state.DataDirectory {
		return false
	}
	node := j.Cluster.Membership.Successor(s.node, "")
	return node != nil && node.Content(s.live).IsVacant()
}

// doubts finds the flaws of a source's newest copy.
func (j *judge) doubts(n *cluster.Need, s source, d *state.BackupData) {
	add := func(f Flaw) {
		f.State, f.Block, f.Node = AtRisk, n.Block.Name, d.Node
		j.flaws = append(j.flaws, f)
	}
	hasDirectoryAgain := d.IsOtherDirectory && s.live != nil && j.Cluster.Quorum.IsSwarmUsable() && j.Cluster.Homes.DirectoryFault(s.live) == ""
	isAccepted := hasDirectoryAgain && j.Cluster.Homes.IsNewlyAccepted(s.live)
	isRestored := len(j.Cluster.Membership.Node(d.Node).RestoresSince(d.ID(), d.TakenAt)) > 0
	isRepaired := d.IsSuspect() && j.hasGoodCopySince(s.newest, s.id)
	for loss := d; loss.IsSuspect() && !isAccepted && !isRepaired; {
		before := j.copyIn(cmp.Or(loss.LostSince, j.lastGoodBackup(s)), s.id)
		f := Flaw{Kind: Suspect, Applications: lists.Filter(s.applications, func(name string) bool { return copyFor(loss, name).IsSuspect() }),
			Code: diag.DataShrunk, Sources: []string{s.id}, cause: s.id + " " + loss.SuspectWords(), remedy: j.suspectRemedy(n, loss, before.backup.ID)}
		if loss == d && isRestored { // a second restore would replace the newer writes
			f.remedy = "It has been restored since. The next backup checks it: requeen backup run " + n.Block.Name
		} else if loss == d && hasDirectoryAgain && !j.isGone(s) {
			f.remedy = "The directory has its files again. The next backup checks them: requeen backup run " + n.Block.Name
		}
		if names := LostTableNames(loss, before.BackupData); loss.HasLostRows() && len(names) > 0 {
			f.cause += " (" + words.Few(names, mostNamed) + ")"
		} else if loss.HasLostRows() {
			f.remedy = "To see the tables: requeen backup rows. " + f.remedy
		}
		if before.BackupData != nil {
			f.lastGood = before.TakenAt
		}
		if before.BackupData == nil || !hasOpenLoss(before, d) || before.LostSince >= loss.LostSince {
			add(f)
			break
		}
		f.keySuffix, loss = " since "+loss.LostSince, before.BackupData
		add(f)
	}
	if s.newest.IsDamaged(s.id) {
		add(Flaw{Kind: Damaged, Applications: s.applications, Code: diag.SourcesDamaged, Sources: []string{s.id}, cause: "the stored copy of " + sourcesMark + " is damaged", remedy: backUpNow})
	}
	hasFlawedDatabase := false
	for _, db := range d.Databases {
		// The flaw of a database is that of its own application, where that is one of the source's.
		own := s.applications
		if name := j.Cluster.Workloads.ApplicationOf(db.Name); slices.Contains(own, name) {
			own = []string{name}
		}
		started, failed, _ := DrillsOf(j.Cluster.Observed, n.Block.Name, db)
		switch {
		case db.IsFlawed():
			has, remedy := db.Flaw(s.id)
			hasFlawedDatabase = true
			add(Flaw{Kind: Torn, Applications: own, Code: diag.SourcesFailed, Sources: []string{db.Words()}, cause: "the newest backup has " + has, remedy: "The output of that run says why. " + remedy})
		case failed.After(started):
			add(Flaw{Kind: Drill, Applications: own, Sources: []string{db.Words()}, cause: fmt.Sprintf("%s %s in a drill %s ago", db.Words(), drillFailure(db), words.ShortSpan(j.Now.Sub(failed))),
				remedy: "To see what it says: requeen backup drill -on " + d.Node})
		}
	}
	if d.Grade() == state.GradeTorn && !hasFlawedDatabase {
		add(Flaw{Kind: Torn, Applications: s.applications, Code: diag.DataWhileWritten, Sources: []string{s.id}, cause: sourcesMark + " may have been written to while it was read, so its copy may not start",
			remedy: "The output of that run says why. If it happens again, give the source a block with quiesce. Then: requeen apply -backup"})
	}
}

// lastGoodBackup returns the ID of the newest backup with a good copy from before a source's suspect one, or "latest"
// for none. It may be a quick backup. Another block may never have seen lost data, so its copy counts only for a
// database that can't start.
func (j *judge) lastGoodBackup(s source) string {
	cannotStart := len(s.newest.Source(s.id).Crashing) > 0
	found := j.Cluster.History.NewestSince(time.Time{}, j.Now, func(b *state.Backup) bool {
		isComparable := b.Backup == s.newest.Backup || cannotStart
		return isComparable && b.TakenAt.Before(s.newest.TakenAt) && b.Grade(s.id).IsGood()
	})
	return cmp.Or(found, s.good, &state.Backup{ID: "latest"}).ID
}

// shrunkParts returns the owned paths that have lost their files, as -only takes them.
func shrunkParts(d *state.BackupData) string {
	outer := state.BackupData{Name: d.Name, Path: d.Subject()}
	return strings.Join(lists.Map(d.ShrunkPaths(), func(o state.OwnedPath) string { return outer.InnerID(o.Path) }), ",")
}

func (j *judge) suspectRemedy(n *cluster.Need, d *state.BackupData, from string) string {
	part := cmp.Or(shrunkParts(d), d.ID())
	if before := j.copyIn(from, d.ID()); before.BackupData != nil && d.Application != "" {
		was, _ := before.backup.ImageChange(*before.BackupData, func(name string) string {
			return cmp.Or(j.Cluster.Workloads.Application(name), &state.Application{Image: n.Newest.ImageOf(name)}).Image
		})
		if was != "" { // the files need their own image
			part = "application." + d.Application
		}
	}
	restore := "If data are lost: " + j.restoreCommand(from, part) + keepNestedFlag(j.copyIn(from, d.ID()))
	if len(d.Crashing) > 0 && from == "latest" {
		restore = "The log of " + d.Crashing[0] + " says why. No backup has a good copy"
	} else if len(d.Crashing) > 0 {
		restore = "The log of " + d.Crashing[0] + " says why. " + restore
	}
	if d.Replaces != "" && d.Replaces != d.ID() {
		good := j.Cluster.DueBackups.NewestSoundBackup(n, j.Now, func(b *state.Backup) bool { return b.HoldsWhole(d.Replaces) })
		restore = "If that is a mistake, mount " + d.Replaces + " again. If it is gone: " + j.restoreCommand(cmp.Or(good, &state.Backup{ID: "latest"}).ID, d.Replaces)
	}
	if advice := state.DisposableAdvice(d.ID()); advice != "" && len(d.OtherApplications)+len(d.Instances) == 0 {
		restore += ". " + advice
	}
	return restore + ". If it was on purpose: requeen apply -backup -approve=" + words.Argument(diag.DataShrunk+":"+d.ID())
}
