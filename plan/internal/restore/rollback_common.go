package restore

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
)

// commonDirectory holds the files of several applications, as /etc/dokploy does. A rollback leaves it as it is.
type commonDirectory struct {
	id, path string
	own      []string // the paths in it that the applications mount, from its top
}

// commonDirectory reports whether a source is a directory that others use, and of which the applications mount only
// parts. A database in such a part can't be put back by -files, so the rollback must not go on without it.
func (b *rollback) commonDirectory(held state.BackupData, users []*state.Application) (commonDirectory, bool) {
	if held.Kind != state.DataDirectory || state.NamedBy(b.only, held.ID()) {
		return commonDirectory{}, false
	}
	place, _ := b.cluster.PlaceOf(b.from.Backup, held)
	dir := commonDirectory{id: held.ID(), path: place.Path}
	hasSQLite := slices.ContainsFunc(held.Databases, func(db state.Database) bool { return db.Kind == state.SQLite })
	for _, a := range users {
		for _, m := range a.Mounts {
			if !data.UsesAsData(&state.Application{Mounts: []state.DataMount{m}}, place) {
				continue
			}
			inner, isPart := strings.CutPrefix(m.Directory(), place.Path+"/")
			mayHoldSQLite := hasSQLite && !m.ReadOnly && path.Ext(inner) == "" // a manifest does not say where its files lie
			if !isPart || mayHoldSQLite || data.DatabaseAt(held, inner) != "" {
				return dir, false
			}
			dir.own = lists.AppendNew(dir.own, inner)
		}
	}
	all := slices.Concat([]string{held.Application}, held.OtherApplications, place.Applications)
	for i := range b.cluster.Observed.Swarm.Applications {
		if a := &b.cluster.Observed.Swarm.Applications[i]; data.UsesAsData(a, place) {
			all = append(all, cmp.Or(a.Stack, a.Name))
		}
	}
	return dir, slices.ContainsFunc(all, func(name string) bool { return name != "" && !b.wantsApplication(name) })
}

// isInCommon reports whether a source that the applications use now lies in a common directory.
func (b *rollback) isInCommon(id string) bool {
	name, isDirectory := strings.CutPrefix(id, state.DataDirectory+".")
	return isDirectory && slices.ContainsFunc(b.common, func(dir commonDirectory) bool { return state.Within(state.SourceSubject(name), dir.path) })
}

// warnOfCommon names the applications' paths in common directories, with the command that puts them back.
func (b *rollback) warnOfCommon() {
	for _, dir := range b.common {
		text, remedy := dir.path+" holds files of other applications too, so it stays as it is.", "To find a file in it: requeen backup find NAME"
		if len(dir.own) > 0 {
			text += " Not rolled back in it: " + words.Few(dir.own, 8) + "."
			flags := lists.Map(dir.own, func(own string) string { return words.Argument("-files=" + own) })
			remedy = fmt.Sprintf("To put that back too: requeen apply -restore=%s -only=%s %s", b.parts.Backup, words.Argument(dir.id), strings.Join(flags, " "))
		}
		b.plan.Hazards = append(b.plan.Hazards, document.Hazard{Code: diag.LeftAsItIs, Text: text, Remedy: remedy})
	}
}
