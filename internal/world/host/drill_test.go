//go:build slow

package host

import (
	"regexp"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/world/host/scripts"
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
