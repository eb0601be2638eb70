package backup_test

import (
	"fmt"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// TestServiceScaledUpWhileItIsRead: what was read then is no more said to be of one
// moment.
func TestServiceScaledUpWhileItIsRead(t *testing.T) {
	for service, want := range map[string]string{"": state.DataQuiesced, "db": state.DataLive} {
		w, p := runtest.WithData(nil)
		w.ScaledUp = service
		res, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir()))
		if err != nil {
			t.Fatal(err)
		}
		if d := res.Backups[0].Data[0]; d.Consistency != want || d.Missing {
			t.Errorf("scaled up %q: the manifest tells %+v", service, d)
		}
	}
}

// TestCommandInAServiceThatACutLeftAtRest: what is to run in a container of a service
// before it is brought to rest runs there also after a cut that left it so.
func TestCommandInAServiceThatACutLeftAtRest(t *testing.T) {
	for at := 1; ; at++ {
		w, p := runtest.WithData(nil)
		for i := range 3 {
			for k := range p.Steps[i].Data.Commands {
				p.Steps[i].Data.Commands[k].Service = "db"
			}
		}
		cut := &runtest.Points{At: at, Do: func() error { panic(runtest.Kill{}) }}
		q := cut.Attach(w, runtest.Request(p, t.TempDir()))
		_, err, killed := runtest.Start(w.Process(), q)
		where := fmt.Sprintf("cut %d (%s)", at, cut.Where)
		if !killed {
			if err != nil || at < 60 {
				t.Errorf("%s: %v", where, err)
			}
			break
		}
		if _, found, _ := apply.Resume(q.JournalRoot, p.Cluster); !found && len(w.End(1)) == 0 {
			continue
		}
		if again, _, err := runtest.Resume(t, w, q); err != nil {
			t.Errorf("%s: %v\n%s", where, err, runtest.Texts(again, ports.Note))
			continue
		}
		runtest.TheBackup(t, w, where)
	}
}
