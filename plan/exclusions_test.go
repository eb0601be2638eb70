package plan_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
)

func TestANameThatMatchesNothingIsRefused(t *testing.T) {
	ordinary := func(in *plan.Input) { in.Restore, in.Only, in.State.Parts = "", nil, nil }
	hostIsAway := func(in *plan.Input) { plantest.Lose(in.State, "m3") }
	repositoryIsAway := func(in *plan.Input) {
		ordinary(in)
		in.State.Repositories[0].Looked, in.State.Repositories[0].Backups = state.Absent, nil
	}
	mounts := func(source string) func(*plan.Input) {
		return func(in *plan.Input) { ordinary(in); in.State.Swarm.Application("blog").Mounts[0].Source = source }
	}
	interrupted := func(in *plan.Input) {
		ordinary(in)
		hostIsAway(in)
		in.State.Swarm.Restores = []state.RestoreRecord{{ID: "r1", Backup: in.State.Repositories[0].Backups[0].ID, Sources: []string{"volume.shop_files"}}}
	}
	for name, c := range map[string]struct {
		only, exclude string
		edit          func(*plan.Input)
		says          string // "" where all names are accepted
	}{
		"a volume without its stack":    {exclude: "volume.files", says: "Did you mean volume.shop_files?"},
		"beside a right name":           {exclude: "image.shop:1 volume.files", says: "Did you mean volume.shop_files?"},
		"a service without its stack":   {exclude: "service.worker", says: "Did you mean service.shop_worker?"},
		"an image without its tag":      {exclude: "image.shop", says: "Did you mean image.shop:1?"},
		"a node that its name lacks":    {exclude: "volume.shop_files@w1", says: "Did you mean volume.shop_files?"},
		"a service that is no database": {exclude: "database.shop_web", says: "-exclude=database.shop_web matches nothing"},
		"a pattern":                     {exclude: "volume.upload*", says: "matches nothing"},
		"a secret":                      {only: "stack.shop", exclude: "secret.token", says: "matches nothing"},
		"in a restore of data":          {only: "volume.*", exclude: "volume.blgo", says: "Did you mean volume.blog?"},
		"in a restore of the swarm":     {exclude: "volume.files", edit: func(in *plan.Input) { in.Only = nil }, says: "Did you mean volume.shop_files?"},
		"in an ordinary plan":           {exclude: "volume.files", edit: ordinary, says: "Did you mean volume.shop_files?"},
		"while a host is away":          {exclude: "volume.files", edit: hostIsAway, says: "Did you mean volume.shop_files?"},
		"in a continued restore":        {exclude: "volume.files", edit: interrupted, says: "Did you mean volume.shop_files?"},

		"-only, a volume":              {only: "volume.files", says: "Did you mean volume.shop_files?"},
		"-only, beside an application": {only: "application.shop volume.blgo", says: "Did you mean volume.blog?"},
		"-only, beside a stack":        {only: "stack.shop image.shop", says: "Did you mean image.shop:1?"},
		"-only, beside the swarm":      {only: "swarm volume.files", says: "Did you mean volume.shop_files?"},
		"-only, a service":             {only: "application.shop service.web", says: "Did you mean service.shop_web?"},
		"-only, into another place":    {only: "volume.files=copy", says: "Did you mean volume.shop_files?"},
		"-only, for single files":      {only: "volume.files", edit: func(in *plan.Input) { in.Files = []string{"a"} }, says: "Did you mean volume.shop_files?"},

		"whole kinds":                   {exclude: "volume.* directory.* database.* secret.*"},
		"a part of another application": {exclude: "volume.blog service.blog application.blog"},
		"what is back already":          {exclude: "volume.shop_files volume.blog=copy image.shop:1 service.shop_worker", edit: ordinary},
		"a volume in no backup":         {exclude: "volume.cache volume.cache@w1", edit: mounts("cache")},
		"a volume of one task":          {exclude: "volume.part-2", edit: mounts("part-{{.Task.Slot}}")},
		"what a missing host may have":  {exclude: "container.agent volume.logs", edit: hostIsAway},
		"what a repository may have":    {exclude: "volume.shop_file", edit: repositoryIsAway},
		"before the backup is opened":   {exclude: "secret.token", edit: func(in *plan.Input) { in.State.Parts = nil }},
	} {
		t.Run(name, func(t *testing.T) {
			if c.only == "" {
				c.only = "application.shop"
			}
			p := plantest.BadRelease(t, c.only, c.exclude, c.edit)
			isRefused := slices.ContainsFunc(p.Unmet, func(u cluster.Unmet) bool { return u.Code == diag.NameUnmatched })
			switch text := plantest.InLines(p); {
			case c.says == "" && isRefused:
				t.Errorf("it is refused:\n%s", text)
			case c.says != "" && (len(p.Steps) > 0 || !strings.Contains(text, c.says)):
				t.Errorf("want no steps and %q:\n%s", c.says, text)
			case isRefused && len(p.Unprotected) > 0:
				t.Errorf("the refusal calls data unprotected: %v", p.Unprotected)
			}
		})
	}
}

func TestTheUndoOfARollbackExcludesOnlyWhatItsBackupHolds(t *testing.T) {
	p := plantest.BadRelease(t, "application.shop", "secret.shop_key service.shop_worker volume.shop_files", func(in *plan.Input) {
		in.State.Parts[0].Held = append(in.State.Parts[0].Held, plantest.HeldObject("secret", "s1", "shop_key"))
	})
	want := []string{"-only=application.shop", "-exclude=service.shop_worker", "-exclude=volume.shop_files"}
	if p.Rollback == nil || !slices.Equal(p.Rollback.UndoParts, want) {
		t.Errorf("got %+v, want %v:\n%s", p.Rollback, want, plantest.InLines(p))
	}
}
