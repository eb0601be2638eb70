package verdict

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// A copy must lose at least this many bytes or files to become suspect, because small sources often shrink by half.
const (
	minSignificantBytesLost = 1 << 20
	minSignificantFilesLost = 50
	// nearlyEmptyBytes is the size below which a formerly large source counts as empty.
	nearlyEmptyBytes = 16 << 10
)

// MarkSuspectCopies returns the copies of a new backup, and marks as suspect those that have lost data since their last good
// copy in the block's earlier backups. accepted reports whether the user has approved a source's loss. The copy that
// was reported last then counts as good, so an approval covers no later loss.
func MarkSuspectCopies(
	copies []state.BackupData, block string, earlier []state.Backup, accepted func(source string) bool,
) []state.BackupData {
	h, marked := newCopyHistory(block, earlier, accepted), slices.Clone(copies)
	h.newCopies = copies
	restored := make([]pastCopy, len(marked)) // the restored copy that each new one continues, if any
	for i := range marked {
		d := &marked[i]
		d.Suspect, d.Replaces, d.ShrunkFrom, d.LostSince, d.AcceptedAt = "", "", 0, "", h.acceptedAtBySourceID[d.ID()]
		d.Owned = slices.Clone(d.Owned)
		for i := range d.Owned {
			d.Owned[i].Shrunk = false
		}
		last := h.lastGoodCopy(d.ID(), func(*state.BackupData) bool { return true })
		crashing := h.updateCrashingServers(d, last)
		if d.Missing || d.IsLeftBehind {
			continue
		}
		if d.Kind == state.DataImage || d.Durability.IsDisposable() || d.IsIdleVolume() && d.Empty() {
			continue
		}
		d.RestoredAsOf = restoredBackup(*d, earlier).TakenAt
		d.EarlierCorruption = unverifiedCorruptDatabases(d, earlier)
		if d.Fork != nil {
			d.Suspect = "is from a host that went back to a snapshot, or has a twin"
			continue
		}
		if d.Dump != nil && d.AwayOn != "" { // the dump has the usual name, but is of another copy of the database
			d.Suspect, d.Replaces = "was dumped on "+d.AwayOn+", away from the home of its data", d.ID()
			continue
		}
		if c := restoredCopy(d, earlier); !d.IsOtherDirectory && continuesRestoredCopy(*d, c) {
			d.IsAccepted, d.AcceptedAt, restored[i] = true, d.TakenAt, c
			markSuspectForCrashingServer(d, crashing)
			continue
		}
		if d.IsAccepted && h.newestBackup != nil {
			d.AcceptedAt = h.newestBackup.TakenAt.Add(time.Second)
			if crashing != nil { // the accepted data needs a first good copy, so the next backup reports the crash
				d.Crashing = nil
			}
			continue
		}
		if was := h.unacceptedSuspectBySourceID[d.ID()]; was != nil && was.Replaces != "" && h.stillHasSuspectDatabase(d, was) {
			d.Suspect, d.Replaces = was.Suspect, was.Replaces // whether or not its server runs
			continue
		}
		if d.Suspect, d.Replaces = h.detectReplacedDatabase(d, copies); d.Suspect != "" {
			continue
		}
		if last == nil {
			markSuspectForCrashingServer(d, crashing)
			continue
		}
		if gone := h.findVanishedDatabase(last, d, copies); gone != nil {
			d.Suspect, d.Replaces = "no longer holds its "+database.KindByName(gone.Kind).DisplayName, d.ID()
			continue
		}
		if last.RabbitNodes > 0 && d.RabbitNodes > last.RabbitNodes {
			d.Suspect = "has a new folder rabbit@HOSTNAME, so RabbitMQ has started empty under another hostname"
			continue
		}
		if !d.MayShrink {
			h.markSuspectIfDataLost(d)
		}
		markSuspectForCrashingServer(d, crashing)
	}
	for i := range marked {
		h.markSuspectIfDirectoryReplaced(&marked[i])
		h.recordEarlierCounts(&marked[i], restored[i])
	}
	return marked
}

// markSuspectIfDirectoryReplaced marks a copy as suspect, whatever its size, if its directory was replaced by another one. It
// does nothing if the user has just accepted the replacement.
func (h copyHistory) markSuspectIfDirectoryReplaced(d *state.BackupData) {
	all := h.allCopiesBySourceID[d.ID()]
	isAccepted := len(all) > 0 && all[0].IsSuspect() && h.unacceptedSuspectBySourceID[d.ID()] == nil
	if d.IsOtherDirectory = d.IsOtherDirectory && !d.Missing && !isAccepted; !d.IsOtherDirectory {
		return
	}
	if isJudgedAsDatabase := d.IsSuspect() && len(d.Instances) > 0; !isJudgedAsDatabase {
		d.Suspect = cmp.Or(d.Suspect, "was replaced or created again, and may lack the backed-up files")
		d.Replaces = d.ID()
	}
}

