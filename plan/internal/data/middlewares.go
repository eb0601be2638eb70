package data

import (
	"path"
	"strings"

	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/panels"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
)

// middlewareSteps plan that restored route files get the entries back that they name in the file of all applications.
func (p *Planner) middlewareSteps(r Restore) {
	dir, name := path.Split(panels.MiddlewaresFile)
	routes := lists.Filter(r.List, func(d Restored) bool { return d.Held.Inside != nil && d.Held.File && path.Dir(d.Place.Path)+"/" == dir })
	for _, list := range words.Alike(routes, func(d Restored) string { return d.Held.Inside.Source + " " + d.Held.Earlier }) {
		d := list[0]
		from := p.Holder(r.From, d.Held.Earlier)
		top := strings.TrimSuffix(d.Place.Path, "/"+d.Held.Inside.Path)
		id := p.Step(d.Node, document.RestoreFiles, document.Safe, restoreDataTimeout, document.DataRestore{ID: p.restoreID(from, "middlewares"), Backup: from.Backup.ID,
			Kind: d.Held.Kind, Name: d.Held.Inside.Source, Path: top, ObjectSHA256: d.object.SHA256,
			Paths: []string{strings.TrimPrefix(panels.MiddlewaresFile, top+"/")}, Routes: lists.Map(list, func(d Restored) string { return d.Place.Path })},
			"Adds the redirects and logins to %s that the restored routes need, if they are gone. Its other entries stay", name)
		p.plan.Steps[id-1].Repository = from.Repository
	}
}
