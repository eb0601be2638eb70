//go:build lab && torture

package scenario

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/testing/seed"
)

// TestDemo runs what make demo runs, where one was killed while it made its lab.
func TestDemo(t *testing.T) {
	seed.Report(t)
	ctx, kill := context.WithCancel(t.Context())
	if _, err := lab.Up(ctx, lab.Options{Name: "demo", Managers: 1, Install: true}, func(line string) {
		if strings.HasPrefix(line, "booting") {
			kill()
		}
	}); err == nil {
		t.Fatal("the lab was made, so that nothing is left half made")
	}
	out, err := exec.Command("../demo.sh", program).CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Fatal(err)
	}
	for _, words := range []string{wikiDatabase, "wiki is proved", "image.localhost/wiki-app:1", "1 of 1 service and 5 of 5 containers", "nothing of the lab is left"} {
		if !hasText(string(out), words) {
			t.Errorf("the demo does not say %q", words)
		}
	}
	if pages := strings.Count(string(out), lab.SitePage); pages != 2 {
		t.Errorf("the demo shows the wiki's page %d times, not before and after the loss", pages)
	}
	if _, err := lab.Open("demo"); err == nil {
		t.Error("the demo left its lab")
	}
}

// firstExample takes the manual's first configuration, with this swarm's
// addresses, and does with it what the page on the first backup says.
func (s *swarm) firstExample() {
	text, err := os.ReadFile("../../../examples/first/prod.rq.hcl")
	must(s.t, err)
	config := string(text)
	replace := func(old, new string) {
		if !strings.Contains(config, old) {
			s.t.Fatalf("the first example has no %q", old)
		}
		config = strings.ReplaceAll(config, old, new)
	}
	for i, name := range []string{"m1", "m2", "m3"} {
		n, err := s.lab.Node(name)
		must(s.t, err)
		replace([]string{"10.0.0.11", "10.0.0.12", "10.0.0.13"}[i], n.Address)
	}
	identity := filepath.Join(s.dir, "requeen-identity.txt")
	made, err := exec.Command("age-keygen", "-o", identity).CombinedOutput()
	must(s.t, err)
	recipient := strings.TrimSpace(strings.TrimPrefix(string(made), "Public key: "))
	start := strings.Index(config, "age1")
	replace(config[start:start+strings.IndexByte(config[start:], '"')], recipient)
	replace("/root/requeen-identity.txt", identity)
	replace("/mnt/nas/swarm-backups", s.repository())
	s.configure(config)
	s.does("plan")
	s.does("apply", "-auto-approve")
	if r := s.does("backup", "list", "-verbose"); !hasText(r.stdout, "verified (raft)") {
		s.t.Errorf("backup list says:\n%s", r.stdout)
	}
	if r := s.does("backup", "verify", "latest"); !hasText(r.stdout, "verified: raft") {
		s.t.Errorf("backup verify says:\n%s", r.stdout)
	}
	s.nothingLeft()
	s.nothingToDo()
}
