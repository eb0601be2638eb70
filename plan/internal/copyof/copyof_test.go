package copyof_test

import (
	"reflect"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

func copyOfShop() *schema.CopyOf {
	return &schema.CopyOf{Cluster: "original", Applications: []string{"shop"},
		SQL: map[string]string{"shop_web": "update customers set email = 'nobody@example.com';"}}
}

func filesOfShop(in *plan.Input) *state.BackupData {
	return &in.State.Repositories[0].Backups[0].Data[0]
}

// makeCopy turns the input of a rollback into that of a refresh, in which shop_web is a PostgreSQL with a secret.
func makeCopy(in *plan.Input) {
	in.Config.Cluster.CopyOf, in.Config.Backups = copyOfShop(), nil
	in.Config.Cluster.CopyOf.Repository = in.Config.Repositories[0].Name
	in.State.Swarm.CreatedAs = in.Config.Cluster.Name
	filesOfShop(in).Databases = []state.Database{
		{Kind: state.PostgreSQL, Name: "shop_web", Method: state.ByBaseBackup, Directory: "."}}
	parts := &in.State.Parts[0]
	parts.Held[1].Needs = []string{"secret.shop_key"}
	parts.Held = append(parts.Held, external("s1", "shop_key"), external("s2", "blog_key"))
}

// external returns a secret that belongs to no stack.
func external(id, name string) state.Spec {
	secret := plantest.HeldObject("secret", id, name)
	delete(secret.Fields, "labels."+state.StackLabel)
	return secret
}

func TestRefresh(t *testing.T) {
	settings := func(in *plan.Input) *schema.CopyOf { return in.Config.Cluster.CopyOf }
	replaces := func(name string, value schema.Secret) func(*plan.Input) {
		return func(in *plan.Input) { settings(in).Secrets = map[string]schema.Secret{name: value} }
	}
	known := schema.NewSecret("for staging")
	for name, c := range map[string]struct {
		edit    func(*plan.Input)
		scripts string
		refuses bool
		says    string
	}{
		"masked":     {scripts: "shop_web", says: "and its secret shop_key."},
		"unmasked":   {edit: func(in *plan.Input) { settings(in).SQL = nil }, says: "No script runs in PostgreSQL of shop_web."},
		"new secret": {edit: replaces("shop_key", known), scripts: "shop_web", says: "configs of original. Its containers may connect to each other, and nothing else. Replaced: shop_key."},
		"an unused secret of the stack": {scripts: "shop_web", says: "secrets shop_key and shop_old.", edit: func(in *plan.Input) {
			in.State.Parts[0].Held = append(in.State.Parts[0].Held, plantest.HeldObject("secret", "s4", "shop_old"))
		}},
		"stored WAL is not replayed": {scripts: "shop_web", edit: func(in *plan.Input) {
			in.Restore, in.State.Repositories[0].WALProblem = "latest", &state.Problem{Text: "unlisted"}
		}},

		"a misspelt secret": {edit: replaces("shop_ky", known), refuses: true, says: "Did you mean shop_key?"},
		"an unset secret":   {edit: replaces("shop_key", schema.UnknownSecret()), refuses: true, says: "secret shop_key is not set"},
		"the original's secret is in use": {refuses: true, says: "docker secret rm shop_key", edit: func(in *plan.Input) {
			replaces("shop_key", known)(in)
			live := plantest.HeldObject("secret", "s3", "shop_key")
			live.Fields["data"] = state.SpecField{SHA256: "s3"}
			in.State.Parts[0].Live = append(in.State.Parts[0].Live, live)
		}},
		"a misspelt service": {refuses: true, says: "Did you mean shop_web?", edit: func(in *plan.Input) {
			settings(in).Environment = map[string]map[string]schema.Secret{"shop_wb": {"MODE": known}}
		}},
		"a misspelt database": {refuses: true, says: "Did you mean shop_web?", edit: func(in *plan.Input) {
			settings(in).SQL = map[string]string{"shop_wb": "select 1"}
		}},
		"another kind": {refuses: true, says: "only PostgreSQL", edit: func(in *plan.Input) {
			filesOfShop(in).Databases[0].Kind = "redis"
		}},
		"a standby": {refuses: true, says: "would keep the unmasked rows", edit: func(in *plan.Input) {
			filesOfShop(in).Databases[0].Role = "secondary"
		}},
		"a stopped server": {refuses: true, says: "not known which script", edit: func(in *plan.Input) {
			filesOfShop(in).Databases, filesOfShop(in).Instances = nil, []state.Instance{{Kind: state.PostgreSQL, Directory: "."}}
		}},
		"a volume of two applications": {refuses: true, says: "Add blog to applications", edit: func(in *plan.Input) {
			filesOfShop(in).OtherApplications = []string{"blog"}
		}},
		"a volume of two selected applications": {scripts: "shop_web", edit: func(in *plan.Input) {
			filesOfShop(in).OtherApplications, settings(in).Applications = []string{"blog"}, []string{"blog", "shop"}
		}},
		"unmasked files are excluded": {refuses: true, says: "script of shop_web would not run", edit: func(in *plan.Input) {
			in.Exclude = []string{"volume.shop_files"}
		}},
		"masked files are excluded": {edit: func(in *plan.Input) {
			in.Exclude = []string{"volume.shop_files"}
			in.State.Swarm.Record.Applied.CopiedWith = map[string]string{"shop": settings(in).Digest()}
		}},
		"a bind mount on a share": {refuses: true, says: "/mnt/exports on w1 lies on the share", edit: func(in *plan.Input) {
			in.State.Parts[0].Held[1].Binds = []state.DataMount{{Type: state.MountBind, Source: "/mnt/exports"}}
			in.State.Host("w1").Storage.Paths = []state.LocalPath{
				{Path: "/mnt/exports", Kind: state.PathDirectory, Server: "nfs files:/exports /"}}
		}},
		"a volume alone": {refuses: true, says: "whole applications", edit: func(in *plan.Input) {
			in.Only = []string{"volume.shop_files"}
		}},
		"the whole swarm": {refuses: true, says: "whole applications", edit: func(in *plan.Input) { in.Only = nil }},
		"an application that is not selected": {refuses: true, says: "blog is not among", edit: func(in *plan.Input) {
			in.Only = []string{"application.blog"}
		}},
		"somebody else's swarm": {refuses: true, says: "did not create for this copy", edit: func(in *plan.Input) {
			in.State.Swarm.CreatedAs = ""
		}},
	} {
		t.Run(name, func(t *testing.T) {
			p := plantest.BadRelease(t, "application.shop", "", func(in *plan.Input) {
				if makeCopy(in); c.edit != nil {
					c.edit(in)
				}
			})
			var scripts []string
			for _, s := range p.Steps {
				if len(s.Replays()) > 0 || s.IsForUndo() {
					t.Errorf("step %d: %s", s.ID, s.Reason)
				}
				if s.DataRestore != nil {
					scripts = append(scripts, s.DataRestore.Scripts...)
				}
			}
			text := plantest.AllWords(p)
			isRefused := len(p.Steps) == 0 && strings.Contains(text, diag.CopyNotPlanned)
			if isRefused != c.refuses || strings.Join(scripts, " ") != c.scripts || !strings.Contains(text, c.says) {
				t.Errorf("refused: %v, scripts: %v; want %q in:\n%s", isRefused, scripts, c.says, text)
			}
			for _, hidden := range []string{"nobody@example.com", "for staging", "blog_key"} {
				if strings.Contains(text, hidden) {
					t.Errorf("the plan shows %q:\n%s", hidden, text)
				}
			}
		})
	}
}

func TestResolve(t *testing.T) {
	running := func(services ...state.Application) *state.State {
		return &state.State{Swarm: &state.Swarm{Applications: services}}
	}
	shop := func(label string) state.Application {
		return state.Application{Name: "shop_web", Stack: "shop", CopiedWith: label}
	}
	recorded := func(digest string, st *state.State) *state.State {
		st.Swarm.Record.Applied.CopiedWith = map[string]string{"shop": digest}
		return st
	}
	composed := func() *state.State {
		st := running()
		st.Hosts = []state.Host{{Storage: &state.Storage{Containers: []state.LocalContainer{{Name: "shop_web"}}}}}
		st.Repositories = []state.Repository{{Backups: []state.Backup{
			{Containers: []state.BackupContainer{{Name: "shop_web", Application: "shop"}}}}}}
		return st
	}
	const former = "000000-000000"
	current := copyOfShop().Digest()
	restoresShop := plan.CopyRequest{Restore: "latest", Only: []string{"application.shop"}}
	stopped := &state.State{Hosts: []state.Host{{Looked: state.Present, SwarmDir: state.SwarmDir{Presence: state.Present}}}}
	for name, c := range map[string]struct {
		observed    *state.State
		copiesAll   bool
		asked, want plan.CopyRequest
	}{
		"empty hosts":            {observed: &state.State{}, want: plan.CopyRequest{Create: true}},
		"empty hosts and a time": {observed: &state.State{}, asked: plan.CopyRequest{Restore: "2h"}, want: plan.CopyRequest{Create: true}},
		"Docker is stopped":      {observed: stopped},
		"an empty swarm":         {observed: running(), asked: plan.CopyRequest{Create: true}, want: restoresShop},
		"another service":        {observed: running(state.Application{Name: "mailpit"}), want: restoresShop},
		"a finished copy":        {observed: running(shop(current))},
		"a later deployment":     {observed: recorded(current, running(shop("")))},
		"deployed, other script": {observed: recorded(former, running(shop(""))), want: restoresShop},
		"deployed, no record":    {observed: running(shop("")), want: restoresShop},
		"a record that lags":     {observed: recorded(former, running(shop(current)))},
		"containers":             {observed: recorded(current, composed())},
		"containers, new script": {observed: recorded(former, composed()), want: restoresShop},
		"containers, no record":  {observed: composed(), want: restoresShop},
		"another script":         {observed: running(shop(former)), want: restoresShop},
		"a refresh":              {observed: running(shop(current)), asked: plan.CopyRequest{Restore: "latest"}, want: restoresShop},
		"all, finished":          {observed: running(shop(current)), copiesAll: true},
		"all, empty": {observed: running(), copiesAll: true,
			want: plan.CopyRequest{Restore: "latest", Only: []string{"application.*"}}},
	} {
		cfg := &schema.Config{Cluster: schema.Cluster{CopyOf: copyOfShop()}}
		if c.copiesAll {
			cfg.Cluster.CopyOf.Applications = nil
		}
		if got := plan.ResolveCopyRequest(cfg, c.observed, c.asked); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestARefreshShowsWhatItDeletes(t *testing.T) {
	earlier := state.SetAside{Path: "/srv/a.requeen-r1.a", DataOf: "/srv/a", Restore: "r1.a"}
	foreign := state.SetAside{Path: "/srv/b.requeen-r1.b", DataOf: "/srv/b", Restore: "r1.b", Cluster: "another"}
	p := plantest.BadRelease(t, "application.shop", "", func(in *plan.Input) {
		makeCopy(in)
		earlier.Cluster = in.Config.Cluster.Name
		in.State.Host("w1").SetAsides = []state.SetAside{earlier, foreign}
	})
	s := p.Steps[len(p.Steps)-1]
	if s.Risk != document.Deletes || !strings.Contains(s.Notice, earlier.Path) || !strings.Contains(s.Notice, "volume.shop_files") {
		t.Errorf("the step %s has the risk %s, and says %q", s.Kind, s.Risk, s.Notice)
	}
	own := state.SetAside{Restore: p.Rollback.ID + "." + state.SourceKeyOnHost("volume.shop_files")}
	later := state.SetAside{Path: "/srv/a.requeen-r9.a", Restore: "r9.a"}
	if f := s.Former; !f.Includes(earlier) || !f.Includes(own) || f.Includes(foreign) || f.Includes(later) {
		t.Errorf("the step deletes %+v", f)
	}
}

func TestOnlyAProofOfTheCurrentDataCountsAsMasked(t *testing.T) {
	cfg := &schema.Config{Cluster: schema.Cluster{CopyOf: &schema.CopyOf{SQL: map[string]string{"db": "select 1"}}}}
	for name, c := range map[string]struct {
		proof    string
		onHost   state.HostRestore
		isMasked bool
	}{
		"no proof":            {"", state.HostRestore{ID: "r1.db", Phase: state.RestoreDone}, false},
		"proven":              {"r1.db", state.HostRestore{ID: "r1.db", Phase: state.RestoreDone}, true},
		"replaced since":      {"r1.db", state.HostRestore{ID: "r2.db", Phase: state.RestoreDone}, false},
		"a refresh failed":    {"r1.db", state.HostRestore{ID: "r2.db", Phase: state.RestoreUnpacked}, true},
		"other data replaced": {"r1.db", state.HostRestore{ID: "r2.files", Phase: state.RestoreDone}, true},
	} {
		st := &state.State{
			Swarm: &state.Swarm{Applications: []state.Application{{Name: "db", CopiedWith: cfg.Cluster.CopyOf.Digest()}}},
			Hosts: []state.Host{{DataRestores: []state.HostRestore{c.onHost}, Storage: &state.Storage{
				Containers: []state.LocalContainer{{ID: "c1", Service: "db"}}, Databases: []state.LocalDatabase{{Container: "c1"}},
			}}},
		}
		st.Swarm.Record.Applied.MaskingProofs = map[string]string{"db": c.proof}
		got := plan.DescribeCopiedData(cfg, st)
		if (len(got.Masked) == 1) != c.isMasked || (len(got.Unproven) == 1) == c.isMasked {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
