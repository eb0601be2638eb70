package source

import "github.com/requeen/requeen/apply/ports"

// addProgress adds bytes to the amount that was read, and reports the progress. Callers pass 1 to show that the batch
// has not stalled.
func (b *snapshotBatch) addProgress(bytes int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.bytesRead += bytes
	b.progress(ports.StoreProgress{Stage: ProgressStageReadingData, Bytes: b.bytesRead, Total: b.expectedTotalBytes})
}

// reportTotalBytesIfLastBatch computes and reports the total number of bytes, given the items that are still to be read. It
// does nothing unless this is the node's last batch.
func (b *snapshotBatch) reportTotalBytesIfLastBatch(waiting []*batchItem) {
	if !b.isLastBatchOfNode {
		return
	}
	b.mu.Lock()
	b.expectedTotalBytes = b.bytesRead
	for _, it := range waiting {
		b.expectedTotalBytes += it.result.Data.Bytes
		if it.isReadFileByFile {
			b.expectedTotalBytes -= it.result.Data.Files * tarEntryOverheadBytes // restic counts only the content of files.
		}
	}
	b.mu.Unlock()
	b.addProgress(0)
}

// newProgressCallback returns a progress callback for one restic process. The callback takes restic's running total of
// bytes, and adds the increase to the batch's progress.
func (b *snapshotBatch) newProgressCallback() func(int64) {
	var counted int64
	return func(n int64) {
		b.addProgress(max(0, n-counted))
		counted = max(n, counted)
	}
}
