package shape_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
)

// The service has left its data on w1 and runs on w2, so the backup has recognised a database only in w2's copy.
func TestOnlyItsFullNameRestoresACopyAwayFromHome(t *testing.T) {
	for name, c := range map[string]struct{ only, exclude, files, want string }{
		"database":                    {only: "database.redis", want: "keys"},
		"all databases":               {only: "database.*", want: "keys"},
		"volume":                      {only: "volume.keys", want: "keys"},
		"all volumes":                 {only: "volume.*", want: "keys"},
		"files of a wildcard":         {only: "volume.k*", files: "notes", want: "keys"},
		"full name":                   {only: "volume.keys@w2", want: "keys@w2"},
		"wildcard for the other copy": {only: "volume.*@w2"},
		"files of the other copy":     {only: "volume.*@w2", files: "notes"},
		"excluded database":           {only: "volume.*", exclude: "database.redis"},
	} {
		t.Run(name, func(t *testing.T) {
			w := recordedOnW1(t)
			w.redeploy("keys", "w2")
			b := plantest.WithFound(w.st, time.Minute, "volume.keys w1", "volume.keys@w2 w2")
			b.Data[0].AwayOn, b.Data[1].IsLeftBehind = "w2", true
			b.Data[1].Databases = []state.Database{{Kind: state.PostgreSQL, Name: "redis", Method: state.ByBaseBackup}}
			plantest.Keep(w.st, b)
			for _, backup := range []string{"latest", b.ID} {
				in := w.input()
				in.Restore, in.Only, in.Exclude, in.Files = backup, []string{c.only}, strings.Fields(c.exclude), strings.Fields(c.files)
				p := w.build(in)
				var restored []string
				for _, s := range p.Steps {
					if s.Kind == document.RestoreVolume || s.Kind == document.RestoreFiles {
						restored = append(restored, s.DataRestore.Name)
					}
				}
				if isRefused := len(p.Unmet) > 0; strings.Join(restored, ",") != c.want || isRefused != (c.want == "") {
					t.Errorf("%s restores %q, want %q; refusals: %+v", backup, restored, c.want, p.Unmet)
				}
			}
		})
	}
}

func TestLatestMeansTheLastDumpFromTheHome(t *testing.T) {
	w := recordedOnW1(t)
	const block = "  database \"orders\" {\n    service = \"redis\"\n    kind = \"postgresql\"\n  }\n"
	w.config = strings.Replace(w.config, "  swarm {", block+"  swarm {", 1)
	dump := func(node string, age time.Duration) (id string) {
		in := w.input()
		in.Backup = true
		b := plantest.WithFound(w.st, age, "database.orders "+node)
		for _, s := range w.build(in).Steps {
			if s.Data == nil {
				continue
			}
			for _, source := range s.Data.Sources {
				if source.Dump != nil {
					b.Data[0].Dump, b.Data[0].AwayOn, b.Data[0].Found = source.Dump, source.AwayOn, false
				}
			}
		}
		b.Data = verdict.MarkSuspectCopies(b.Data, b.Backup, nil, func(string) bool { return false })
		plantest.Keep(w.st, append(w.st.Repositories[0].Backups, b)...)
		return b.ID
	}
	atHome := dump("w1", 10*time.Minute)
	w.redeploy("keys", "w2")
	away := dump("w2", time.Minute)
	w.redeploy("keys", "w1")
	for asked, want := range map[string]string{"latest": atHome, away: away} {
		in := w.input()
		in.Restore, in.Only = asked, []string{"database.orders"}
		p, restored := w.build(in), ""
		for _, s := range p.Steps {
			if s.Kind == document.RestoreVolume {
				restored = s.DataRestore.Backup
			}
		}
		if restored != want {
			t.Errorf("%s restores %q, want %s; refusals: %+v", asked, restored, want, p.Unmet)
		}
	}
}
