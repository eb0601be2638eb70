package others

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

func TestARecoveryNamesAllLacksAtOnce(t *testing.T) {
	imageFor := func(platform string) func(*state.State) {
		return func(st *state.State) {
			st.Repository("offsite").Backups[0].Source("image.db:1").Image.Platform = platform
		}
	}
	login := []plan.LoginLack{{Backup: "state", Repository: "offsite", Node: "m1", Reason: "no route to host", Remedy: "Open the port."}}
	readOnly := map[string]string{"offsite": "nothing can be stored there"}
	for name, c := range map[string]struct {
		in       plan.Input
		platform string
		lacks    []string
		recovers bool
	}{
		"everything": {plan.Input{Here: plan.Here{CannotDecrypt: map[string]string{"offsite": "no such file"}, CannotStore: readOnly, LoginLacks: login}}, "linux/arm64",
			[]string{diag.BackupUnfit, diag.RepositoryUnusable, diag.OtherArchitecture, diag.ScheduleUnplaced}, false},
		"only the schedule's login": {plan.Input{Here: plan.Here{LoginLacks: login}}, "linux/amd64", []string{diag.ScheduleUnplaced}, true},
		"an excluded image":         {plan.Input{Exclude: []string{"image.db:1"}}, "linux/arm64", nil, true},
		"a 32-bit image":            {plan.Input{}, "linux/386", nil, true},
		"without the lock":          {plan.Input{NoLock: true, Here: plan.Here{CannotStore: readOnly}}, "linux/amd64", nil, true},
	} {
		p := planned(t, totalLoss.scene(t, journalRoot(t)), c.in, imageFor(c.platform))
		codes := lists.Map(p.Unmet, func(u cluster.Unmet) string { return u.Code })
		isUnnamed := func(code string) bool { return !slices.Contains(codes, code) }
		if slices.ContainsFunc(c.lacks, isUnnamed) || (p.Recovery != nil) != c.recovers {
			t.Errorf("%s: %s: %s", name, p.Summary, notReached(p))
		}
	}
}