// copyHistory indexes the copies of each source in a backup block's earlier backups, as the baseline for detecting
// losses.
type copyHistory struct {
	goodCopiesPerBackup  []map[string]*state.BackupData // the good copies in each backup by source ID, the newest backup first
	goodCopiesBySourceID map[string][]pastCopy          // the good copies of each source, the newest first
	allCopiesBySourceID  map[string][]pastCopy          // all copies of each source, including the suspect ones
	newCopies            []state.BackupData             // the copies in the new backup
	newestBackup         *state.Backup
	acceptedAtBySourceID map[string]time.Time // the current BackupData.AcceptedAt of each source
	// unacceptedSuspectBySourceID maps source IDs to their newest copy, if that copy is suspect and the user has not accepted it.
	unacceptedSuspectBySourceID map[string]*state.BackupData
}

// newCopyHistory builds the history of a block from earlier backups. accepted reports whether the user has approved a
// source's loss, in which case the source's newest copy counts as good.
func newCopyHistory(block string, earlier []state.Backup, accepted func(source string) bool) (h copyHistory) {
	var list []state.Backup
	for _, b := range earlier {
		b, isBaseline := asLossBaseline(b)
		isOwnFullBackup := b.Backup == block && b.Kind != state.KindQuick
		if isBaseline && isOwnFullBackup && b.Problem == nil {
			list = append(list, b)
		}
	}
	newestFirst := func(a, b state.Backup) int { return b.TakenAt.Compare(a.TakenAt) }
	if len(list) > 0 {
		newest := slices.MinFunc(list, newestFirst)
		h.newestBackup, list = &newest, append(list, backupsWithPostRestoreCopies(block, earlier)...)
	}
	slices.SortStableFunc(list, newestFirst)
	hasNewer := map[string]bool{}
	h.allCopiesBySourceID = map[string][]pastCopy{}
	h.unacceptedSuspectBySourceID = map[string]*state.BackupData{}
	h.goodCopiesBySourceID = map[string][]pastCopy{}
	h.acceptedAtBySourceID = map[string]time.Time{}
	for at := range list {
		b := &list[at]
		good := map[string]*state.BackupData{}
		for i := range b.Data {
			d := &b.Data[i]
			if d.Missing {
				continue
			}
			id := d.ID()
			isAccepted := d.IsSuspect() && !hasNewer[id] && accepted(id)
			if isAccepted {
				h.acceptedAtBySourceID[id] = b.TakenAt
			} else if !hasNewer[id] {
				h.acceptedAtBySourceID[id] = d.AcceptedAt
			}
			if !d.IsSuspect() || isAccepted {
				good[id], h.goodCopiesBySourceID[id] = d, append(h.goodCopiesBySourceID[id], pastCopy{d, b})
			} else if !hasNewer[id] {
				h.unacceptedSuspectBySourceID[id] = d
			}
			hasNewer[id], h.allCopiesBySourceID[id] = true, append(h.allCopiesBySourceID[id], pastCopy{d, b})
		}
		h.goodCopiesPerBackup = append(h.goodCopiesPerBackup, good)
	}
	return h
}

// lastGoodCopy returns the newest good copy of the source id for which fits returns true, or nil.
func (h copyHistory) lastGoodCopy(id string, fits func(*state.BackupData) bool) *state.BackupData {
	for _, good := range h.goodCopiesPerBackup {
		if d := good[id]; d != nil && fits(d) {
			return d
		}
	}
	return nil
}

// detectReplacedDatabase detects that copy d holds a different database instance than earlier backups did. It returns a
// description, and the ID of the source that held the earlier instance. Both are "" if the instance is the same, and
// replaces is also "" after an upgrade. all holds the copies of the new backup.
func (h copyHistory) detectReplacedDatabase(d *state.BackupData, all []state.BackupData) (text, replaces string) {
	for _, now := range d.Instances {
		last := h.lastGoodCopy(d.ID(), func(o *state.BackupData) bool {
			return databaseInstanceAt(o, now.Kind, now.Directory) != nil
		})
		if last != nil && (databaseInstanceAt(last, now.Kind, now.Directory).Mark == now.Mark ||
			h.isInstanceFromOtherSource(d, now)) {
			continue
		}
		server := lists.FindPointer(d.Databases, func(db *state.Database) bool {
			return db.Kind == now.Kind && db.Directory == now.Directory
		})
		name := database.KindByName(now.Kind).DisplayName
		if server != nil {
			name = server.Words()
		}
		if last == nil && server != nil {
			last = h.copyOfAbandonedInstance(*server, now.Mark, all)
		}
		if last == nil {
			continue
		}
		text = "holds a new " + name + ", not the one that was backed up"
		if server != nil && last.ID() == d.ID() && isUpgradedByDumpAndReload(last, d, *server) {
			return text + ", with its rows and another image", ""
		}
		if last.ID() != d.ID() {
			text += " in " + last.ID()
		}
		if last.Node != d.Node {
			text += " on " + last.Node
		}
		return text, last.ID()
	}
	return "", ""
}

