package restore_test

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

func TestKeptVolumesAreCompared(t *testing.T) {
	for _, c := range []struct {
		only, exclude string
		kept          int
	}{{"stack.shop", "", 1}, {"stack.shop", "volume.*", 0}, {"application.shop", "", 0}} {
		p := plantest.BadRelease(t, c.only, c.exclude, func(in *plan.Input) {
			in.State.Host("w1").Storage.Volumes = []state.LocalVolume{{Name: "blog", Driver: "local"}, {Name: "shop_files", Driver: "local"}}
			in.State.Repositories[0].Backups[0].Source("volume.shop_files").NodeID = plantest.Member(in.State, "w1").ID
		})
		if len(p.Comparisons) != 1 || !slices.Equal(p.Comparisons[0].Services, []string{"shop_web"}) || len(p.Comparisons[0].Mounts) != c.kept {
			t.Errorf("%+v: the plan compares %+v", c, p.Comparisons)
		}
	}
}

func TestObjectsThatDoNotComeBack(t *testing.T) {
	otherValue, dangling, otherDriver := plantest.Shop(), slices.Delete(plantest.Shop(), 1, 2), plantest.Shop()
	otherValue[1].Fields["data"] = state.SpecField{SHA256: "x"}
	dangling[2].Dangling = []string{"secret.shop_key"}
	otherDriver[0].Fields["driver"] = state.SpecField{Value: "bridge"}
	for name, c := range map[string]struct {
		only    string
		exclude []string
		live    []state.Spec
		missing int
	}{
		"all the same":                          {"stack.shop", nil, plantest.Shop(), 0},
		"another value in an unchanged service": {"service.shop_web", nil, otherValue, 1},
		"another value, excluded":               {"stack.shop", []string{"secret.shop_key"}, otherValue, 0},
		"the old value under another name":      {"secret.shop_key=old", nil, otherValue, 0},
		"a secret without its service":          {"secret.shop_key", nil, dangling, 1},
		"a secret with its service":             {"stack.shop", nil, dangling, 0},
		"another network":                       {"stack.shop", nil, otherDriver, 1},
	} {
		if got := document.Tasks(brings(t, []string{c.only}, c.exclude, c.live).Hazards, document.TaskMissing); len(got) != c.missing {
			t.Errorf("%s: missing are %+v", name, got)
		}
	}
}
