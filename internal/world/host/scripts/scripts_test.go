package scripts

import "testing"

// TestScriptsAreNamed: what a script of a file is given can be a command of the configuration's.
func TestScriptsAreNamed(t *testing.T) {
	for want, c := range map[string]struct {
		script string
		args   []string
	}{
		"data_command.sh":      {RunConfiguredCommand, []string{"pg_dump", "--password=geheim"}},
		"begin.sh":             {BeginBackupRun, []string{BackupUnitScript}},
		"guard.sh exec true":   {GuardPrelude + "exec\ttrue\n", []string{"x"}},
		`cat "$1" /etc/some/x`: {`cat "$1"`, []string{"/etc/some/x"}},
	} {
		if have := NameForRunLog(c.script, c.args); have != want {
			t.Errorf("%q is shown, not %q", have, want)
		}
	}
}
