package restore_test

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
)

func TestARestoreMovesNoRepositoryOfItsHostAside(t *testing.T) {
	for node, isRefused := range map[string]bool{"m1": true, "w1": false} {
		in := plantest.Given(t, plantest.HeldCase("repository", "", []string{"directory.traefik"}, func(*state.State, *state.Backup) {}))
		in.Config.Repositories[0].URL = "sftp://root@" + in.Config.Node(node).Address + "/etc/traefik/backups"
		p, err := plan.Build(in)
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(plantest.UnmetText(p), "holds the repository /etc/traefik/backups") != isRefused {
			t.Errorf("with the repository on %s: %q", node, plantest.UnmetText(p))
		}
	}
}
