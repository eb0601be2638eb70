package observe

import (
	"context"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// backedUpIdentifier is a database's identifier in a good backup.
type backedUpIdentifier struct {
	file string // relative to a volume or directory
	mark string
}

// identifiersByLocation has the backed-up identifiers by the name of a volume, or the path of a directory around them.
type identifiersByLocation map[string][]backedUpIdentifier

func indexBackedUpIdentifiers(repositories []state.Repository) identifiersByLocation {
	index := identifiersByLocation{}
	for _, r := range repositories {
		for _, b := range r.Backups {
			for i := range b.Data {
				if d := &b.Data[i]; len(d.Instances) > 0 && !d.IsSuspect() && !d.IsLeftBehind {
					index.add(d)
				}
			}
		}
	}
	return index
}

func (index identifiersByLocation) add(d *state.BackupData) {
	for _, i := range d.Instances {
		file := database.KindByName(i.Kind).IdentifierPath()
		if file == "" {
			continue
		}
		location, file := d.Location(), path.Join(i.Directory, file)
		for isInside := true; isInside; {
			if id := (backedUpIdentifier{file, i.Mark}); !slices.Contains(index[location], id) {
				index[location] = append(index[location], id)
			}
			var first string
			first, file, isInside = strings.Cut(file, "/")
			location = path.Join(location, first)
		}
	}
}

func (index identifiersByLocation) of(d applications.ServiceDataDirectory) []backedUpIdentifier {
	_, name, _ := strings.Cut(d.SourceID, ".")
	return index[state.UnescapeSourceNameWithoutNode(name)]
}

// sourceIDsWithoutTheirDatabase returns the IDs of the directories in which a backup has found a database, and whose
// identifier files show none of the backed-up ones. It asks the host once, and only if it has such a directory.
func (l *look) sourceIDsWithoutTheirDatabase(
	ctx context.Context, m machine, wanted []applications.ServiceDataDirectory, index identifiersByLocation,
) (ids []string) {
	wanted = lists.Filter(wanted, func(d applications.ServiceDataDirectory) bool { return len(index.of(d)) > 0 })
	if len(wanted) == 0 {
		return nil
	}
	var files []string
	for _, d := range wanted {
		files = append(files, lists.Map(index.of(d), func(id backedUpIdentifier) string { return path.Join(d.Path.Path, id.file) })...)
	}
	call, cancel := bounded(ctx, l.o.HostTimeout)
	defer cancel()
	contents := m.ReadFiles(call, lists.SortedUnique(files))
	for _, d := range wanted {
		isThere := func(id backedUpIdentifier) bool {
			var finder database.InstanceFinder
			finder.AddFile(id.file, contents[path.Join(d.Path.Path, id.file)])
			return slices.ContainsFunc(finder.Instances(), func(i database.DataDirectoryInstance) bool { return i.Mark == id.mark })
		}
		if !slices.ContainsFunc(index.of(d), isThere) {
			ids = append(ids, d.SourceID)
		}
	}
	return ids
}

// mayHaveLostDatabase reports whether the files of a host's directory have to be compared with the backed-up database. An
// alarm ends only after such a comparison.
func mayHaveLostDatabase(s *state.State, h *state.Host, id string, lacksIdentifier bool) bool {
	isAffected := func(recorded state.HomeDirectory) bool {
		return recorded.Node == h.Name && (lacksIdentifier || recorded.Fault == state.DirectoryEmptied)
	}
	return slices.ContainsFunc(s.Swarm.Homes, func(home state.DataHome) bool {
		return home.ID == id && slices.ContainsFunc(home.Directories, isAffected)
	})
}
