package fill

import (
	"errors"
	"os"
	"path/filepath"
)

// worthKeeping is the size from which completing a partial download is faster than fetching the data again together
// with the other restore targets.
const worthKeeping = 16 << 20

// keptAttempt is the attempt name of the directory that keeps the files which an interrupted restic has fetched for one
// restore target.
const keptAttempt = "kept"

// parts returns the temporary directories that all attempts to unpack data have created next to the restore target.
func (p Place) parts() (list []string) {
	siblings, _ := os.ReadDir(filepath.Dir(p.Path))
	for _, entry := range siblings {
		if name := filepath.Join(filepath.Dir(p.Path), entry.Name()); isPartOf(name, p) {
			list = append(list, name)
		}
	}
	return list
}

func (p Place) isWorthKeeping() bool { return p.Folder != "" && !p.IsFile && p.Bytes >= worthKeeping }

// keepFetched preserves the files that an interrupted restic has fetched for several restore targets into one shared
// directory. It moves each target's files next to that target, where restore_data.sh completes them. Files that can't
// be moved are fetched again.
func keepFetched(places []Place) {
	for _, first := range places {
		for _, part := range first.parts() {
			for _, p := range places {
				if p.ID == first.ID || !p.isWorthKeeping() {
					continue
				}
				if isPrivate(part, 0o077) {
					p.keep(filepath.Join(part, dataName, p.Folder))
				}
			}
		}
	}
}

// keep moves the partially fetched directory next to the restore target. It ignores failures, since the files can be
// fetched again.
func (p Place) keep(fetched string) {
	kept := filepath.Join(p.part(keptAttempt), dataName)
	if _, err := os.Lstat(fetched); err != nil {
		return
	}
	if errors.Join(os.Mkdir(p.part(keptAttempt), 0o700), os.Mkdir(kept, 0o700)) == nil {
		_ = os.Rename(fetched, filepath.Join(kept, p.Folder))
	}
}
