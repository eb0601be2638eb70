package schedule

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/command/notify/notifytest"
	"github.com/requeen/requeen/schema"
)

func TestRunThatCannotLoadIsReported(t *testing.T) {
	const config = `cluster "shop" {}
node "m1" {
  address = "127.0.0.1"
  role    = "manager"
}
variable "alert" {
  type      = string
  sensitive = true
}
repository "nas" {
  url       = "file:///nowhere"
  plaintext = true
}
backup "other" {
  repository = "nas"
  max_age    = "26h"
  swarm {}
  notify { urls = ["${var.alert}/other"] }
}
backup "state" {
  repository = "nas"
  max_age    = "26h"
  swarm {}
  notify {
    urls = ["${var.alert}/hunter2"]
  }
}
`
	for name, c := range map[string]struct {
		old, new, varFile string
		isScheduled       bool
	}{
		"an open quote":           {old: `"manager"`, new: `"manager`},
		"an open block":           {old: `cluster "shop" {}`, new: `cluster "shop" {`},
		"a stray brace":           {old: `backup "state" {`, new: `backup "state" { }}`},
		"a block of a later time": {old: "  notify {\n", new: "  later {}\n  notify {\n    newer = true\n"},
		"a missing variable file": {varFile: "gone.rqvars"},
		"on a schedule's host":    {old: `"manager"`, new: `"manager`, isScheduled: true},
	} {
		t.Run(name, func(t *testing.T) {
			receiver, dir := notifytest.HTTP(t), t.TempDir()
			t.Chdir(dir)
			t.Setenv("PATH", os.Getenv("PATH")) // a schedule's run changes it
			write := func(name, text string) {
				if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o600)); err != nil {
					t.Fatal(err)
				}
			}
			write("main.rq.hcl", strings.Replace(config, c.old, c.new, 1))
			s := newRunner(t, nil)
			opts, url := BackupRunOptions{Name: "state"}, "generic+http://"+receiver.Address
			if c.isScheduled {
				opts.Given = dir
				write("values/var.alert", url)
			} else {
				write("requeen.rqvars", `alert = "`+url+`"`)
			}
			if c.varFile != "" {
				s.VariableInputs = []schema.Input{{File: c.varFile}}
			}
			if _, err := s.RunBackup(t.Context(), opts); err == nil {
				t.Fatal("the run has succeeded")
			}
			got := receiver.Take()
			if len(got) != 1 || !strings.HasSuffix(got[0].Target, "/hunter2") || !strings.HasPrefix(got[0].Body, "The swarm is not backed up: its configuration can't be used") || strings.Contains(got[0].Body, "hunter2") {
				t.Errorf("received: %+v", got)
			}
		})
	}
}
