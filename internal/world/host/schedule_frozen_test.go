//go:build slow

package host

import (
	"os"
	"strconv"
	"strings"
	"testing"
)

// TestFrozenScheduleIsRead reads a schedule as b28a9119 has installed it, apart from the program itself.
func TestFrozenScheduleIsRead(t *testing.T) {
	const fixtures = "../../testing/formats/testdata"
	f := newScheduleHost(t)
	base := f.path("state/schedules/prod:state")
	files := base + "/files"
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(os.MkdirAll(files, 0o700))
	must(os.CopyFS(files, os.DirFS(fixtures+"/schedule")))
	_, signKey, _ := strings.Cut(read(t, fixtures+"/test-only-sign.key"), "\n") // without the line that marks it as a test's
	write(t, files+"/keys/backups", signKey, 0o600)
	size, err := strconv.ParseInt(strings.TrimSpace(read(t, files+"/size")), 10, 64)
	must(err)
	write(t, files+"/requeen", "", 0o700)
	must(os.Truncate(files+"/requeen", size))
	for _, kind := range []string{"service", "timer", "target"} {
		write(t, f.path("etc/requeen-schedule-prod:state."+kind), read(t, files+"/unit."+kind), 0o644)
	}
	for _, kind := range []string{"service", "timer"} {
		write(t, f.path("etc/requeen-wal-prod:state."+kind), read(t, files+"/unit.wal."+kind), 0o644)
	}

	list := f.schedules()
	if len(list) != 1 {
		t.Fatalf("the host reports %d schedules: %+v", len(list), list)
	}
	have := list[0]
	if have.Cluster != "prod" || have.Backup != "state" || have.Version != "0.1.0-dev+2ab39ecfb52b" || have.Damage != "" {
		t.Errorf("the host reports %+v", have)
	}
	if have.StoresIn != "file:///srv/backups" || have.Protection == nil {
		t.Errorf("the schedule stores in %v, with the protection %+v", have.StoresIn, have.Protection)
	}
	if !Printed(have.Prints[SignKeyValue("backups")], []byte(signKey)) {
		t.Errorf("the signing key is not recognised: %v", have.Prints)
	}
}
