//go:build slow

package host

import (
	"context"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// asSystemd is a word of a service's command as systemd hands it over: replace_env in its env-util.c.
func asSystemd(word string) string {
	return regexp.MustCompile(`\$\$|\$\{[^}:]*\}`).ReplaceAllStringFunc(word, func(s string) string {
		if s == "$$" {
			return "$"
		}
		return "" // no such variable
	})
}

// TestADrillsUnitRunsWhatWasWritten: else its shell looks at the namespaces of no process, and ends none.
func TestADrillsUnitRunsWhatWasWritten(t *testing.T) {
	f := newFakeHost(t)
	write(t, f.path("bin/dockerd"), "#!/bin/sh\n", 0o755)
	write(t, f.path("bin/systemctl"), "#!/bin/sh\n[ \"$1\" != -q ]\n", 0o755) // no engine's process, no other drill
	write(t, f.path("bin/systemd-run"), `#!/bin/sh
while [ "$1" != -c ]; do shift; done
printf %s "$2" >"$FAKE/unit"
echo up
exec cat >/dev/null
`, 0o755)
	d, err := f.host.BeginDrill(t.Context(), "docker.service", 0, strings.NewReader(""))
	if err != nil {
		t.Fatal(err)
	}
	if err := d.Close(); err != nil {
		t.Error(err)
	}
	if runs := asSystemd(read(t, f.path("unit"))); runs != scripts.DrillUnitScript {
		t.Errorf("the unit runs\n%s", runs)
	}
}

func TestIdleConnectionsLeaveRoomForADrill(t *testing.T) {
	f := newFakeSSH(t)
	write(t, f.Path("bin/sudo"), "#!/bin/sh\nshift 2\nexec \"$@\"\n", 0o755)
	write(t, f.Path("bin/relay"), "#!/bin/sh\nexec cat\n", 0o755)
	t.Setenv("PATH", f.Path("bin")+":"+os.Getenv("PATH"))
	h := f.host(t, ssh.Target{User: "ops", Become: "sudo"}, Options{})
	h.helperPath = f.Path("bin/relay")
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	const relaysWithSudo = 4
	for range relaysWithSudo {
		idle, err := h.DialSocket(ctx, f.Path("docker.sock"))
		if err != nil {
			t.Fatal(err)
		}
		defer idle.Close()
	}
	conn, err := (&Drill{h: h}).Dial(ctx)
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.Close()
}
