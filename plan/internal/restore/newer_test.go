package restore_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// twoBackups is a swarm with a nightly backup of shop and blog, and a newer one of shop.
type twoBackups struct {
	night, hourly state.Backup
	parts         state.Parts // of the newer one
}

func newTwoBackups(st *state.State) *twoBackups {
	b := &twoBackups{night: plantest.WithFound(st, 5*time.Hour, "volume.shop m1", "volume.blog m1"), hourly: ofShop(plantest.WithFound(st, time.Hour, "volume.shop m1"), state.KindRegular)}
	b.night.Data[0].Application, b.night.Data[1].Application, b.hourly.Data[0].Application = "shop", "blog", "shop"
	b.night.Opening = &state.Opening{Store: &state.Store{Applications: []state.Application{{Name: "blog"}, {Name: "shop_web", Stack: "shop"}}}}
	web := plantest.HeldObject("service", "v1", "shop_web", "image=shop:1", "mode=replicated")
	b.parts = state.Parts{Repository: "local", Backup: b.hourly.ID, Held: []state.Spec{web}, Live: []state.Spec{web}}
	return b
}

// deploy gives shop a new image, a secret and a second service.
func (b *twoBackups) deploy() {
	web := plantest.HeldObject("service", "v1", "shop_web", "image=shop:2", "mode=replicated")
	web.Needs = []string{"secret.shop_key"}
	b.parts.Held = []state.Spec{plantest.HeldObject("secret", "s1", "shop_key"), web, plantest.HeldObject("service", "v2", "shop_mail", "mode=replicated")}
}

// origins lists the sources and objects of a plan, each with its backup.
func (b *twoBackups) origins(p *document.Plan) string {
	var list []string
	for _, s := range p.Steps {
		switch {
		case s.RestoresSource():
			list = append(list, s.DataRestore.Name+" "+s.DataRestore.Backup)
		case s.BringsObjects():
			list = append(list, s.Objects.Objects[0].Name+" "+s.Objects.Backup)
		case s.Adapt != nil && len(s.Adapt.Stopped) > 0:
			list = append(list, "stop "+s.Adapt.Stopped[0])
		}
	}
	return strings.NewReplacer(b.night.ID, "night", b.hourly.ID, "hourly").Replace(strings.Join(list, ", "))
}

func TestARecoveryTakesEachApplicationFromItsNewestGoodBackup(t *testing.T) {
	const mixed, nightly = "blog night, shop hourly", "shop night, blog night"
	for name, c := range map[string]struct {
		restore, want, passedOver string
		edit                      func(*twoBackups)
	}{
		"hourly":         {want: mixed},
		"quick":          {want: mixed, edit: func(b *twoBackups) { b.hourly.Kind = state.KindQuick }},
		"latest":         {restore: "latest", want: mixed},
		"a later time":   {restore: "30m", want: mixed},
		"a time between": {restore: "2h", want: nightly, passedOver: "volume.shop comes from the older backup"},
		"by its ID":      {restore: plantest.HeldData(5 * time.Hour).ID, want: nightly, passedOver: "volume.shop comes from the older backup"},
		"no room":        {want: mixed, edit: func(b *twoBackups) { b.hourly.Data[0].Bytes = 1 << 50 }},
		"undo":           {want: nightly, edit: func(b *twoBackups) { b.hourly.Pinned = &state.Pin{Undoes: "x"} }},
		"incomplete":     {want: nightly, passedOver: "no good copy of volume.shop", edit: func(b *twoBackups) { b.hourly.Data[0].Missing = true }},
		"damaged":        {want: nightly, passedOver: "can't be opened", edit: func(b *twoBackups) { b.parts.Problem = &state.Problem{Text: "damaged"} }},
		"unverified":     {want: nightly, passedOver: "never verified", edit: func(b *twoBackups) { b.hourly.Verified = "" }},
		"suspect":        {want: nightly, passedOver: "suspect: it has shrunk", edit: func(b *twoBackups) { b.hourly.Suspect = []string{"it has shrunk"} }},
		"shared": {want: mixed, edit: func(b *twoBackups) {
			b.hourly.Data[0].Application, b.hourly.Data[0].OtherApplications = "blog", []string{"shop"}
		}},
		"rolled back without data": {want: "shop_web hourly, blog night", edit: func(b *twoBackups) {
			b.hourly.Kind, b.hourly.Data, b.night.Data = state.KindQuick, nil, b.night.Data[1:]
			b.parts.Held = []state.Spec{plantest.HeldObject("service", "v1", "shop_web", "image=shop:0", "mode=replicated")}
		}},
		"deployed": {want: "shop_key hourly, shop_web hourly, " + mixed + ", shop_mail hourly", edit: (*twoBackups).deploy},
		"removed":  {want: "stop shop_web, " + mixed, edit: func(b *twoBackups) { b.parts.Held = nil }},
		"another mode": {want: nightly, passedOver: "mode of a service", edit: func(b *twoBackups) {
			b.parts.Held = []state.Spec{plantest.HeldObject("service", "v3", "shop_web", "image=shop:1", "mode=global")}
		}},
	} {
		cfg, st := plantest.EmptyManagers()
		b := newTwoBackups(st)
		if c.edit != nil {
			c.edit(b)
		}
		plantest.Keep(st, b.hourly, b.night)
		st.Parts = []state.Parts{b.parts}
		p := plantest.Restoring(t, cfg, st, c.restore, "")
		isNamed := plantest.Warns(p, diag.NewerBackupUsed, "shop comes from backup "+b.hourly.ID) == (c.want != nightly)
		isExplained := plantest.Warns(p, diag.OlderHoldsData, c.passedOver) == (c.passedOver != "")
		if have := b.origins(p); have != c.want || !isNamed || !isExplained {
			t.Errorf("%s: have %s, want %s\n%s", name, have, c.want, plantest.InLines(p))
		}
	}
}

