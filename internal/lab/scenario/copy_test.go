//go:build lab

package scenario

import (
	"bufio"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/lab"
)

const (
	// maskScript leaves the page 100 of the sample's rows, and all that the writer has added.
	maskScript = "delete from orders where id between 101 and 2000;\nupdate orders set customer = 'masked';\n" +
		"alter role postgres password 'only for staging';\n"
	// realCustomer is in all the rows that the writer adds.
	realCustomer = "jane@real.example"

	copySettings = `copy_of {
    sql         = { "database.shop_db" = file("mask.sql") }
    secrets     = { shop_password = "only for staging" }
    environment = { shop_app = { SMTP_HOST = "mailpit" } }`
)

// stagedShop is a shop on two nodes, with a copy on one more host.
type stagedShop struct {
	*shop
	host string
	outside
}

// TestCopy makes and refreshes a sealed and masked copy of one application, while the original is written to. The
// original's repository stays as it is. make torture adds a failed script, a broken seal, a killed run, and the recovery
// of the original.
func TestCopy(t *testing.T) {
	s := newStagedShop(t)
	stored := s.repositoryDigests()
	if torture() {
		s.failedScriptStartsNothing()
	}
	s.writesScript(maskScript)
	s.prints(s.does(onCopy("apply", "-auto-approve")...), "Replaced: shop_password and SMTP_HOST in shop_app",
		"each other, and nothing else", `the subscription "prices"`, "and found none")
	first := s.answersMasked()
	s.isSealed()
	s.on(s.host, `docker exec $(docker ps -qf name=shop_app) sh -c 'test "$SMTP_HOST" = mailpit'`)
	s.on(s.host, `docker exec $(docker ps -qf name=shop_db) grep -x 'only for staging' /run/secrets/shop_password`)
	s.prints(s.does(onCopy("status")...), "The data of shop is from backup", "Masked: shop_db.")
	s.sealOutlastsAReboot()
	if torture() {
		s.brokenSealIsReported()
	}
	s.expectRepository(stored)

	s.does("apply", "-auto-approve", "-backup")
	stored, backedUp := s.repositoryDigests(), s.rowsOn(s.worker, "true")
	s.does(onCopy("plan", "-detailed-exitcode")...)
	refresh := onCopy("apply", "-auto-approve", "-restore=latest")
	if torture() {
		s.killedDuringScript(refresh...)
	}
	s.does(refresh...)
	if refreshed := s.answersMasked(); refreshed <= first {
		t.Errorf("the copy had %d rows, and has %d after its refresh", first, refreshed)
	}
	if former := s.on(s.host, "find /var/lib/docker/volumes /etc /srv -maxdepth 3 -name '*.requeen-*'"); former != "" {
		t.Errorf("the refresh has left:\n%s", former)
	}
	s.allows()
	s.expectRepository(stored)
	if torture() {
		s.originalRecovers(backedUp)
	}
}

func (s *stagedShop) failedScriptStartsNothing() {
	s.t.Helper()
	s.writesScript("update no_such_table set customer = '';")
	s.prints(s.refuses([]string{diag.ScriptFailed, "no_such_table"}, onCopy("apply", "-auto-approve")...), diag.CopyFollows)
	s.writesScript("create table former as select customer from orders; update orders set customer = 'masked';")
	if r := s.refuses([]string{diag.ScriptFailed, "former.customer", "public_columns"}, onCopy("apply", "-auto-approve")...); hasText(r.both(), realCustomer) {
		s.t.Error("the error shows a value")
	}
	s.holdsNothingOfOriginal()
	if services := s.on(s.host, "docker service ls -q"); services != "" {
		s.t.Fatalf("services were created after the script had failed: %s", services)
	}
}

func onCopy(args ...string) []string { return append([]string{"-chdir=staging"}, args...) }

func newStagedShop(t *testing.T) *stagedShop {
	t.Helper()
	options := lab.Options{Name: "copy", Suite: "sid", Managers: 1, Workers: 1}
	s := &stagedShop{shop: &shop{swarm: newSwarm(t, options), manager: "m1", worker: "w1"}}
	must(t, s.lab.DeployShop(s.ctx, lab.Shop{Rows: 2000}, func(line string) { t.Log(line) }))
	must(t, s.lab.DeployBlog(s.ctx))
	insert := "insert into orders select max(id) + 1, '" + realCustomer + "' from orders"
	s.on(s.worker, "docker exec -d $(docker ps -qf name=shop_db) sh -c "+
		singleQuoted("while psql -qc "+singleQuoted(insert)+"; do sleep 0.5; done"))
	s.startsOutside()
	s.initialisesForMove()
	s.does("apply", "-auto-approve")

	n, err := s.lab.AddNode(s.ctx, "manager")
	must(t, err)
	s.host = n.Name
	s.writesCopyConfig(n.Address)
	return s
}

