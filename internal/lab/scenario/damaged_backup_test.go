//go:build lab && torture

package scenario

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

const (
	crmFiles   = "/var/lib/docker/volumes/crm_files/_data"
	ledgerFile = "/var/lib/docker/volumes/ledger_files/_data/ledger.db"

	crmAndLedger = `set -e
docker service ls -q | xargs -r docker service rm
for name in crm ledger; do
	docker service create -q --no-resolve-image --stop-signal KILL --name $name --mount src=${name}_files,dst=/files localhost/box:1 sleep 9999999
done
for i in $(seq 501); do echo upload $i >` + crmFiles + `/$i.jpg; done
echo SQLite format 3, first >` + ledgerFile
)

// TestDamagedBackup reads, restores and recovers from a repository with flipped bits, without an index, and without
// the newest configuration and password.
func TestDamagedBackup(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "damage", Suite: "sid", Managers: 1}), manager: "m1"}
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	s.on("m1", crmAndLedger)
	s.does("init", "-out", "written", "-name", s.lab.Name(), "-from", "ssh://root@"+s.address("m1"), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	s.does("backup", "run", "state")
	s.on("m1", "echo edited >"+crmFiles+"/7.jpg; echo SQLite format 3, second >"+ledgerFile)
	s.does("backup", "run", "state")
	newest, older, second := s.backups()[0].ID, s.backups()[1].ID, t.TempDir()
	s.does("backup", "copy", "-to-url", "file://"+second, newest)
	s.flipBit("edited\n")
	s.flipBit("SQLite format 3, second\n")
	s.removeStored("*.restic/*/index/*", "*/"+newest+"/config.tar*", "*/"+newest+"/password-*")
	holds := func(files, ledger string) {
		t.Helper()
		if got := s.on("m1", "ls "+crmFiles+" | wc -l; cat "+ledgerFile+" 2>/dev/null || echo none"); !strings.HasPrefix(got, files+"\n") || !strings.HasSuffix(got, ledger) {
			t.Fatalf("want %s uploads and the ledger %q, got:\n%s", files, ledger, got)
		}
		s.succeeds("m1", "docker ps | grep crm.1")
	}

	s.refuses([]string{"RQ112"}, "backup", "verify", newest)
	s.prints(s.does("backup", "get", "-config", "-out", t.TempDir(), "latest"), "older backup "+older)
	offer, out := "backup files -out older "+older+" volume.crm_files 7.jpg", t.TempDir()
	s.refuses([]string{`"7.jpg"`, offer, "same password from backup " + older}, "backup", "files", "-out", out, "latest", "crm_files")
	if written, _ := os.ReadDir(out); len(written) != 500 {
		t.Errorf("%d files were written", len(written))
	}
	s.prints(s.does(strings.Fields(offer)...), "1 file of")
	if got := s.does("backup", "files", "-out", "-", "latest", "crm_files", "1.jpg").stdout; got != "upload 1\n" {
		t.Errorf("an undamaged file is %q", got)
	}

	task := s.on("m1", "echo living >"+crmFiles+"/7.jpg; docker ps -q --filter name=crm.1")
	restore := []string{"-restore=latest", "-only=volume.crm_files"}
	refusal := s.applies(1, restore...)
	s.prints(refusal, "RQ296", `"7.jpg"`)
	holds("501", "second")
	if now := s.on("m1", "docker ps -q --filter name=crm.1"); now != task {
		t.Error("the refused restore has stopped the service")
	}
	_, codes, _ := strings.Cut(refusal.stderr, "-approve=")
	s.refuses([]string{"is incomplete"}, append([]string{"apply", "-auto-approve", "-approve=" + strings.Fields(codes)[0]}, restore...)...)
	holds("500", "second")

	s.replaceManager()
	putBack := "-restore=" + older + " -only=volume.crm_files -files=7.jpg "
	s.prints(s.applies(1), "is damaged", `"7.jpg"`, putBack, "volume.ledger_files comes from the older backup "+older)
	const accept = "-approve=RQ451:restore"
	s.prints(s.applies(1), "volume.crm_files is incomplete", putBack, accept)
	s.prints(s.applies(1, "-restore="+newest, "-only=volume.ledger_files"), "requeen apply -restore="+older+" -only=volume.ledger_files")
	holds("500", "first")
	s.prints(s.applies(1, strings.Fields(putBack)...), "1 file was restored", accept) // it may be one of many
	holds("501", "first")
	s.does("apply", "-auto-approve", accept)
	s.applies(0)
	s.succeeds("m1", "docker ps | grep ledger.1")

	s.edit("\nbackup ", fmt.Sprintf("\nrepository \"second\" {\n url = %q\n identity = %q\n recipients = %s\n}\nbackup ", "file://"+second, s.identity(), s.recipientsOf(newest)))
	s.applies(0, "-restore="+newest, "-only=volume.crm_files,volume.ledger_files")
	holds("501", "second")
}

// recipientsOf returns the recipients of a backup, as a list in JSON.
func (s *shop) recipientsOf(id string) json.RawMessage {
	var manifest struct{ Recipients json.RawMessage }
	text, err := os.ReadFile(s.storedFiles("*/" + id + "/manifest.json")[0])
	must(s.t, err)
	must(s.t, json.Unmarshal(text, &manifest))
	return manifest.Recipients
}

func (s *shop) replaceManager() {
	s.t.Helper()
	must(s.t, s.lab.Break(s.ctx, s.manager, lab.Destroy, lab.BreakOptions{}))
	must(s.t, s.lab.Heal(s.ctx, s.manager))
}

func (s *shop) storedFiles(pattern string) []string {
	s.t.Helper()
	found, _ := filepath.Glob(filepath.Join(s.repository(), pattern))
	if len(found) == 0 {
		s.t.Fatalf("the repository has no %s", pattern)
	}
	return found
}

func (s *shop) removeStored(patterns ...string) {
	s.t.Helper()
	for _, pattern := range patterns {
		for _, file := range s.storedFiles(pattern) {
			must(s.t, os.Remove(file))
		}
	}
}

// flipBit damages the stored copy of a small file with this content.
func (s *shop) flipBit(content string) {
	s.t.Helper()
	password, blob := s.on(s.manager, "cat /var/lib/requeen/restic/node-*"), fmt.Sprintf("%x", sha256.Sum256([]byte(content)))
	for _, file := range s.storedFiles("*.restic/*/index/*") {
		cmd := exec.CommandContext(s.ctx, "restic", "--no-lock", "--no-cache", "-r", filepath.Join(file, "../.."), "cat", "index", filepath.Base(file))
		cmd.Env = append(os.Environ(), "RESTIC_PASSWORD="+password)
		text, err := cmd.Output()
		must(s.t, err)
		var index struct {
			Packs []struct {
				ID    string
				Blobs []struct {
					ID     string
					Offset int
				}
			}
		}
		must(s.t, json.Unmarshal(text, &index))
		for _, p := range index.Packs {
			for _, b := range p.Blobs {
				if b.ID == blob {
					pack := s.storedFiles("*.restic/*/data/*/" + p.ID)[0]
					stored, err := os.ReadFile(pack)
					must(s.t, err)
					stored[b.Offset+20] ^= 1
					must(s.t, os.WriteFile(pack, stored, 0o600))
				}
			}
		}
	}
}
