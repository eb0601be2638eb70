package restore_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

func TestNeighboursReturnToAnApplicationsNetwork(t *testing.T) {
	members := map[string]state.Attachment{"shop": {Name: "shop_web", Application: "shop"}, "blog": {Name: "blog", Application: "blog"},
		"proxy": {Name: "proxy", Node: "w1", Application: "proxy", Aliases: []string{"edge"}}, "gone": {Name: "gone", Node: "w1", Application: "gone"}}
	for name, c := range map[string]struct{ network, held, live, exclude, want string }{
		"a container":       {"shop_net", "shop proxy blog", "shop blog", "", "docker network connect --alias edge shop_net proxy"},
		"a service":         {"shop", "shop proxy blog", "shop proxy", "", "docker service update --network-add name=shop blog"},
		"a network for two": {"front", "shop proxy", "shop", "", "docker network connect --alias edge front proxy"},
		"a common network":  {"front", "shop proxy blog", "shop blog", "", ""},
		"another's network": {"blog_net", "shop blog", "shop", "", ""},
		"excluded":          {"shop_net", "shop blog", "shop", "service.blog", ""},
		"removed":           {"shop_net", "shop gone", "shop", "", ""},
	} {
		on := func(names string) (list []state.Attachment) {
			for _, name := range strings.Fields(names) {
				a := members[name]
				a.Network = c.network
				list = append(list, a)
			}
			return list
		}
		p := plantest.BadRelease(t, "application.shop", c.exclude, func(in *plan.Input) {
			storage := in.State.Host("w1").Storage
			storage.Containers = append(storage.Containers, state.LocalContainer{Name: "proxy", Running: true})
			in.State.Parts[0].HeldAttachments, in.State.Parts[0].LiveAttachments = on(c.held), on(c.live)
		})
		got := ""
		for _, s := range p.Steps {
			if s.Adapt != nil {
				for _, connection := range s.Adapt.Connections {
					got += connection.Command()
				}
			}
		}
		if got != c.want || len(p.Steps) == 0 {
			t.Errorf("%s: got %q, want %q in:\n%s", name, got, c.want, plantest.AllWords(p))
		}
	}
}

func TestAPlanKnowsTheDatabaseOfAnApplication(t *testing.T) {
	for _, c := range []struct {
		only, exclude, database, together string
		task                              document.TaskKind
	}{
		{"application.*", "", "blog", "map[shop:[blog]]", ""},
		{"application.shop", "", "blog", "map[]", document.TaskOptional},
		{"application.shop", "", "gone", "map[]", document.TaskMissing},
		{"application.shop", "application.gone", "gone", "map[]", document.TaskOptional},
	} {
		p := plantest.BadRelease(t, c.only, c.exclude, func(in *plan.Input) { in.State.Parts[0].HeldUses = map[string][]string{"shop": {c.database}} })
		var task document.TaskKind
		for _, h := range p.Hazards {
			if h.Code == diag.DependencyStays {
				task = h.Task.Kind
			}
		}
		if fmt.Sprint(p.Dependencies) != c.together || task != c.task {
			t.Errorf("%+v: got %v and the task %q", c, p.Dependencies, task)
		}
	}
}
