package verdict

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// DataLossWarning is a warning about a loss of data that may have been intended.
type DataLossWarning struct {
	state.Problem
	DetectedAt         time.Time // when the most recent part of the loss was detected
	RemovedApplication string    // the name of the application, if it was removed and nothing has replaced it
}

// DataLossWarnings returns a warning for each possibly intended loss of data that a block's newest backup records. A warning's
// text stays the same from one backup run to the next.
func (r Report) DataLossWarnings(block string) []state.Problem {
	return lists.Map(r.DatedDataLossWarnings(block), func(c DataLossWarning) state.Problem { return c.Problem })
}

// DatedDataLossWarnings returns the same warnings as Changes, each with the time of its detection and the name of any removed
// application.
func (r Report) DatedDataLossWarnings(block string) []DataLossWarning {
	return r.groupedDataLossWarnings(r.unrepairedChangesByBlock[block])
}

// NewDataLossNotices returns a notice for each possibly intended loss of data that a block's newest backup was the first to
// detect. The notices are shown at the end of the backup run.
func (r Report) NewDataLossNotices() (list []Flaw) {
	for _, block := range slices.Sorted(maps.Keys(r.unrepairedChangesByBlock)) {
		isNew := func(c state.DataChange) bool { return c.At.Equal(r.lastGoodBackupTimeByBlock[block]) }
		for _, w := range r.groupedDataLossWarnings(lists.Filter(r.unrepairedChangesByBlock[block], isNew)) {
			list = append(list, Flaw{
				BackupBlockName: block, Code: w.Code, RaisesNoAlarm: true,
				causeTemplate: "note: " + words.Clause(w.Text), remedy: w.Remedy,
			})
		}
	}
	return list
}

// groupedDataLossWarnings groups related data changes, and returns one warning for each group. Changes of excluded sources, and
// removals of applications that are deployed again, are skipped.
func (r Report) groupedDataLossWarnings(changes []state.DataChange) (list []DataLossWarning) {
	changes = lists.Filter(changes, func(c state.DataChange) bool {
		return !slices.ContainsFunc(r.Applications, func(a Application) bool {
			return slices.Contains(a.LeftOut, c.Source) || a.isDeployed && c.Source == "application."+a.Name
		})
	})
	key := func(c state.DataChange) string {
		if isWholeSourceShrunk(c) { // the members of a replicated database shrink together, and can't be restored one by one
			return c.Kind + c.Before + cmp.Or(c.Application, c.Source) + c.At.String()
		}
		if c.Text != "" {
			return c.Kind + c.Before + c.Source + c.At.String()
		}
		return c.Kind + c.Before + cmp.Or(c.Application, c.Source)
	}
	for _, group := range words.GroupBy(changes, key) {
		c := group[0]
		sourceIDs := lists.Map(group, func(c state.DataChange) string { return c.Source })
		sources := words.Few(sourceIDs, maxListedNames)
		text := c.Application + " is gone, or no longer uses " + sources
		part := "application." + c.Application
		remedy := "If that was not on purpose: "
		switch {
		case c.Source == part:
			text = c.Application + " is gone"
		case c.Kind == state.SourceRenewed:
			text = cmp.Or(c.Application, "An application") + " has a new or empty volume in place of the data of " + sources
		case c.Kind == state.FilesRewritten:
			text = "Most old files of " + sources + " were rewritten"
		case isWholeSourceShrunk(c) && len(group) > 1:
			text = sources + " have shrunk; the first " + c.Text
		case c.Text != "":
			if text = c.Source + " " + c.Text; len(group) > 1 {
				text += ", and has lost all or most of " + words.Count(len(group)-1, "more table", "more tables")
			}
		}
		change := DataLossWarning{
			DetectedAt: slices.MaxFunc(group, func(a, b state.DataChange) int { return a.At.Compare(b.At) }).At,
		}
		isDeployed := func(a Application) bool { return a.isDeployed && a.Name == c.Application }
		if twin := lists.Find(group, func(c state.DataChange) bool { return c.Twin != "" }).Twin; twin != "" {
			text += ". At the same time " + twin + " appeared without those data: a stack gets new volumes if it is renamed"
		} else if c.Kind == state.SourceAbandoned && !slices.ContainsFunc(r.Applications, isDeployed) {
			change.RemovedApplication = c.Application
		}
		if c.Application == "" || c.Text != "" || c.Kind == state.FilesRewritten && len(group) == 1 {
			part = c.Source
		}
		marks := lists.Map(group, func(c state.DataChange) string { return c.Part })
		before := r.sourceCopyInBackup(c.Before, c.Source)
		switch names := tableNames(before.BackupData, marks); {
		case c.Kind == state.SourceShrunk:
			part = cmp.Or(c.Part, strings.Join(sourceIDs, ","))
		case len(names) > 0:
			remedy = "The loss is in " + words.Few(names, maxListedNames) + ". " + remedy
		}
		if c.Kind == state.RowsUncounted { // Nothing shows a loss, so a restore would only discard writes.
			remedy = "The output of the run says why. To see the last counts: requeen backup show " + c.Before + " -all"
		} else {
			isWhole := c.Kind == state.SourceAbandoned || c.Kind == state.SourceRenewed
			parts := strings.Split(part, ",")
			if c.Kind == state.RowsPurged && before.backup != nil {
				parts, sourceIDs = before.backup.WithPeers(parts...), before.backup.WithPeers(sourceIDs...)
			}
			restore := r.restoreOf(c.Before, parts...).Excluding(r.sharedVolumeIDs(c)...)
			remedy += foundLoss{before.backup, sourceIDs, isWhole}.offer(r.cluster, restore)
		}
		change.Problem = state.Problem{
			Code:   diag.DataChanged,
			Remedy: remedy,
			Text: fmt.Sprintf("%s. Backup %s has the earlier data, and stays until %s.",
				text, c.Before, c.RetainedUntil().Format(time.DateOnly)),
		}
		list = append(list, change)
	}
	return list
}

// sharedVolumeIDs returns the volumes that the restore of a removed application must not overwrite, because other
// applications still use them.
func (r Report) sharedVolumeIDs(c state.DataChange) (ids []string) {
	if c.Kind != state.SourceAbandoned {
		return nil
	}
	for _, d := range r.sourceCopyInBackup(c.Before, c.Source).backup.Data {
		users := applicationsOf(&d)
		isOtherUser := func(a Application) bool {
			return a.isDeployed && a.Name != c.Application && slices.Contains(users, a.Name)
		}
		isWholeVolume := d.Kind == state.DataVolume && len(d.Owned) == 0
		if isWholeVolume && slices.Contains(users, c.Application) && slices.ContainsFunc(r.Applications, isOtherUser) {
			ids = append(ids, d.ID())
		}
	}
	return ids
}

func isWholeSourceShrunk(c state.DataChange) bool {
	return c.Kind == state.SourceShrunk && c.Part == ""
}

// backupsByID maps backup IDs to the backups in all repositories.
type backupsByID map[string]*state.Backup

// sourceCopyInBackup returns the copy of a source in the backup with the given ID. The result's BackupData is nil if
// the backup is unknown or lacks the source.
func (all backupsByID) sourceCopyInBackup(id, source string) pastCopy {
	b := all[id]
	if b == nil {
		return pastCopy{backup: &state.Backup{ID: id}}
	}
	return pastCopy{b.Source(source), b}
}

func (all backupsByID) restoreOf(id string, parts ...string) cmdline.Restore {
	return cmp.Or(all[id], &state.Backup{ID: id}).RestoreOf(parts...)
}
