package status

import (
	"cmp"
	"fmt"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

const defaultDataRoot = "/var/lib/docker"

// spaceOnFullestDisk returns the free and total bytes of whichever file system has less free space: the one with Docker's
// data root, or the one on which backups are staged.
func spaceOnFullestDisk(d state.SwarmDir) (free, total int64) {
	if isDataRootSpaceKnown(d) && (d.TotalBytes == 0 || d.RootFreeBytes < d.FreeBytes) {
		return d.RootFreeBytes, d.RootTotalBytes
	}
	return d.FreeBytes, d.TotalBytes
}

func isDataRootSpaceKnown(d state.SwarmDir) bool { return d.RootTotalBytes > 0 && d.RootFreeBytes >= 0 }

// checkDiskSpace adds findings if a node is low on disk space or inodes in Docker's data root or, on a manager, where
// backups are staged.
func (j *judge) checkDiskSpace(n Node, h *state.Host) {
	d, least := h.SwarmDir, j.in.Thresholds.DiskFree
	addShortage := func(remedy, format string, args ...any) {
		j.find(NeedsHand, diag.NoRoom, n.Name, n.Name+" has only "+fmt.Sprintf(format, args...), remedy)
	}
	// docker system df does not count the containers' logs, which are three levels below the data root.
	root := words.Argument(cmp.Or(h.Engine.DataRoot, j.in.Config.Node(n.Name).Engine.DataRoot, defaultDataRoot))
	freeRoot := state.WithSetAsideCleanupAdvice(
		"Free some space on that node: a full disk can damage Docker's state.", h.SetAsides)
	forBytes := fmt.Sprintf("%s To list the largest container logs, volumes and image layers, as root on %s: "+
		"du -ahx -d 3 %s | sort -rh | head -20", freeRoot, n.Name, root)
	forInodes := fmt.Sprintf("%s To list the directories with the most files, as root on %s: "+
		"du --inodes -x -d 2 %s | sort -rn | head -20", freeRoot, n.Name, root)
	isRootLow := isDataRootSpaceKnown(d) && (d.RootFreeBytes < least || cluster.IsDataRootLowOnSpace(d))
	if isRootLow {
		addShortage(forBytes, "%s of %s free in Docker's data root (limit %s).", words.RoundSize(d.RootFreeBytes),
			words.RoundSize(d.RootTotalBytes), words.RoundSize(max(least, cluster.ExtraRoom)))
	}
	if cluster.IsDataRootLowOnInodes(d) {
		addShortage(forInodes, "%d of %d inodes free in Docker's data root.", d.RootFreeInodes, d.RootTotalInodes)
	}
	if n.Role != schema.RoleManager {
		return
	}
	isOneDisk := isDataRootSpaceKnown(d) && d.RootTotalBytes == d.TotalBytes
	if isOneDisk && (isRootLow || cluster.IsDataRootLowOnInodes(d)) { // already reported above
		return
	}
	forCopies := state.WithSetAsideCleanupAdvice("Free some space on that node. A full disk stops a manager.", h.SetAsides)
	if isKnown := d.TotalBytes != 0 || d.FreeBytes != 0; isKnown && d.FreeBytes < least {
		addShortage(forCopies, "%s of %s free (limit %s; a backup needs %s there).", words.RoundSize(d.FreeBytes),
			words.RoundSize(d.TotalBytes), words.RoundSize(least), words.RoundSize(d.Bytes))
	}
	if cluster.IsStagingDiskLowOnInodes(d) {
		addShortage(forCopies, "%d inodes free where a backup is written first.", d.FreeInode)
	}
}
