package state

// leastLoss is how much a source has to lose to be suspect: small ones halve all the time.
const leastLoss = 1 << 20

// IsDoubtful reports whether a copy may not be what its application needs: a service ran while it was
// read, or it has lost most of its size. Such a copy pushes out no good one.
func (d *BackupData) IsDoubtful() bool { return d.Disturbed && !d.Busy || d.ShrunkFrom > 0 }

// ShrunkFrom returns the size of a source's last good copy among the earlier backups of a block, where a
// new copy has less than half of that; 0 otherwise.
func ShrunkFrom(d BackupData, block string, earlier []Backup) int64 {
	var last *Backup
	for i := range earlier {
		b := &earlier[i]
		counts := b.Backup == block && b.Problem == nil && len(b.Suspect) == 0
		if counts && b.Holds(d.ID()) && (last == nil || b.TakenAt.After(last.TakenAt)) {
			last = b
		}
	}
	if last == nil || d.Missing || d.Kind == DataImage {
		return 0
	}
	was := last.Source(d.ID())
	good := max(was.Bytes, was.ShrunkFrom)
	if d.isByTool() && !was.isByTool() { // it lacks the old log, which may be most of the files
		good = was.ShrunkFrom
	}
	if d.Bytes*2 >= good || good-d.Bytes < leastLoss {
		return 0
	}
	return good
}
