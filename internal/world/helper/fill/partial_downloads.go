package fill

import (
	"errors"
	"os"
	"path/filepath"
)

// minResumableDownloadBytes is the size from which completing a partial download is faster than fetching the data again
// together with the other restore targets.
const minResumableDownloadBytes = 16 << 20

// keptDownloadAttemptName is the attempt name of the directory that keeps the files which an interrupted restic has
// fetched for one restore target.
const keptDownloadAttemptName = "kept"

// listAttemptDirs returns the temporary directories that all attempts to unpack data have created next to the restore
// target.
func (p Place) listAttemptDirs() (list []string) {
	siblings, _ := os.ReadDir(filepath.Dir(p.Path))
	for _, entry := range siblings {
		if name := filepath.Join(filepath.Dir(p.Path), entry.Name()); isAttemptDirOf(name, p) {
			list = append(list, name)
		}
	}
	return list
}

func (p Place) isWorthResuming() bool {
	return p.Folder != "" && !p.IsFile && p.Bytes >= minResumableDownloadBytes
}

// keepPartialDownloads preserves the files that an interrupted restic has fetched for several restore targets into one
// shared directory. It moves each target's files next to that target, where restore_data.sh completes them. Files that
// can't be moved are fetched again.
func keepPartialDownloads(places []Place) {
	for _, first := range places {
		for _, part := range first.listAttemptDirs() {
			for _, p := range places {
				if p.ID == first.ID || !p.isWorthResuming() {
					continue
				}
				if isOwnDirWithoutModeBits(part, 0o077) {
					p.keepPartialDownload(filepath.Join(part, dataDirName, p.Folder))
				}
			}
		}
	}
}

// keepPartialDownload moves the partially fetched directory next to the restore target. It ignores failures, since the
// files can be fetched again.
func (p Place) keepPartialDownload(fetched string) {
	kept := filepath.Join(p.attemptDir(keptDownloadAttemptName), dataDirName)
	if _, err := os.Lstat(fetched); err != nil {
		return
	}
	if errors.Join(os.Mkdir(p.attemptDir(keptDownloadAttemptName), 0o700), os.Mkdir(kept, 0o700)) == nil {
		_ = os.Rename(fetched, filepath.Join(kept, p.Folder))
	}
}
