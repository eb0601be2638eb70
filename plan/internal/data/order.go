package data

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
)

// largeData is the size in bytes from which a recovery restores data only after all smaller ones.
const largeData = 256 << 20

// applicationData are the sources of a stack or of a service on its own, or one source that no service uses.
type applicationData struct {
	sources []int // indexes into the restore's list
	bytes   int64
	rank    int
}

// The ranks of applications, in the order in which a recovery restores them. rankLarge is added to the others.
const (
	rankDatabase = iota
	rankFiles
	rankLarge
)

// startOrder returns a recovery's sources in the order that lets applications start soonest: small applications
// before large ones, and among each those with a database first. A directory still comes before what lies in it.
// last are the dumps that are fed only after all files.
func startOrder(list []Restored, services []state.Application) (ordered, last []Restored) {
	isTaken := make([]bool, len(list))
	for i, d := range list {
		if isTaken[i] = d.IsDump() && mayNeedAnyFiles(state.FindApplication(services, d.Place.Dump.Service)); isTaken[i] {
			last = append(last, d)
		}
	}
	take := func(i int) {
		if !isTaken[i] {
			isTaken[i], ordered = true, append(ordered, list[i])
		}
	}
	for _, app := range dataByApplication(list, services) {
		for _, i := range app.sources {
			for outer, o := range list[:i] { // the list has the outermost directories first
				if o.mayHold(list[i]) {
					take(outer)
				}
			}
			take(i)
		}
	}
	return ordered, last
}

// mayNeedAnyFiles reports whether a server is not known, or mounts a path, which a link may lead to any directory.
func mayNeedAnyFiles(server *state.Application) bool {
	return server == nil || slices.ContainsFunc(server.Mounts, func(m state.DataMount) bool { return m.Directory() != "" })
}

// dataByApplication groups the sources, and sorts the groups by rank and size. A source may be in several groups.
func dataByApplication(list []Restored, services []state.Application) (apps []*applicationData) {
	byName := map[string]*applicationData{}
	for i, d := range list {
		names := applicationsOf(d, services)
		if len(names) == 0 {
			names = []string{"source " + d.Held.ID()}
		}
		for _, name := range names {
			if byName[name] == nil {
				byName[name] = &applicationData{rank: rankFiles}
				apps = append(apps, byName[name])
			}
			app := byName[name]
			app.sources, app.bytes = append(app.sources, i), app.bytes+d.Held.Bytes
			if d.IsDump() || len(d.Held.Databases) > 0 {
				app.rank = rankDatabase
			}
		}
	}
	for _, app := range apps {
		app.sortSources(list)
	}
	slices.SortStableFunc(apps, func(a, b *applicationData) int { return cmp.Or(a.rank-b.rank, cmp.Compare(a.bytes, b.bytes)) })
	return apps
}

// sortSources puts an application's small sources before its large ones, and its dumps last. It also completes the rank.
func (app *applicationData) sortSources(list []Restored) {
	if app.bytes >= largeData {
		app.rank += rankLarge
	}
	turn := func(i int) int {
		switch {
		case list[i].IsDump():
			return 2
		case list[i].Held.Bytes >= largeData:
			return 1
		}
		return 0
	}
	slices.SortStableFunc(app.sources, func(a, b int) int { return turn(a) - turn(b) })
}

// applicationsOf names the applications that use a source. A dump belongs to the application of its server.
func applicationsOf(d Restored, services []state.Application) (names []string) {
	isUser := func(a state.Application) bool {
		if d.IsDump() {
			return a.Name == d.Place.Dump.Service
		}
		return Uses(&a, &d.Place) || slices.Contains(d.Place.Quiesce, a.Name)
	}
	for _, a := range services {
		if isUser(a) {
			names = lists.AppendNew(names, cmp.Or(a.Stack, "service "+a.Name))
		}
	}
	return names
}
