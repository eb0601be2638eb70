package cli

import (
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/requeen/requeen/internal/command/notify/notifytest"
	"github.com/requeen/requeen/internal/world/raftdir/raftdirtest"
)

// TestScripts runs the command line as a person types it; the hosts of these
// scripts can't be reached. What needs hosts is tested on the lab.
func TestScripts(t *testing.T) {
	template, two := makeTemplate(t), makeTemplate(t)
	if err := storeBackup(t, two, recipientOf(t, two), raftdirtest.Options{Services: 3, Secrets: 1, Configs: 1, Labels: map[string]string{"zone": "b"}}, 2*time.Hour); err != nil {
		t.Fatal(err)
	}
	bucket, credentials := unlockable(t)
	swarms := makeSwarms(t)
	receiver := notifytest.HTTP(t)
	testscript.Run(t, testscript.Params{
		Dir: "testdata",
		Setup: func(env *testscript.Env) error {
			env.Setenv("BUCKET", bucket)
			env.Setenv("RECEIVER", receiver.Address)
			env.Setenv("SWARMS", swarms)
			for name, value := range credentials {
				env.Setenv(name, value)
			}
			if err := prepare(env, two, "two"); err != nil {
				return err
			}
			return prepare(env, template, "prod")
		},
	})
}
