package restore_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

func TestRollback(t *testing.T) {
	const (
		volume = "volume.shop_files on w1 replacing, "
		image  = "image replacing, "
		specs  = "adapt, update-service, "
		end    = "resume, await-services"
		whole  = "quiesce, " + image + volume + specs + end
	)
	blog := func(in *plan.Input) *state.Application { return in.State.Swarm.Application("blog") }
	sharesTag := func(in *plan.Input) { blog(in).Image = "docker.io/library/shop:1" }
	withDump := func(method string) func(*plan.Input) {
		return func(in *plan.Input) {
			b := &in.State.Repositories[0].Backups[0]
			holdOrders(in.State, b)
			b.Source("database.orders").Dump.Service = "shop_web"
			b.Data[0].Databases = []state.Database{{Kind: state.PostgreSQL, Name: "shop_web", Method: method}}
			in.Config = plantest.LoadText(t, strings.Replace(plantest.HeldConfig(plantest.AllRungs), "  swarm {", strings.Replace(ordersBlock, "shop_db", "shop_web", 1)+"  applications {}\n  swarm {", 1))
		}
	}
	interrupted := func(in *plan.Input) {
		in.State.Swarm.Restores = []state.RestoreRecord{{ID: "r1", Backup: in.State.Parts[0].Backup, Sources: []string{"image.shop:1"}, Services: map[string]string{"shop_web": "2"},
			Rollback: &state.RollbackRecord{ID: "r1", Parts: []string{"-only=application.shop"}}}}
		in.State.Swarm.Services = []state.ServiceScale{{Name: "shop_web", Mode: state.ModeReplicated}}
	}
	specsInterrupted := func(in *plan.Input) {
		interrupted(in)
		in.State.Swarm.Restores[0].Sources = []string{"service.shop_web"}
	}
	backup := func(in *plan.Input) *state.Backup { return &in.State.Repositories[0].Backups[0] }
	fromRegistry := func(in *plan.Input) { backup(in).Data = backup(in).Data[:2] }
	sameSpecs := func(in *plan.Input) { fromRegistry(in); in.State.Parts[0].Held = in.State.Parts[0].Live }
	binds := func(path string) state.DataMount { return state.DataMount{Type: state.MountBind, Source: path} }
	// inPanel has shop_web mount a path of /etc/panel, and blog another path.
	inPanel := func(own, blogs string) func(*plan.Input) {
		return func(in *plan.Input) {
			b, web := backup(in), in.State.Swarm.Application("shop_web")
			d := state.BackupData{Kind: "directory", Name: "/etc/panel", Node: "w1", Found: true, Files: 5, Application: "shop", Object: "panel.tar"}
			b.Data, b.Stored = append(b.Data, d), append(b.Stored, state.StoredObject{Name: d.Object})
			in.State.Host("w1").Storage.Paths = []state.LocalPath{{Path: "/etc/panel", Kind: state.PathDirectory}}
			in.State.Parts[0].Held[1].Binds, web.Mounts = []state.DataMount{binds(own)}, append(web.Mounts, binds(own))
			blog(in).Mounts = append(blog(in).Mounts, binds(blogs))
		}
	}
	// withNewer adds a backup of an hour later.
	withNewer := func(edit func(newer *state.Backup)) func(*plan.Input) {
		return func(in *plan.Input) {
			r, newer, parts := &in.State.Repositories[0], *backup(in), in.State.Parts[0]
			newer.ID, newer.TakenAt, newer.Data = "newer", newer.TakenAt.Add(time.Hour), slices.Clone(newer.Data)
			edit(&newer)
			parts.Backup = newer.ID
			r.Backups, in.State.Parts, in.Restore = append(r.Backups, newer), append(in.State.Parts, parts), "latest"
		}
	}
	undo := withNewer(func(b *state.Backup) { b.Pinned = &state.Pin{Undoes: "r1"} })
	for name, c := range map[string]struct {
		only, exclude string
		edit          func(*plan.Input)
		steps, says   string
	}{
		"all of it":        {steps: whole, says: "Scales the applications' services to 0 (shop_web and shop_worker)"},
		"a pattern":        {only: "application.*", exclude: "application.blog", steps: whole, says: "back up shop, then roll it back"},
		"the data stay":    {exclude: "volume.*", steps: "quiesce, " + image + specs + end, says: "not in the backup): volume.shop_files."},
		"the image stays":  {exclude: "image.*", steps: "quiesce, " + volume + specs + end, says: "not in the backup): the image shop:1."},
		"specs alone":      {exclude: "image.* volume.*", steps: "quiesce, " + specs + end, says: "services to 0 (shop_web)."},
		"an addition runs": {exclude: "service.shop_worker", steps: "quiesce, " + image + volume + "update-service, " + end},
		"part of a name":   {only: "application.ho", says: "Did you mean application.shop?"},
		"an unknown name":  {only: "application.shopp", says: "It has blog and shop."},
		"a pattern and a partial backup": {only: "application.*", steps: whole, says: "back up shop, then",
			edit: func(in *plan.Input) {
				b := &in.State.Repositories[0].Backups[0]
				b.Only, in.Restore = []string{"application.shop"}, b.ID
			}},
		"a dump":                         {edit: withDump(state.ByReading), steps: "quiesce, " + image + volume + "update-service, database.orders on w1 replacing, adapt, " + end},
		"a dump of files that come back": {edit: withDump(state.ByBaseBackup), steps: whole},
		"without a backup":               {edit: func(in *plan.Input) { in.SkipBackup = true }, steps: whole, says: "no command undoes this rollback"},
		"only the tasks have another image": {exclude: "volume.*", edit: func(in *plan.Input) { in.State.Host("w1").Storage.Images[0].ID = "sha256:old" },
			steps: "quiesce, " + image + specs + end},
		"a shared tag":          {edit: sharesTag, says: "RQ281 blog also uses image.shop:1"},
		"a shared tag is named": {only: "application.shop image.shop:1", edit: sharesTag, steps: whole},
		"a shared volume":       {edit: func(in *plan.Input) { blog(in).Mounts[0].Source = "shop_files" }, says: "RQ281 blog also uses volume.shop_files"},
		"the backup lacks the data": {edit: func(in *plan.Input) { b := &in.State.Repositories[0].Backups[0]; b.Data = b.Data[1:] },
			says: "does not hold volume.shop_files, so the old release would run on the current data"},
		"a stack says what stays": {only: "stack.shop", steps: "update-service, await-services",
			says: "the image shop:1, which is not the one in the backup; the data in volume.shop_files; shop_worker, added since the backup. To roll back the whole application: requeen apply -restore="},
		"a stack with nothing to do": {only: "stack.shop", exclude: "service.shop_web", edit: func(in *plan.Input) {
			parts := &in.State.Parts[0]
			parts.Held, parts.Live = append(parts.Held, plantest.Shop()[0]), append(parts.Live, plantest.Shop()[0])
		}, says: "-only=application.shop"},
		"an unknown image":                        {edit: fromRegistry, steps: "quiesce, " + volume + specs + end, says: "does not record which image shop:1 pointed to"},
		"only an unknown image":                   {exclude: "volume.*", edit: sameSpecs, says: "To keep the current image, add -exclude=image.shop:1"},
		"an unknown image is excluded":            {exclude: "volume.* image.shop:1", edit: sameSpecs, says: "everything that you asked for already matches backup"},
		"a panel's directory that was not opened": {edit: inPanel("/etc/panel/shop/files", "/etc/panel"), says: "RQ281 blog also uses directory./etc/panel"},
		"a directory of an application that is down": {says: "RQ281 wiki also uses directory./etc/panel", edit: func(in *plan.Input) {
			inPanel("/etc/panel", "/srv/blog")(in)
			backup(in).Source("directory./etc/panel").OtherApplications = []string{"wiki"}
		}},
		"a shared directory": {edit: inPanel("/etc/panel", "/etc/panel"), says: "RQ281 blog also uses directory./etc/panel"},
		"an agent":           {edit: inPanel("/etc/panel", "/"), steps: "quiesce, " + image + volume + "directory./etc/panel on w1 replacing, " + specs + end},
		"latest names no application": {steps: whole, says: "back to backup newer", edit: withNewer(func(b *state.Backup) {
			b.Data[0].Application, b.Data[0].OtherApplications, b.Data[2].Application = "a", []string{"shop"}, "a"
		})},
		"latest is disturbed":                  {edit: withNewer(func(b *state.Backup) { b.Data[0].Disturbed = true }), steps: whole, says: "requeen apply -restore=newer -only=volume.shop_files"},
		"latest is no undo":                    {edit: undo, steps: whole, says: "back to backup 2"},
		"nor for one volume":                   {only: "volume.shop_files", edit: undo, steps: "quiesce, " + volume + "resume, await-services", says: "from backup 2"},
		"one of specs is taken over":           {exclude: "image.* volume.*", edit: specsInterrupted, steps: "quiesce, " + specs + end},
		"one of specs is taken over with data": {edit: specsInterrupted, steps: whole},
		"an interrupted one is taken over":     {edit: interrupted, steps: whole, says: "back up shop, then roll it back"},
		"no restore of data releases it":       {only: "volume.shop_files", edit: interrupted, says: "RQ282 A rollback to backup"},
		"no plain plan releases it": {edit: func(in *plan.Input) { interrupted(in); in.Restore, in.Only = "", nil },
			steps: "any", says: "RQ282 A rollback to backup"},
	} {
		t.Run(name, func(t *testing.T) {
			if c.only == "" {
				c.only = "application.shop"
			}
			p := plantest.BadRelease(t, c.only, c.exclude, c.edit)
			isRight := plantest.Brought(p) == c.steps || c.steps == "any" && !slices.ContainsFunc(p.Steps, document.Step.RestoresData)
			if !isRight || !strings.Contains(plantest.AllWords(p), c.says) {
				t.Errorf("have %s\nwant %s\nand %q in:\n%s", plantest.Brought(p), c.steps, c.says, plantest.AllWords(p))
			}
		})
	}
}
