package source

import (
	"io"

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
)

// FileStats are the statistics in the helper's answers.
type FileStats = fileStats

// FileStatsOfArchive returns the statistics that the helper would report for the files in a tar archive. A stand-in
// for the helper, which has no files to walk, gets them here.
func FileStatsOfArchive(tar io.Reader, mayShrink []string, owned []state.OwnedPath) (*FileStats, error) {
	counter := newFileStatsCounter(mayShrink, owned...)
	listed := archive.NewTarValidatorWithVisitor(tar, counter.countArchiveEntry)
	if _, err := io.Copy(io.Discard, listed); err != nil {
		listed.Abort()
		return nil, err
	}
	_, _, err := listed.Finish()
	return counter.result(), err
}
