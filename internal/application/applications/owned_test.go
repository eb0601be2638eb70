package applications

import (
	"fmt"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

func TestOwnedPaths(t *testing.T) {
	project := func(name, dir string, binds ...string) state.LocalContainer {
		return state.LocalContainer{Name: name + "-1", Project: name, ProjectDirectory: dir, ProjectFiles: []string{dir + "/" + name + ".yml"},
			Mounts: lists.Map(binds, func(p string) state.DataMount { return state.DataMount{Type: state.MountBind, Source: p} })}
	}
	type projects = []state.LocalContainer
	for name, c := range map[string]struct {
		dir      string
		projects projects
		want     string
	}{
		"its folder":           {"/srv", projects{project("mywiki", "/srv/My.Wiki", "/srv/My.Wiki/data")}, "My.Wiki[mywiki]"},
		"two in one folder":    {"/srv", projects{project("wiki", "/srv/wiki"), project("blog", "/srv/wiki")}, "wiki/blog.yml[blog] wiki/wiki.yml[wiki]"},
		"a general folder":     {"/srv", projects{project("wiki", "/srv/stacks")}, "stacks/wiki.yml[wiki]"},
		"a home":               {"/home", projects{project("ann", "/home/ann")}, "ann/ann.yml[ann]"},
		"the directory itself": {"/srv/wiki", projects{project("wiki", "/srv/wiki")}, "wiki.yml[wiki]"},
		"a file manager":       {"/srv", projects{project("files", "/srv/files", "/srv")}, ""},
		"a common mount":       {"/srv", projects{project("a", "/opt/a", "/srv/media"), project("b", "/opt/b", "/srv/media")}, "media[a b]"},
		"Dokploy":              {"/etc/dokploy", projects{project("wiki", "/etc/dokploy/compose/wiki/code")}, "applications/wiki[wiki] compose/wiki[wiki] traefik/dynamic/wiki.yml[wiki]"},
	} {
		elsewhere := state.Application{Name: "wiki", Tasks: []state.PlannedTask{{NodeID: "other"}}, Mounts: project("", "", c.dir+"/elsewhere").Mounts}
		owned := state.OutermostPaths(CandidateFileOwners{Containers: c.projects, Services: []state.Application{elsewhere}, NodeID: "own"}.ApplicationOwnedPathsBelow(c.dir))
		if got := strings.Join(lists.Map(owned, func(o state.OwnedPath) string { return fmt.Sprint(o.Path, o.Applications) }), " "); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
