package repourl

import (
	"strings"
	"testing"
)

func TestSFTP(t *testing.T) {
	for raw, want := range map[string]string{
		"sftp://nas/volume1/backups/":         "",
		"sftp://u1-sub2@box.example:23/~/a b": "",
		"sftp://me@[::1]:2222/":               "",
		"sftp://nas/~":                        "",
		"sftp://nas/%40home/backups":          "",
		"sftp://me:hunter2@nas/backups":       "holds a password",
		"sftp://me:12/hunter2@nas/backups":    "may hold a password",
		"sftp://me@nas:backups":               "sftp://user@host/~/path",
		"sftp:me@nas:/backups":                "names no server",
		"sftp://-v/backups":                   "names no server",
		"sftp://-v@nas/backups":               "user's name",
		"sftp://nas:0/backups":                "port",
		"sftp://nas":                          "names no directory",
		"sftp://nas//backups":                 "plain one",
		"sftp://nas/~/../other":               "plain one",
		"sftp://nas/~me/backups":              "plain one",
		"sftp://nas/backups?password=hunter2": "query",
	} {
		u, problems := Parse(raw)
		got := ""
		for _, p := range problems {
			got += p.Text + ". " + p.Remedy
		}
		if (got == "") != (want == "") || !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: %s", raw, got)
		}
		if u != nil && want != "" && DisplayableUser(u) != nil {
			t.Errorf("%s: its login may be shown", raw)
		}
	}
}
