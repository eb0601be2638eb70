package verdict

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// addSourcesAbandonedAgain records the abandoned sources that came back into use after the last regular backup and have been
// abandoned again. Only a quick backup has their newest data.
func (l *dataChangeCollector) addSourcesAbandonedAgain(earlier []state.Backup) {
	for _, c := range l.list {
		quick := lastQuickBackupUsing(c, l.newestBackup, earlier)
		if quick == nil {
			continue
		}
		for i := range quick.Data {
			was := pastCopy{&quick.Data[i], quick}
			isContinued := slices.ContainsFunc(l.newCopies, func(d state.BackupData) bool {
				return isCopyContinuedBy(was.BackupData, d)
			})
			if isInUseBy(was.BackupData, c) && !isContinued {
				l.addUnlessCovered(was, state.DataChange{Kind: l.classifyUnusedSource(was, l.newCopies)})
			}
		}
	}
}

// addApplicationsRemovedAgain adds a change to b for each removed application without data that a quick backup saw
// deployed again, and that has since been removed once more. last is the block's newest regular backup.
func addApplicationsRemovedAgain(b *state.Backup, services []state.Application, last *state.Backup, earlier []state.Backup) {
	for _, c := range b.Changes {
		quick := lastQuickBackupUsing(c, last, earlier)
		if quick == nil || c.Source != "application."+c.Application {
			continue
		}
		_, isListed := imageNameByApplication(b, true)[c.Application]
		isDeployed := slices.ContainsFunc(services, func(a state.Application) bool {
			return cmp.Or(a.Stack, a.Name) == c.Application
		})
		isReported := slices.ContainsFunc(b.Changes, func(o state.DataChange) bool {
			return o.Kind == c.Kind && o.Application == c.Application && o.At.Equal(b.TakenAt)
		})
		if !isListed && !isDeployed && !isReported {
			again := state.DataChange{Kind: c.Kind, Source: c.Source, Application: c.Application, Before: quick.ID, At: b.TakenAt}
			b.Changes = append(b.Changes, again)
		}
	}
}

// lastQuickBackupUsing returns the newest quick backup after the regular backup last in which the abandoned source or
// removed application of change c was in use again. The result is nil if there is none, or if c is another kind of
// change.
func lastQuickBackupUsing(c state.DataChange, last *state.Backup, earlier []state.Backup) (found *state.Backup) {
	if c.Kind != state.SourceAbandoned {
		return nil
	}
	for i := range earlier {
		b := &earlier[i]
		isQuick := b.Kind == state.KindQuick && b.Backup == last.Backup && b.Problem == nil
		if isQuick && b.TakenAt.After(cmp.Or(found, last).TakenAt) && (dataLoss{DataChange: c}).isBackInUseIn(b) {
			found = b
		}
	}
	return found
}
