package observation

import "github.com/requeen/requeen/internal/state"

// AddLosses enters the vanished backups into observed repositories, as Observe does.
func (c *VanishedBackupDetector) AddLosses(observed []state.Repository) {
	c.addVanishedBackups(c.readSavedBackupLists(), observed)
}