// isUpgradedByDumpAndReload reports whether a server's new database has a different image but the rows of the last
// copy, as after an upgrade by dump and reload. Such a copy replaces nothing, and the last copy may not start with the
// new image.
func isUpgradedByDumpAndReload(last, d *state.BackupData, server state.Database) bool {
	own := state.Contents{Kind: server.Kind, Name: server.Name}
	was, now := last.ContentsLike(own), d.ContentsLike(own)
	hasOtherImage := slices.ContainsFunc(last.Databases, func(db state.Database) bool {
		return db.Name == server.Name && db.Image != server.Image
	})
	if !hasOtherImage || was == nil || now == nil {
		return false
	}
	find := now.Index()
	filled := lists.Filter(was.List(), func(t state.Table) bool { return t.Rows > 0 && !t.Transient })
	return len(filled) > 0 && !slices.ContainsFunc(filled, func(t state.Table) bool {
		loaded, _ := find(t.Mark)
		return loaded.LeastRows()*2 <= t.LeastRows()
	})
}

// isInstanceFromOtherSource reports whether the database instance i appears in a good copy of a source other than d, as
// it does after a restore with OLD=NEW.
func (h copyHistory) isInstanceFromOtherSource(d *state.BackupData, i state.Instance) bool {
	for id := range h.goodCopiesBySourceID {
		isOther := state.UnescapeSourceNameWithoutNode(id) != state.UnescapeSourceNameWithoutNode(d.ID())
		if isOther && h.lastGoodCopy(id, func(o *state.BackupData) bool {
			return slices.ContainsFunc(o.Instances, func(was state.Instance) bool { return was.Mark == i.Mark })
		}) != nil {
			return true
		}
	}
	return false
}

// stillHasSuspectDatabase reports whether copy d has the same database instances as an earlier suspect copy, and the servers
// have not all returned to instances from good copies.
func (h copyHistory) stillHasSuspectDatabase(d, suspect *state.BackupData) bool {
	isBack := slices.ContainsFunc(d.Instances, func(i state.Instance) bool {
		return hasServerOnInstance(d, i) && h.hadServerOnInstance(d.ID(), i)
	})
	isAnyNew := slices.ContainsFunc(d.Instances, func(i state.Instance) bool {
		return hasServerOnInstance(d, i) && !h.hadServerOnInstance(d.ID(), i)
	})
	hasSameInstances := len(d.Instances) > 0 && slices.Equal(suspect.Instances, d.Instances)
	return hasSameInstances && (isAnyNew || !isBack)
}

// hasServerOnInstance reports whether copy d contains the database instance i, and a server was running on it.
func hasServerOnInstance(d *state.BackupData, i state.Instance) bool {
	return slices.Contains(d.Instances, i) &&
		slices.ContainsFunc(d.Databases, func(db state.Database) bool { return db.Directory == i.Directory })
}

// hadServerOnInstance reports whether any good copy of the source id shows a server running on the database instance i.
func (h copyHistory) hadServerOnInstance(id string, i state.Instance) bool {
	return h.lastGoodCopy(id, func(o *state.BackupData) bool { return hasServerOnInstance(o, i) }) != nil
}

