package database

import (
	"os/exec"
	"slices"
	"testing"
)

// TestSurveyWithoutALogin runs the script on the files alone, as for a server that is paused because it refuses the login.
func TestSurveyWithoutALogin(t *testing.T) {
	dir := t.TempDir()
	survey := func(setUp, method string) Survey {
		command := postgreSQL.CopyCoverageSurveyCommand(dir)
		if said, err := exec.Command("sh", "-ec", `cd "$0"; `+setUp, dir).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, said)
		}
		output, err := exec.Command(command[0], command[1:]...).Output()
		if err != nil {
			t.Fatal(err)
		}
		return postgreSQL.ParseSurvey(string(output), method)
	}
	if s := survey("mkdir -p base/5 pg_replslot/requeen_77 'my certs'", ByBaseBackup); s.Lacks != nil || s.Links != nil {
		t.Errorf("a plain server has %+v", s)
	}
	s := survey("touch base/5/16384_init; mkdir pg_replslot/standby; ln -s '/etc/a b' 'my certs/server.crt'", ByBaseBackup)
	if s.DescribeOmissions() != "the rows of its unlogged tables and its replication slots" || !slices.Equal(s.Links, []Link{{"./my certs/server.crt", "/etc/a b"}}) {
		t.Errorf("%+v", s)
	}
	if s := survey(":", ByPause); s.DescribeOmissions() != "the rows of its unlogged tables" {
		t.Errorf("a pause lacks %s", s.DescribeOmissions())
	}
}
