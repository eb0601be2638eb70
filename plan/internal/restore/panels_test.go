package restore_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
)

func TestPanelsAndDependencies(t *testing.T) {
	type edits []func(*plan.Input)
	// panel adds a panel's service and directory, and puts blog on its network.
	panel := func(name, image, network, dir string) func(*plan.Input) {
		return func(in *plan.Input) {
			parts, b := &in.State.Parts[0], &in.State.Repositories[0].Backups[0]
			added := []state.Spec{plantest.HeldObject("service", name, name, "image="+image, "labels."+state.StackLabel+"="), plantest.HeldObject("network", network, network)}
			parts.Held, parts.Live = append(parts.Held, added...), append(parts.Live, added...)
			parts.Held[0].Needs, parts.Held[0].Fields["image"] = []string{"network." + network}, state.SpecField{Value: "img-captain-blog:2@sha256:aa"}
			b.Data = append(b.Data, state.BackupData{Kind: state.DataDirectory, Name: dir, Node: "m1", Found: true, Application: name, Files: 1, Object: b.Data[0].Object})
		}
	}
	capRover, dokploy := panel("captain-captain", "caprover/caprover", "captain-overlay-network", "/captain"), panel("dokploy", "dokploy/dokploy", "dokploy-network", "/etc/dokploy")
	dokployDB, portainer := panel("dokploy-postgres", "postgres", "other", "/pg"), panel("ui", "portainer/portainer-ce:lts", "agents", "/data")
	deleted := func(prefix string) func(*plan.Input) {
		return func(in *plan.Input) {
			in.State.Parts[0].Live = slices.DeleteFunc(in.State.Parts[0].Live, func(s state.Spec) bool { return strings.HasPrefix(s.Name, prefix) })
			in.State.Swarm.Applications = slices.DeleteFunc(in.State.Swarm.Applications, func(a state.Application) bool { return strings.HasPrefix(a.Name, prefix) })
		}
	}
	sharedStack := func(in *plan.Input) {
		parts, stack := &in.State.Parts[0], "labels."+state.StackLabel+"=infra"
		added := []state.Spec{plantest.HeldObject("service", "infra_ui", "infra_ui", "image=portainer/portainer-ce", stack), plantest.HeldObject("service", "infra_db", "infra_db", "image=postgres", stack)}
		parts.Held, parts.Live = append(parts.Held, added...), append(parts.Live, added...)
	}
	project := func(in *plan.Input) {
		b := &in.State.Repositories[0].Backups[0]
		for _, name := range []string{"shop-app-1", "shop-db-1"} {
			b.Containers = append(b.Containers, state.BackupContainer{Name: name, Node: "w1", Origin: name, Application: "shop", Image: "other:1", Running: true})
		}
		in.State.Parts[0].ContainerChanges = map[string][]string{"container.shop-app-1@w1": {"env.MODE"}}
	}
	uses := func(in *plan.Input) {
		in.State.Parts[0].HeldUses, in.State.Parts[0].LiveUses = map[string][]string{"shop": {"blog"}}, map[string][]string{"shop": {"blog"}, "crm": {"blog"}}
	}
	undo := func(in *plan.Input) {
		b := &in.State.Repositories[0].Backups[0]
		b.Pinned, in.Restore = &state.Pin{Undoes: "r1"}, b.ID
	}
	ownMount := func(in *plan.Input) {
		in.State.Parts[0].Live[1].Fields["mounts"] = state.SpecField{Value: "volume " + state.ServiceVolume{Service: "shop_web", Target: "/data"}.Named() + " -> /data"}
	}
	for name, c := range map[string]struct {
		only      string
		edits     edits
		want, not string
	}{
		"no panel":              {"application.blog", nil, "roll it back", "RQ157"},
		"CapRover, rollback":    {"application.blog", edits{capRover}, "blog at version 2.", "404"},
		"CapRover, a stack":     {"application.shop", edits{capRover}, "roll it back", "RQ157"},
		"CapRover, deleted":     {"service.blog", edits{capRover, deleted("blog")}, "-only=directory./captain -files=data/config-captain.json", "Version History"},
		"Dokploy, record":       {"application.blog", edits{dokployDB, dokploy, deleted("blog")}, "-only=application.dokploy-postgres", "CapRover"},
		"Portainer, rollback":   {"application.shop", edits{portainer}, "UTC (revert replicas)", "with the image shop:1"},
		"Dokploy, rollback":     {"application.shop", edits{dokploy, project}, "; shop-app-1 (revert env.MODE).", "shop-db-1 with"},
		"Dokploy, undo":         {"application.shop", edits{dokploy, undo}, "change it back", "revert the commit"},
		"requeen's own mount":   {"application.shop", edits{dokploy, ownMount}, "(revert replicas)", "revert mounts"},
		"Dokploy, Reload":       {"application.shop", edits{dokploy}, "Reload or the next deployment", "middlewares"},
		"Portainer, deleted":    {"application.shop", edits{portainer, deleted("shop")}, "-only=application.ui", "editor"},
		"Portainer, a service":  {"application.blog", edits{portainer}, "roll it back", "RQ157"},
		"Portainer in a stack":  {"application.shop", edits{sharedStack, deleted("shop")}, "It also rolls back infra_db, data included.", "editor"},
		"newer applications":    {"application.blog", edits{dokployDB, dokploy, deleted("blog")}, "forgets the applications created since", "also rolls back"},
		"dependency stays":      {"application.shop", edits{uses}, "shop uses blog, whose data is not rolled back: volume.blog. crm also uses blog. To restore blog too: requeen apply -restore=", "RQ157"},
		"dependency goes along": {"application.shop application.blog", edits{uses}, "roll them back", "RQ159"},
		"dependency is gone":    {"stack.shop", edits{uses, deleted("blog")}, "shop uses blog, which no longer exists", "RQ157"},
	} {
		t.Run(name, func(t *testing.T) {
			got := plantest.AllWords(plantest.BadRelease(t, c.only, "", func(in *plan.Input) {
				for _, edit := range c.edits {
					edit(in)
				}
			}))
			if !strings.Contains(got, c.want) || strings.Contains(got, c.not) {
				t.Errorf("want %q and no %q in:\n%s", c.want, c.not, got)
			}
		})
	}
}