func (s *stagedShop) writesCopyConfig(address string) {
	s.t.Helper()
	s.does("backup", "get", "-config", "-as", "staging", "-only=application.shop", "-out", "staging",
		"-host", "m1=ssh://root@"+address)
	s.editsCopy("copy_of {", copySettings)
}

func (s *stagedShop) editsCopy(old, replacement string) {
	s.t.Helper()
	file := filepath.Join(s.dir, "staging/staging.rq.hcl")
	text, err := os.ReadFile(file)
	must(s.t, err)
	must(s.t, os.WriteFile(file, []byte(strings.Replace(string(text), old, replacement, 1)), 0o600))
}

// killedDuringScript starts a command, and kills it once it has begun to run a script.
func (s *stagedShop) killedDuringScript(args ...string) {
	s.t.Helper()
	cmd := s.command(nil, args...)
	out, err := cmd.StdoutPipe()
	must(s.t, err)
	cmd.Stderr = cmd.Stdout
	must(s.t, cmd.Start())
	for lines := bufio.NewScanner(out); !strings.Contains(lines.Text(), "Running the script"); {
		if !lines.Scan() {
			s.t.Fatalf("the command has ended before its script: %v", cmd.Wait())
		}
	}
	must(s.t, cmd.Process.Kill())
	_ = cmd.Wait() // It reports the signal.
}

func (s *stagedShop) writesScript(text string) {
	s.t.Helper()
	must(s.t, os.WriteFile(filepath.Join(s.dir, "staging/mask.sql"), []byte(text), 0o600))
}

func (s *stagedShop) rowsOn(node, condition string) int {
	s.t.Helper()
	rows, err := strconv.Atoi(s.on(node, inDatabase("psql -qAtc "+singleQuoted("select count(*) from orders where "+condition))))
	must(s.t, err)
	return rows
}

// answersMasked expects the copy's page to count only masked rows, and returns their number.
func (s *stagedShop) answersMasked() int {
	s.t.Helper()
	s.succeeds(s.host, inDatabase("psql -c 'select 1'"))
	rows := s.rowsOn(s.host, "customer = 'masked'")
	if added := s.rowsOn(s.host, "id > 2000"); added == 0 || rows != 100+added {
		s.t.Fatalf("the copy has %d masked rows, and %d of the writer", rows, added)
	}
	must(s.t, s.lab.WaitPage(s.ctx, s.host, lab.ShopPort, lab.Shop{Rows: rows}.Page()))
	s.holdsNothingOfOriginal()
	return rows
}

// holdsNothingOfOriginal searches the copy's files for unmasked rows, and for the other applications. It skips
// requeen's own program, which includes the lab's pages.
func (s *stagedShop) holdsNothingOfOriginal() {
	s.t.Helper()
	search := fmt.Sprintf("grep -rlsF -e %q -e %q --exclude='helper-*' /var/lib/docker/volumes /var/lib/requeen /srv; "+
		"{ docker service ls; docker volume ls; docker ps -a; } | grep -E 'blog|notes'; true",
		realCustomer, strings.TrimSpace(lab.BlogPage))
	if found := s.on(s.host, search); found != "" {
		s.t.Errorf("the copy's host has:\n%s", found)
	}
}

func (s *stagedShop) repositoryDigests() map[string][sha256.Size]byte {
	s.t.Helper()
	digests := map[string][sha256.Size]byte{}
	must(s.t, filepath.WalkDir(s.repository(), func(path string, entry fs.DirEntry, err error) error {
		var content []byte
		if err == nil && !entry.IsDir() {
			content, err = os.ReadFile(path)
		}
		digests[path] = sha256.Sum256(content)
		return err
	}))
	return digests
}

func (s *stagedShop) expectRepository(want map[string][sha256.Size]byte) {
	s.t.Helper()
	if got := s.repositoryDigests(); !maps.Equal(got, want) {
		s.t.Errorf("the copy has changed the repository, which had %d entries and has %d", len(want), len(got))
	}
}

// originalRecovers replaces the original's hosts, and expects unmasked rows, at most as many as it had after its backup.
func (s *stagedShop) originalRecovers(most int) {
	s.t.Helper()
	least := s.rowsOn(s.host, "id > 2000")
	for _, node := range []string{s.manager, s.worker} {
		must(s.t, s.lab.Break(s.ctx, node, lab.Destroy, lab.BreakOptions{}))
	}
	s.atOnce([]string{s.manager, s.worker}, func(node string) error { return s.lab.Heal(s.ctx, node) })
	s.applies(0)
	s.succeeds(s.worker, inDatabase("psql -c 'select 1'"))
	if rows := s.rowsOn(s.worker, "customer <> 'masked'"); rows != 2000+least || rows > most {
		s.t.Errorf("the original has %d unmasked rows, want %d", rows, 2000+least)
	}
}
