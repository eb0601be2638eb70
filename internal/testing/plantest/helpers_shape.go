package plantest

import (
	"time"
)

// WithOlderBackup adds the backup of the day before, whose volume was read on m3.
func (g Golden) WithOlderBackup() Golden {
	r := &g.State.Repositories[0]
	r.Backups = append(r.Backups, HeldData(29*time.Hour))
	return g
}
