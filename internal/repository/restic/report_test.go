package restic

import (
	"strings"
	"testing"
)

func TestAnUnreadFileIsNoFailureOfTheRun(t *testing.T) {
	for name, c := range map[string]struct {
		lines       []string
		hasVanished bool
	}{
		"0.14":          {[]string{`{"message_type":"error","error":{"Op":"open","Err":2},"during":"archival","item":"a"}`}, true},
		"0.14, wrapped": {[]string{`{"message_type":"error","error":{},"during":"archival","item":"a"}`}, false},
		"0.18": {[]string{`{"message_type":"error","error":{"message":"open a: no such file or directory"},"during":"archival","item":"a"}`,
			`{"message_type":"exit_error","code":3,"message":"Warning: at least one source file could not be read"}`}, true},
	} {
		var r BackupReport
		for _, line := range c.lines {
			r.ParseLine(line)
		}
		if r.FatalErrorMessage != "" || len(r.UnreadableFiles) != 1 || r.UnreadableFiles[0].Path != "a" || r.UnreadableFiles[0].HasVanished() != c.hasVanished {
			t.Errorf("%s: %+v", name, r)
		}
	}
	var r BackupReport
	if r.ParseLine(`{"message_type":"exit_error","code":1,"message":"wrong password"}`); !strings.Contains(r.FatalErrorMessage, "wrong password") {
		t.Errorf("%+v", r)
	}
}
