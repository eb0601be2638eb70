package restore_test

import (
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// inSharedDirectory gives shop a folder and a route file in /srv, which blog mounts whole. A proxy mounts all routes.
// kinds has the paths that are not as in the backup. It returns the owned paths.
func inSharedDirectory(in *plan.Input, kinds map[string]string) []state.OwnedPath {
	b, storage := &in.State.Repositories[0].Backups[0], in.State.Host("w1").Storage
	d := state.BackupData{Kind: "directory", Name: "/srv", Node: "w1", Found: true, Files: 50, Application: "blog", OtherApplications: []string{"proxy", "shop"}, Object: "srv.tar"}
	b.Data, b.Stored = append(b.Data, d), append(b.Stored, state.StoredObject{Name: d.Object})
	mounts := plantest.BindMounts("/srv/shop/conf", "/srv/shop/uploads")
	in.State.Parts[0].Held[1].Binds, in.State.Swarm.Application("shop_web").Mounts, in.State.Swarm.Application("blog").Mounts = mounts, mounts, plantest.BindMounts("/srv")
	storage.Containers = append(storage.Containers, state.LocalContainer{Name: "proxy", Running: true, Mounts: plantest.BindMounts("/srv/routes")})
	storage.Paths = []state.LocalPath{{Path: "/srv", Kind: state.PathDirectory}}
	return lists.Map([]state.OwnedPath{{Path: "routes/shop.yml", File: true}, {Path: "shop", IsFolder: true}, {Path: "shop/conf", File: true}, {Path: "shop/uploads"}}, func(o state.OwnedPath) state.OwnedPath {
		seen := state.LocalPath{Path: path.Join("/srv", o.Path), Kind: state.PathDirectory}
		if kind, differs := kinds[o.Path]; differs {
			seen.Kind = kind
		}
		o.Applications, o.Users, o.Files, storage.Paths = []string{"shop"}, []string{"shop_web"}, 3, append(storage.Paths, seen)
		return o
	})
}

func TestInnerSources(t *testing.T) {
	deleted := map[string]string{"shop": state.PathMissing, "shop/conf": state.PathMissing, "shop/uploads": state.PathMissing}
	withDatabase := func(server, dir string) func(*plan.Input) {
		return func(in *plan.Input) {
			in.State.Repositories[0].Backups[0].Source("directory./srv").Databases = []state.Database{{Kind: state.PostgreSQL, Name: server, Directory: dir}}
		}
	}
	withNewcomer := func(dir string) func(*plan.Input) {
		return func(in *plan.Input) {
			storage := in.State.Host("w1").Storage
			storage.Containers = append(storage.Containers, state.LocalContainer{Name: "newcomer", Running: true, Mounts: plantest.BindMounts(dir)})
		}
	}
	withLossOf := func(application string) func(*plan.Input) {
		return func(in *plan.Input) {
			r, parts := &in.State.Repositories[0], in.State.Parts[0]
			newer := r.Backups[0]
			newer.ID, newer.TakenAt, newer.Data, parts.Backup = "newer", newer.TakenAt.Add(time.Hour), slices.Clone(newer.Data), "newer"
			d := newer.Source("directory./srv")
			d.ShrunkFrom, d.Owned = 1e7, []state.OwnedPath{{Path: application + "/uploads", Applications: []string{application}, Shrunk: true}, {Path: "shop/uploads"}}
			r.Backups, in.State.Parts, in.Restore = append(r.Backups, newer), append(in.State.Parts, parts), "latest"
		}
	}
	for name, c := range map[string]struct {
		only, exclude  string
		kinds          map[string]string
		edit           func(*plan.Input)
		problem        *state.Problem
		restored, says string // ! marks a path that is replaced
	}{
		"a rollback":                           {only: "application.shop", restored: "routes/shop.yml! shop!"},
		"its own database":                     {only: "application.shop", edit: withDatabase("shop_web", "./shop/uploads"), restored: "routes/shop.yml! shop!"},
		"another's database":                   {only: "application.shop", edit: withDatabase("blog", "./shop/db"), says: "also use directory./srv,"},
		"a part of a database":                 {only: "application.shop", edit: withDatabase("blog", "."), says: "also use directory./srv,"},
		"an excluded mount":                    {only: "application.shop", exclude: "directory./srv/shop/uploads", restored: "routes/shop.yml! shop/conf!"},
		"an excluded directory":                {only: "application.shop", exclude: "directory./srv", says: "Not rolled back"},
		"a newcomer in its folder":             {only: "application.shop", edit: withNewcomer("/srv/shop/new"), restored: "routes/shop.yml! shop/conf! shop/uploads!"},
		"a newcomer in its mount":              {only: "application.shop", edit: withNewcomer("/srv/shop/uploads"), says: "RQ281 newcomer also uses directory./srv/shop/uploads"},
		"an unreadable backup":                 {only: "application.shop", problem: &state.Problem{Text: "a pack is missing"}, says: "can't be read: a pack is missing"},
		"a deleted folder":                     {only: "stack.shop", kinds: deleted, restored: "shop"},
		"a directory in place of a file":       {only: "missing", kinds: map[string]string{"shop/conf": state.PathEmpty}, restored: "shop/conf"},
		"another application's loss":           {only: "service.blog", kinds: deleted},
		"a path by its name":                   {only: "directory./srv/shop/uploads", restored: "shop/uploads!"},
		"nobody's path":                        {only: "directory./srv/other", says: "does not hold directory./srv/other"},
		"an excluded folder beside its mounts": {only: "application.shop", exclude: "directory./srv/shop/code", restored: "routes/shop.yml! shop/conf! shop/uploads!"},
		"a mistyped mount":                     {only: "application.shop", exclude: "directory./srv/shop/uplods", says: "Did you mean directory./srv/shop/uploads?"},
		"an excluded parent":                   {only: "application.shop", exclude: "directory./srv/routes", restored: "shop!"},
		"an excluded part of a mount":          {only: "application.shop", exclude: "directory./srv/shop/uploads/new", says: "so /srv/shop/uploads/new can't be excluded"},
		"an excluded part of the whole":        {only: "directory./srv", exclude: "directory./srv/shop", says: "so /srv/shop can't be excluded"},
		"latest ignores another path's loss":   {only: "directory./srv/shop/uploads", edit: withLossOf("proxy"), restored: "shop/uploads!", says: "on w1 from backup newer"},
		"a suspect copy by its ID":             {only: "application.shop", edit: func(in *plan.Input) { withLossOf("shop")(in); in.Restore = "newer" }, restored: "routes/shop.yml! shop!", says: "restore the older copy"},
		"latest skips the loss":                {only: "directory./srv/shop/uploads", edit: withLossOf("shop"), restored: "shop/uploads!", says: "data from backup 2"},
		"so does a rollback":                   {only: "application.shop", edit: withLossOf("shop"), restored: "routes/shop.yml! shop!", says: "back to backup 2"},
		"but not a neighbour's":                {only: "application.shop", edit: withLossOf("proxy"), restored: "routes/shop.yml! shop!", says: "Restores /srv/shop on w1 from backup newer"},
		"an application that is newer than the good copy": {only: "missing", kinds: deleted, restored: "shop", says: "/srv/shop on w1 from backup newer", edit: func(in *plan.Input) {
			withLossOf("blog")(in)
			in.State.Repositories[0].Backups[0].Source("directory./srv").OtherApplications = []string{"proxy"}
		}},
		"an interrupted restore": {only: "missing", kinds: deleted, restored: "shop", edit: func(in *plan.Input) {
			in.Restore, in.Only = "", nil
			in.State.Swarm.Restores = []state.RestoreRecord{{ID: "r1", Backup: in.State.Parts[0].Backup, Sources: []string{"directory./srv/shop"}, Services: map[string]string{"shop_web": "2"}}}
			in.State.Swarm.Services = []state.ServiceScale{{Name: "shop_web", Mode: state.ModeReplicated}}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			p := plantest.BadRelease(t, c.only, c.exclude, func(in *plan.Input) {
				paths := inSharedDirectory(in, c.kinds)
				if c.edit != nil {
					c.edit(in)
				}
				first, err := plan.Build(*in)
				if err != nil {
					t.Fatal(err)
				}
				for _, q := range first.OwnedQueries {
					in.State.Owned = append(in.State.Owned, state.OwnedAnswer{OwnedQuery: q, Paths: paths, Problem: c.problem})
				}
			})
			var restored []string
			for _, s := range lists.Filter(p.Steps, document.Step.RestoresData) {
				r := s.DataRestore
				if r.Kind == state.DataDirectory {
					restored = append(restored, strings.TrimPrefix(r.Path, "/srv/")+map[bool]string{true: "!"}[r.Replace])
				}
				if slices.Contains(r.Services, "blog") || len(s.Containers) > 0 {
					t.Errorf("another application is stopped: %s", s.Reason)
				}
			}
			if got := strings.Join(restored, " "); got != c.restored || len(p.OwnedQueries) > 0 || !strings.Contains(plantest.AllWords(p), c.says) {
				t.Errorf("restores %q, want %q and %q in:\n%s", got, c.restored, c.says, plantest.AllWords(p))
			}
		})
	}
}
