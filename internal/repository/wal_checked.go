package repository

import (
	"context"
	"path"
	"strings"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

// A note beside a batch says that its stream has been read back up to there. The next read-back goes on from that batch,
// however many have failed in between.

const checkedNoteSuffix = ".checked"

// lastCheckedBatch returns the last batch in a stream's directory that has such a note, or the zero batch.
func lastCheckedBatch(objects []store.Object) (last state.WALBatch) {
	for _, o := range objects {
		if !strings.HasSuffix(o.Key, checkedNoteSuffix) {
			continue
		}
		if b, _, isBatch := parseBatchName(path.Base(o.Key)); isBatch && b.End > last.End {
			last = b
		}
	}
	return last
}

// RecordCheckedUpTo notes that a stream has been read back up to and including a batch.
func (w WALArchive) RecordCheckedUpTo(ctx context.Context, s *StoredStream, b state.WALBatch) error {
	key := func(b state.WALBatch) string { return w.streamPrefix(&s.WALStream) + batchName(b) + checkedNoteSuffix }
	if b.End <= s.LastChecked.End {
		return nil
	}
	if err := w.repo.addNote(ctx, key(b), []byte("checked\n")); err != nil {
		return err
	}
	if s.LastChecked.End > 0 {
		_ = w.repo.store.Remove(ctx, key(s.LastChecked)) // The storage may forbid deletions.
	}
	return nil
}
