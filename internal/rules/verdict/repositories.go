package verdict

import (
	"fmt"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
)

// A repository is filling up if its free space holds fewer backups than these numbers. With a keep block, deleting old
// backups frees space for new ones, so the larger number then applies only once the storage is nine tenths full.
const (
	criticalRemainingBackupCapacity = 3
	lowRemainingBackupCapacity      = 30
)

// checkRetentionAndFreeSpace adds a notice if a backup block never deletes backups, and a flaw for each of its
// repositories that is filling up.
func (j *judge) checkRetentionAndFreeSpace(n *cluster.Need) {
	const addKeep = "add a keep block to backup %q, such as: keep { daily = 7 }"
	if n.Block.Keep == nil && n.Newest != nil {
		j.flaws = append(j.flaws, Flaw{Kind: NoRetention, BackupBlockName: n.Block.Name, RaisesNoAlarm: true,
			causeTemplate: fmt.Sprintf("backup %q has no keep block, so repository %q grows without limit",
				n.Block.Name, n.Block.Repository),
			remedy: "To delete old backups, " + fmt.Sprintf(addKeep, n.Block.Name)})
	}
	for _, r := range n.Places {
		size := n.MedianBytesAddedPerBackup(r)
		if r.Room == nil || size == 0 {
			continue
		}
		fits := r.Room.FreeBytes / size
		grows := n.Block.Keep == nil || r.Room.FreeBytes < r.Room.TotalBytes/10
		if fits >= lowRemainingBackupCapacity || fits >= criticalRemainingBackupCapacity && !grows {
			continue
		}
		f := Flaw{
			Kind: LowSpace, BackupBlockName: n.Block.Name, Code: diag.NoRoom, Sources: []string{r.Name},
			causeTemplate: fmt.Sprintf("repository %q is filling up: %s is free, and a backup adds about %s",
				r.Name, words.Size(r.Room.FreeBytes), words.Size(size)),
			remedy: "Free space in that repository, or lower the numbers in keep. Then: requeen apply",
		}
		if n.Block.Keep == nil {
			f.remedy = "Free space in that repository, or " + fmt.Sprintf(addKeep, n.Block.Name)
		}
		j.flaws = append(j.flaws, f)
	}
}
