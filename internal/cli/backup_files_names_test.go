package cli

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
)

// keptVolume stores the files of a directory as the volume odd, in an archive as data.sh makes it, goes to the
// configuration's directory and gives the backup's ID.
func keptVolume(t *testing.T, files string) string {
	t.Helper()
	withData(t)
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	archive, err := exec.Command("tar", "-C", files, "--create", "--file=-", "--format=posix", "--sparse", "--numeric-owner", ".").Output()
	if err != nil {
		t.Fatal(err)
	}
	repo, err := repository.Open(t.Context(), repository.Options{Name: "nas", URL: "file://" + filepath.Join(dir, "repository"), Cluster: "prod", Recipients: []string{recipientOf(t, dir)}})
	if err != nil {
		t.Fatal(err)
	}
	defer repo.Close()
	taken := time.Now().Add(-time.Minute).UTC()
	b := state.Backup{ID: taken.Format("20060102T150405Z") + "-bbbbbb", FormatVersion: 1, Kind: state.KindRegular, Cluster: "prod", Backup: "state", SwarmID: swarmIn(t, repo), TakenAt: taken, Verified: "raft"}
	into, err := repo.Create(t.Context(), b.ID)
	if err != nil {
		t.Fatal(err)
	}
	o, err := into.Put(t.Context(), state.DataArchive(state.DataVolume, "odd"), bytes.NewReader(archive), nil)
	if err != nil {
		t.Fatal(err)
	}
	b.Stored = append(b.Stored, o)
	b.Data = append(b.Data, state.BackupData{Kind: state.DataVolume, Name: "odd", Object: o.Name, Files: 7, Bytes: int64(len(archive))})
	if err := into.Commit(t.Context(), b); err != nil {
		t.Fatal(err)
	}
	return b.ID
}

// TestBackupFilesByTheirNames: "PATH picks files by their names in the list", says the help, and of signs that mean
// something else it names * alone. The first of these even gives another file's content, with exit status 0.
func TestBackupFilesByTheirNames(t *testing.T) {
	files := t.TempDir()
	names := []string{"report[1].pdf", "report1.pdf", "Invoice [final].pdf", `DOMAIN\bob.txt`, "what?.txt", "two words.txt", "Grüße.txt", `say "yes".txt`, "caf\xe9.txt"}
	for _, name := range names {
		if err := os.WriteFile(filepath.Join(files, name), []byte("content of "+name), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	id := keptVolume(t, files)
	for _, name := range names {
		if status, out, errOut := typed("backup", "files", id, "odd", name, "-out=-"); status != 0 || out != "content of "+name {
			t.Errorf("asked for %q: status %d, it gives %q\n%s", name, status, out, errOut)
		}
	}
}

// TestBackupFilesOfAWholeVolume unpacks what GNU tar makes of links, holes, long names and odd times.
func TestBackupFilesOfAWholeVolume(t *testing.T) {
	files := t.TempDir()
	script := `cd "$1" && mkdir -p "a b/ro" ` + strings.Repeat("d", 120) + ` && echo x >"a b/ro/f" && ln "a b/ro/f" hard && ln -s "a b/ro/f" soft && ln -s soft soft2 && ln hard hard2 &&
truncate -s 50M holes && printf end >>holes && truncate -s 3M allhole && printf x | dd of=mid bs=1 seek=900000 2>/dev/null && truncate -s 2M mid && ln holes zz-holes-again &&
echo long >` + strings.Repeat("d", 120) + "/" + strings.Repeat("é", 100) + ` && touch -d 1960-01-02 old && touch -d '2025-01-01 00:00:00.123456789' frac && chmod 500 "a b/ro" && : >empty && touch "new
line" && if [ "$(id -u)" = 0 ]; then chmod 000 empty; fi`
	if out, err := exec.Command("sh", "-c", script, "sh", files).CombinedOutput(); err != nil {
		t.Fatal(err, string(out))
	}
	id := keptVolume(t, files)
	t.Cleanup(func() { _ = exec.Command("chmod", "-R", "u+w", files, "all").Run() }) // or only root can remove them
	status, out, errOut := typed("backup", "files", id, "odd", "-out=all")
	if status != 0 {
		t.Errorf("status %d\n%s\n%s", status, out, errOut)
	}
	look := `cd "$1" && find . -mindepth 1 -printf '%P %y %m %n %s %l %TY-%Tm-%Td %TT\n' | sed 's/\.[0-9]*$//; s/^\(.* l .*\) [-0-9]* [0-9:.]*$/\1/' | sort; find . -type f -exec sha256sum {} + | sort`
	want, _ := exec.Command("sh", "-c", look, "sh", files).Output()
	have, _ := exec.Command("sh", "-c", look, "sh", "all").Output()
	if !bytes.Equal(want, have) {
		t.Errorf("want\n%s\nhave\n%s", want, have)
	}
}
