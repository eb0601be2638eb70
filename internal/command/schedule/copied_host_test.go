package schedule

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/command/notify/notifytest"
)

func TestScheduleOnACopiedHostOnlySaysSoOnce(t *testing.T) {
	receiver, dir := notifytest.HTTP(t), t.TempDir()
	t.Chdir(dir)
	t.Setenv("PATH", os.Getenv("PATH")) // a schedule's run changes it
	config := strings.NewReplacer("RECEIVER", receiver.Address, "DIR", dir).Replace(`cluster "shop" {}
node "m1" {
  address = "127.0.0.1"
  role    = "manager"
}
repository "nas" {
  url       = "file://DIR/repository"
  plaintext = true
}
backup "state" {
  repository = "nas"
  max_age    = "26h"
  swarm {}
  notify {
    urls      = ["generic+http://RECEIVER/message"]
    heartbeat = "http://RECEIVER/heartbeat"
  }
}
`)
	if err := errors.Join(os.Mkdir("values", 0o700), os.WriteFile("main.rq.hcl", []byte(config), 0o600),
		os.WriteFile("meta", []byte("declared=d1\nmachine=another\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	opts := BackupRunOptions{Name: "state", On: "m1", Given: dir}
	runner := func() *Runner {
		s := newRunner(t, nil)
		s.JournalDir = dir
		return s
	}
	_, backupErr := runner().RunBackup(t.Context(), opts)
	for _, err := range []error{backupErr, runner().StoreWAL(t.Context(), opts)} {
		if d, _ := errors.AsType[diag.Diagnostic](err); d.Code != diag.ScheduleCopied {
			t.Errorf("the run has ended with %v", err)
		}
	}
	if got := receiver.Take(); len(got) != 1 || !strings.Contains(got[0].Body, "is a copy of m1") {
		t.Errorf("received: %+v", got)
	}
	if _, err := os.Stat(filepath.Join(dir, "repository")); err == nil {
		t.Error("the copy has stored something")
	}
}
