package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestRemoveKeepsTheLastGoodCopy: the copy in the first repository is damaged, the one offsite is the newest
// verified backup that is left. "the newest verified backup of the swarm, a volume or a directory" is refused, says the help.
func TestRemoveKeepsTheLastGoodCopy(t *testing.T) {
	_, place := withData(t)
	root := filepath.Dir(place)
	text, err := os.ReadFile("prod.rq.hcl")
	if err != nil {
		t.Fatal(err)
	}
	_, block, _ := strings.Cut(string(text), `repository "nas" {`)
	block, _, _ = strings.Cut(block, "\n}\n")
	block = `repository "offsite" {` + strings.Replace(block, "/repository\"", "/offsite\"", 1) + "\n}\n"
	if err := os.WriteFile("offsite.rq.hcl", []byte(block), 0o600); err != nil {
		t.Fatal(err)
	}
	if status, _, errOut := typed("backup", "copy", "-to=offsite", "latest"); status != 0 {
		t.Fatal(errOut)
	}
	list, err := os.ReadDir("offsite/prod")
	if err != nil {
		t.Fatal(err)
	}
	newest := list[0].Name()
	if status, _, errOut := typed("backup", "remove", "-auto-approve", newest); status != 1 || !strings.Contains(unwrapped(errOut), "is the newest verified backup of the swarm") {
		t.Fatalf("with two good copies: status %d\n%s", status, errOut)
	}
	if err := os.Remove(filepath.Join(root, newest, "config.tar.zst.age")); err != nil {
		t.Fatal(err)
	}
	status, out, errOut := typed("backup", "remove", "-auto-approve", newest)
	if _, err := os.Stat(filepath.Join("offsite/prod", newest, "manifest.json")); status == 0 || err != nil {
		t.Errorf("the good copy offsite was removed, without -force: status %d\n%s\n%s", status, out, errOut)
	}
}