// findVanishedDatabase returns a database instance that a server used in the copy last and that no new copy contains.
// The result is nil if the source still has a database of that kind. It is also nil if an application has stopped using
// the source, because the database may have left with it.
func (h copyHistory) findVanishedDatabase(last, d *state.BackupData, all []state.BackupData) *state.Instance {
	hasSameUsers := d.Application == last.Application &&
		len(d.OtherApplications) >= len(last.OtherApplications) && len(d.Containers) >= len(last.Containers)
	if d.Lasting == nil || !hasSameUsers {
		return nil
	}
	return lists.FindPointer(last.Instances, func(was *state.Instance) bool {
		isElsewhere := slices.ContainsFunc(all, func(o state.BackupData) bool {
			return o.Node == d.Node && slices.ContainsFunc(o.Instances, func(i state.Instance) bool { return i.Mark == was.Mark })
		})
		stillRuns := slices.ContainsFunc(d.Databases, func(db state.Database) bool {
			return db.Kind == was.Kind || db.Directory == was.Directory
		})
		isNested := state.IsPathWithinAny(path.Join(d.Subject(), was.Directory), d.NestedPaths())
		if isElsewhere || isNested || stillRuns {
			return false
		}
		hasSameKind := slices.ContainsFunc(d.Instances, func(i state.Instance) bool { return i.Kind == was.Kind })
		return !hasSameKind && h.hadServerOnInstance(d.ID(), *was)
	})
}

// copyOfAbandonedInstance returns the last good copy of the database instance that a server used before it switched to
// the instance with the given mark. The result is nil if the server has abandoned no instance, as when a replica was
// added. Copies that a misplaced server left behind are ignored.
func (h copyHistory) copyOfAbandonedInstance(
	server state.Database, mark string, all []state.BackupData,
) (left *state.BackupData) {
	for _, good := range h.goodCopiesPerBackup {
		hasRun := false
		for _, d := range good {
			marks := databaseInstanceIDsOf(d, server)
			if slices.Contains(marks, mark) {
				return nil
			}
			if d.IsLeftBehind {
				continue
			}
			for _, m := range marks {
				hasRun = true
				stillRuns := slices.ContainsFunc(all, func(o state.BackupData) bool {
					return slices.Contains(databaseInstanceIDsOf(&o, server), m) || o.Missing && o.ID() == d.ID()
				})
				if !stillRuns && (left == nil || d.ID() < left.ID()) {
					left = d
				}
			}
		}
		if hasRun {
			break
		}
	}
	return left
}

func databaseInstanceAt(d *state.BackupData, kind, directory string) *state.Instance {
	return lists.FindPointer(d.Instances, func(o *state.Instance) bool { return o.Kind == kind && o.Directory == directory })
}

// databaseInstanceIDsOf returns the identifiers (marks) of the database instances in copy d that a service's servers of one
// kind were running on.
func databaseInstanceIDsOf(d *state.BackupData, server state.Database) (marks []string) {
	for _, db := range d.Databases {
		if at := databaseInstanceAt(d, db.Kind, db.Directory); at != nil && db.Kind == server.Kind && db.Name == server.Name {
			marks = append(marks, at.Mark)
		}
	}
	return marks
}

// comparableSizes returns the sizes of two copies in comparable terms. Logs and caches are excluded if both copies were
// measured without them by the same rule. Both results are zero if the sizes are not comparable.
func comparableSizes(last, d *state.BackupData) (was, now state.Lasting) {
	switch {
	case last.Lasting != nil && d.Lasting != nil && last.Lasting.Rule == d.Lasting.Rule:
		return *last.Lasting, *d.Lasting
	case d.Dump != nil: // a dump is split into pieces, so their number means nothing
		return state.Lasting{Bytes: last.Bytes}, state.Lasting{Bytes: d.Bytes}
	// A tool's copy omits old logs, which may be most of the files.
	case isCopiedByDatabaseTool(d) && !isCopiedByDatabaseTool(last):
		return was, now
	}
	return state.Lasting{Bytes: last.Bytes, Files: last.Files}, state.Lasting{Bytes: d.Bytes, Files: d.Files}
}

// describeSizeLoss describes the loss of more than half of a source's files or bytes, or returns "" if there is no such
// loss. If alarmsOnly is set, lost bytes count only if most files are gone too, or the source is almost empty.
func describeSizeLoss(was, now state.Lasting, isReported, alarmsOnly bool) string {
	hasKeptFiles := now.Files*2 >= was.Files && now.Bytes >= nearlyEmptyBytes
	mayBeCompacted := alarmsOnly && !isReported && hasKeptFiles
	mayBePacked := was.Bytes-now.Bytes < min(was.Bytes/10, minSignificantBytesLost)
	switch {
	case isSignificantLoss(was.Bytes, now.Bytes, minSignificantBytesLost, isReported) && !mayBeCompacted:
		return state.DescribeShrinkage(was.Bytes, now.Bytes)
	case isSignificantLoss(was.Files, now.Files, minSignificantFilesLost, isReported) && !mayBePacked:
		return fmt.Sprintf("has shrunk from %d files to %d", was.Files, now.Files)
	}
	return ""
}

func isCopiedByDatabaseTool(d *state.BackupData) bool {
	return slices.ContainsFunc(d.Databases, state.Database.IsByTool)
}
