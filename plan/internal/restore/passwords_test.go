package restore_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

func TestARestoredDatabaseNamesItsChangedPasswords(t *testing.T) {
	const digest, volume = "5e884898da", "volume.shop_files"
	variable := func(name string) func(*state.Parts) {
		return func(p *state.Parts) { p.Live[1].Fields["env."+name] = state.SpecField{SHA256: digest} }
	}
	secret := func(was, is, data string) func(*state.Parts) {
		return func(p *state.Parts) {
			p.Held[1].Needs, p.Live[1].Needs = []string{"secret." + was}, []string{"secret." + is}
			p.Held = append(p.Held, state.Spec{Kind: "secret", Name: was})
			p.Live = append(p.Live, state.Spec{Kind: "secret", Name: is, Fields: map[string]state.SpecField{"data": {SHA256: data}}})
		}
	}
	for name, c := range map[string]struct {
		only   string
		change func(*state.Parts)
		says   string
	}{
		"a password variable": {volume, variable("POSTGRES_PASSWORD"), "variable POSTGRES_PASSWORD"},
		"another variable":    {volume, variable("BYPASS_CACHE"), ""},
		"a rotated secret":    {volume, secret("pw_v1", "pw_v2", ""), "secret pw_v1 and secret pw_v2"},
		"a recreated secret":  {volume, secret("pw", "pw", digest), "secret pw."},
		"the same secret":     {volume, secret("pw", "pw", ""), ""},
		"a new certificate":   {volume, secret("tls_1", "tls_2", ""), ""},
		"a rollback":          {"application.shop", variable("POSTGRES_PASSWORD"), ""},
		"no database":         {"volume.blog", variable("POSTGRES_PASSWORD"), ""},
		"no unlock key":       {volume, func(p *state.Parts) { p.Problem = &state.Problem{Text: "no key"} }, "not known"},
	} {
		p := plantest.BadRelease(t, c.only, "", func(in *plan.Input) {
			in.State.Repositories[0].Backups[0].Data[0].Databases = []state.Database{
				{Kind: state.PostgreSQL, Name: "shop_web", Method: state.ByBaseBackup}}
			c.change(&in.State.Parts[0])
		})
		text := lists.Find(p.Hazards, func(h document.Hazard) bool { return h.Code == diag.DatabaseLacks }).Text
		if (text == "") != (c.says == "") || !strings.Contains(text, c.says) || strings.Contains(fmt.Sprint(p.Hazards), digest) {
			t.Errorf("%s: the plan says %q", name, text)
		}
		if !slices.Contains(plantest.KindsOf(p), document.RestoreVolume) {
			t.Errorf("%s: nothing is restored: %+v", name, p.Unmet)
		}
	}
}
