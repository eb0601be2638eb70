//go:build linux

package putback

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/world/helper/fill"
)

// machine has the place "data" in a directory of its own.
type machine struct {
	*testing.T
	dir    string
	mounts fill.Mounts
}

func newMachine(t *testing.T, script string) *machine {
	m := &machine{T: t, dir: t.TempDir()}
	m.run(".", "mkdir data && cd data && "+script)
	return m
}

func (m *machine) run(dir, script string) string {
	m.Helper()
	cmd := exec.CommandContext(m.Context(), "sh", "-ec", "cd \"$0\"; "+script, dir)
	cmd.Dir = m.dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		m.Fatalf("%s: %v: %s", script, err, out)
	}
	return strings.Join(strings.Fields(string(out)), " ")
}

func (m *machine) shows(script, want string) {
	m.Helper()
	if got := m.run(".", script); got != want {
		m.Errorf("%s: %q, want %q", script, got, want)
	}
}

// restores lets a script stand for the archive.
func (m *machine) restores(script string, paths ...string) (Answer, error) {
	m.Helper()
	q := Request{Act: Begin, Dir: filepath.Join(m.dir, "records"), ID: "r", Attempt: "a", Place: filepath.Join(m.dir, "data"), Paths: paths}
	begun, err := q.Do(m.mounts)
	if err != nil {
		m.Fatal(err)
	}
	m.run(begun.Stage, script+"; find . -exec touch -h -d @1000 {} +")
	q.Act = Finish
	return q.Do(m.mounts)
}

func TestAFolderIsMergedAndCanBeRepeated(t *testing.T) {
	m := newMachine(t, "mkdir -p f/dir; echo new >f/changed; echo new >f/added; echo new >f/dir/inner; ln -s /etc f/link; chmod 777 f")
	const backup = "mkdir -p f/link p/q; echo old | tee f/changed f/dir f/link/x p/q/deep p/q/\"$(printf '\\377')\"; chmod 750 f p"
	a, err := m.restores(backup, "f", "p/q")
	if err != nil || a.Added != 2 || a.Replaced != 3 || len(a.Asides) != 1 {
		t.Fatalf("%+v, %v", a, err)
	}
	m.shows("cd data; cat f/changed f/dir f/link/x p/q/deep f/added; stat -c '%a %Y' f p", "old old old old new 750 1000 750 1000")
	m.shows("cd data.requeen-r; cat f/changed f/dir/inner; readlink f/link; stat -c %a .", "new new /etc 700")

	m.run("data", "echo NEW >f/changed; touch -d @1000 f/changed") // only its content differs
	if a, err = m.restores(backup, "f", "p/q"); err != nil || a.Unchanged != 4 || a.Replaced != 1 || len(a.Asides) != 2 {
		t.Fatalf("again: %+v, %v", a, err)
	}
	m.shows("cat data.requeen-r/f/changed data.requeen-r.1/f/changed; ls", "new NEW data data.requeen-r data.requeen-r.1 records")
}

func TestRefusalsChangeNothing(t *testing.T) {
	for want, script := range map[string]string{
		"a link or a file now": "mkdir ../outside; ln -s ../outside z",
		"a SQLite database":    "mkdir z; printf 'SQLite format 3\\0' >z/file",
		"something is mounted": "mkdir z",
	} {
		m := newMachine(t, "echo new >a; "+script)
		if strings.Contains(want, "mounted") {
			m.mounts.Mounted = []string{m.dir + "/data/z"}
		}
		const listing = "find . -path ./records -prune -o -print | sort; cat data/a; ls records/restores 2>/dev/null || true"
		before := m.run(".", listing)
		if _, err := m.restores("mkdir z; echo old | tee a z/file", "a", "z/file"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
		m.shows(listing, before)
	}
}

func TestAMountPointKeepsWhatIsSetAsideInside(t *testing.T) {
	m := newMachine(t, "echo new >a")
	m.mounts.Mounted = []string{m.dir + "/data"}
	if _, err := m.restores("echo old >a", "a"); err != nil {
		t.Fatal(err)
	}
	m.shows("cat data/a data/.requeen-r/a; ls -A records/restores/r/asides; grep inside records/restores/r/meta", "old new .requeen-r inside=1")
}