func TestAnInterruptedRecoveryKeepsItsChoiceOfBackups(t *testing.T) {
	for want, isNewer := range map[string]bool{"shop night": false, "shop_key hourly, shop_web hourly, shop hourly, shop_mail hourly": true} {
		var b *twoBackups
		in := plantest.Given(t, plantest.Holding("newer", "", "applications {}\n", func(st *state.State) {
			b = newTwoBackups(st)
			b.deploy()
			plantest.Keep(st, b.hourly, b.night)
			r := state.RestoreRecord{ID: plantest.EpochA, Backup: b.night.ID, Repository: "local", Sources: []string{"volume.shop"}, NewerSpecs: isNewer}
			if isNewer {
				r.Newer = map[string]string{"shop": b.hourly.ID}
			}
			st.Swarm.Restores, st.Parts = []state.RestoreRecord{r}, []state.Parts{b.parts}
		}))
		p, err := plan.Build(in)
		if err != nil {
			t.Fatal(err)
		}
		if have := b.origins(p); have != want {
			t.Errorf("have %s, want %s\n%s", have, want, plantest.InLines(p))
		}
	}
}

func TestARecoveryFailsForANewVolumeThatWasNotRead(t *testing.T) {
	cfg, st := plantest.EmptyManagers()
	b := newTwoBackups(st)
	unread := b.hourly.Data[0]
	unread.Name, unread.Missing, unread.Object = "added", true, ""
	b.hourly.Data, st.Parts = append(b.hourly.Data, unread), []state.Parts{b.parts}
	plantest.Keep(st, b.hourly, b.night)
	p := plantest.Restoring(t, cfg, st, "", "")
	if !plantest.Warns(p, diag.DataNotHeld, "volume.added is not restored: it could not be read when backup "+b.hourly.ID) {
		t.Error(plantest.AllWords(p))
	}
}

func TestAContinuedRecoveryStopsNoServiceThatWasDeployedSince(t *testing.T) {
	var b *twoBackups
	p, err := plan.Build(plantest.Given(t, plantest.Holding("newer", "", "applications {}\n", func(st *state.State) {
		b = newTwoBackups(st)
		plantest.Keep(st, b.hourly, b.night)
		st.Parts, st.Swarm.Applications = []state.Parts{b.parts}, []state.Application{{Name: "shop_added", Stack: "shop"}}
		st.Swarm.Restores = []state.RestoreRecord{{ID: plantest.EpochA, Backup: b.night.ID, Repository: "local", Sources: []string{"volume.blog"},
			Newer: map[string]string{"shop": b.hourly.ID}, NewerSpecs: true}}
		st.Host("m1").DataRestores = []state.HostRestore{{ID: plantest.EpochA + "." + state.SourceKeyOnHost("volume.shop"), Phase: state.RestoreDone}}
	})))
	if err != nil {
		t.Fatal(err)
	}
	if have := b.origins(p); have != "blog night" {
		t.Errorf("have %s\n%s", have, plantest.InLines(p))
	}
}

func TestARecoveryWarnsOfABackupFromBeforeARollback(t *testing.T) {
	for age, want := range map[time.Duration]bool{time.Minute: true, 2 * time.Hour: false} {
		cfg, st := plantest.EmptyManagers()
		b, undo := newTwoBackups(st), ofShop(plantest.WithFound(st, age, "volume.shop m1"), state.KindQuick)
		undo.Pinned, st.Parts = &state.Pin{Undoes: "x"}, []state.Parts{b.parts}
		plantest.Keep(st, undo, b.hourly, b.night)
		if p := plantest.Restoring(t, cfg, st, "", ""); plantest.Warns(p, diag.OlderHoldsData, "A rollback of shop") != want {
			t.Errorf("a rollback %s ago:\n%s", age, plantest.AllWords(p))
		}
	}
}

func TestARecoveryKeepsAContainerThatTheNewerBlockExcludes(t *testing.T) {
	for excluded, want := range map[string]bool{"container.shop": true, "container.other": false} {
		cfg, st := plantest.EmptyManagers()
		b := newTwoBackups(st)
		block := plantest.Given(t, plantest.Holding("newer", "", `applications { exclude = ["`+excluded+`"] }`+"\n", func(*state.State) {})).Config.Backups[0]
		cfg.Backups, b.hourly.Backup = []schema.Backup{block}, block.Name
		b.night.Containers, st.Parts = []state.BackupContainer{plantest.HeldContainer("shop", "m1", nil)}, []state.Parts{b.parts}
		plantest.Keep(st, b.hourly, b.night)
		p := plantest.Restoring(t, cfg, st, "", "")
		if strings.Contains(containerSteps(p), "restore-containers[shop]") != want || plantest.Warns(p, diag.OlderHoldsData, "container.shop@m1") != want {
			t.Errorf("without %s:\n%s", excluded, plantest.AllWords(p))
		}
	}
}
