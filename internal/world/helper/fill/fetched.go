package fill

import (
	"errors"
	"os"
	"path/filepath"
)

// worthKeeping is the size from which it is quicker to complete a place than to fetch it again with the others.
const worthKeeping = 16 << 20

// keptAttempt names the directory with the files that an interrupted restic has fetched for one place.
const keptAttempt = "kept"

// parts returns the directories of all attempts beside a place.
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

// keepFetched moves the files that an interrupted restic has fetched for several places each beside its own place.
// restore_data.sh completes them there. A place whose files can't be moved is fetched again.
func keepFetched(places []Place) {
	for _, first := range places {
		for _, part := range first.parts() {
			for _, p := range places {
				if p.ID != first.ID && p.isWorthKeeping() && isPrivate(part, 0o077) {
					p.keep(filepath.Join(part, dataName, p.Folder))
				}
			}
		}
	}
}

func (p Place) keep(fetched string) {
	kept := filepath.Join(p.part(keptAttempt), dataName)
	if _, err := os.Lstat(fetched); err == nil && errors.Join(os.Mkdir(p.part(keptAttempt), 0o700), os.Mkdir(kept, 0o700)) == nil {
		_ = os.Rename(fetched, filepath.Join(kept, p.Folder))
	}
}
