package restore

import "github.com/requeen/requeen/internal/state"

// lastKnownCopy returns the backup and the copy that represent a source's last known state. Those are holder and newest,
// unless a restore has undone them.
func (p *ReplacementHostRestorer) lastKnownCopy(holder *state.Backup, newest state.BackupData) (*state.Backup, state.BackupData) {
	kept := p.finder.Chooser().PointOf(holder, newest, true).KeepingLastRestore()
	if kept.Backup == holder || !p.finder.KeepsEarlierRestores() {
		return holder, newest
	}
	restored := *kept.Copy
	restored.TakePlaceOf(newest)
	restored.PassedOver = "a restore has undone it"
	return kept.Backup, restored
}
