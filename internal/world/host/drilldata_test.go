//go:build slow

package host

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/requeen/requeen/internal/repository/store/storetest"
)

// drillHost is a fake host whose systemd runs a drill's unit as it is, and sets nothing apart.
func drillHost(t *testing.T) (*fakeHost, []byte) {
	t.Helper()
	f := newFakeHost(t)
	write(t, f.path("bin/systemctl"), "#!/bin/sh\n[ \"$1\" != -q ]\n", 0o755) // no other drill
	write(t, f.path("bin/systemd-run"), `#!/bin/sh
while [ "$1" != /bin/sh ]; do
	case $1 in --setenv=*) export "${1#*=}" ;; esac
	shift
done
for word; do # as systemd hands them over
	set -- "$@" "$(printf %s "$word" | sed 's/\$\$/$/g')"
	shift
done
exec "$@"
`, 0o755)
	write(t, f.path("bin/readlink"), "#!/bin/sh\necho \"$1\"\n", 0o755) // namespaces that differ
	write(t, f.path("bin/unshare"), "#!/bin/sh\nwhile [ \"${1#-}\" != \"$1\" ]; do shift; done\nexec \"$@\"\n", 0o755)
	write(t, f.path("bin/setpriv"), "#!/bin/sh\nwhile [ \"${1#-}\" != \"$1\" ]; do shift; done\nexec \"$@\"\n", 0o755)
	write(t, f.path("scratch/.keep"), "", 0o644)
	f.host.Env = append(f.host.Env, "drill_scratch="+f.path("scratch"), "drill_host_files="+f.path("none"))
	write(t, f.path("from/app.db"), "rows", 0o640)
	archive, err := exec.Command("tar", "-C", f.path("from"), "-cf", "-", ".").Output()
	if err != nil {
		t.Fatal(err)
	}
	return f, archive
}

// TestDataAreJudgedOnAHost: what a command says of them is told apart from what the host lacks.
func TestDataAreJudgedOnAHost(t *testing.T) {
	for name, c := range map[string]struct {
		command []string
		spoil   func(*fakeHost)
		status  int
		said    string
		kind    error
	}{
		"good":                    {command: []string{"sh", "-c", `[ "$(cat app.db) $RQ_SOURCE $RQ_BACKUP" = "rows volume.app b1" ] && [ "$RQ_DATA" = "$(pwd)" ]`}},
		"bad":                     {command: []string{"sh", "-c", "echo 'row 7 is damaged' >&2; exit 3"}, status: 3, said: "row 7 is damaged"},
		"for too long":            {command: []string{"sleep", "30"}, status: 124},
		"a program calls another": {command: []string{"sh", "-c", "no-such-database app.db"}, status: 127, said: "not found"},
		"not installed":           {command: []string{"no-such-database"}, kind: ErrIncomplete},
		"an older setpriv": {command: []string{"true"}, spoil: func(f *fakeHost) {
			write(f.t, f.path("bin/setpriv"), "#!/bin/sh\nwhile [ \"${1#-}\" != \"$1\" ]; do case $1 in *=-all) exit 127 ;; esac; shift; done\nexec \"$@\"\n", 0o755)
		}},
		"no room": {command: []string{"true"}, kind: ErrNoRoom, spoil: func(f *fakeHost) {
			write(f.t, f.path("bin/df"), "#!/bin/sh\necho Avail IFree Inodes\necho 1000 3 3\n", 0o755)
		}},
		"another drill": {command: []string{"true"}, kind: ErrIncomplete, spoil: func(f *fakeHost) {
			write(f.t, f.path("bin/systemctl"), "#!/bin/sh\n", 0o755)
		}},
		"nothing is set apart": {command: []string{"true"}, kind: ErrIncomplete, spoil: func(f *fakeHost) {
			f.host.Env = append(f.host.Env, "drill_host_files="+f.dir)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			f, archive := drillHost(t)
			if c.spoil != nil {
				c.spoil(f)
			}
			done, err := f.host.DrillData(t.Context(), DataDrill{Backup: "b1", Source: "volume.app", Bytes: int64(len(archive)), Files: 2, Command: c.command, Seconds: 2}, bytes.NewReader(archive))
			if c.kind != nil {
				if !errors.Is(err, c.kind) || done.Ended {
					t.Errorf("%+v, %v", done, err)
				}
				return
			}
			if err != nil || !done.Unpacked || !done.Ended || done.Status != c.status || !strings.Contains(done.Said, c.said) {
				t.Errorf("%+v, %v", done, err)
			}
		})
	}
}

// restic makes the archive of a tree anew, so its size is on record only roughly.
func TestAnArchiveOfEstimatedSizeIsJudged(t *testing.T) {
	for name, size := range map[string]int{"in one piece": 100, "in several": 2*drillPiece + 100} {
		t.Run(name, func(t *testing.T) {
			f, _ := drillHost(t)
			content := storetest.Content(1, size)
			write(t, f.path("from/app.db"), string(content), 0o640)
			var archive bytes.Buffer
			w := tar.NewWriter(&archive)
			if err := errors.Join(w.AddFS(os.DirFS(f.path("from"))), w.Close()); err != nil {
				t.Fatal(err)
			}
			job := DataDrill{Bytes: 9188, Files: 2, IsEstimated: true, Command: []string{"cmp", "app.db", f.path("from/app.db")}, Seconds: 30}
			if done, err := f.host.DrillData(t.Context(), job, &archive); err != nil || !done.Unpacked || !done.Ended || done.Status != 0 {
				t.Errorf("%+v, %v", done, err)
			}
		})
	}
}

// TestNothingJudgesHalfAnArchive: the command runs only on what was read to its end, whose digest held.
func TestNothingJudgesHalfAnArchive(t *testing.T) {
	wrong := errors.New("the digest does not hold")
	for name, cut := range map[string]func(archive []byte) io.Reader{
		"at its end":      func(a []byte) io.Reader { return io.MultiReader(bytes.NewReader(a), iotest.ErrReader(wrong)) },
		"in the middle":   func(a []byte) io.Reader { return io.MultiReader(bytes.NewReader(a[:700]), iotest.ErrReader(wrong)) },
		"it is too short": func(a []byte) io.Reader { return bytes.NewReader(a[:len(a)-512]) },
	} {
		t.Run(name, func(t *testing.T) {
			f, archive := drillHost(t)
			done, err := f.host.DrillData(t.Context(), DataDrill{Backup: "b1", Source: "volume.app", Bytes: int64(len(archive)), Command: []string{"touch", f.path("judged")}, Seconds: 9}, cut(archive))
			if err == nil || done.Unpacked || exists(f.path("judged")) || !errors.Is(err, wrong) && name != "it is too short" {
				t.Errorf("%+v, %v", done, err)
			}
		})
	}
}

func TestDrillWithoutTheBus(t *testing.T) {
	f, archive := drillHost(t)
	write(t, f.path("bin/dockerd"), "#!/bin/sh\n", 0o755)
	for _, said := range []string{"Failed to connect to bus: No such file or directory", "Failed to start transient service unit: Connection reset by peer"} {
		write(t, f.path("bin/systemd-run"), "#!/bin/sh\necho '"+said+"' >&2\nexit 1\n", 0o755)
		_, ofSwarm := f.host.BeginDrill(t.Context(), "docker.service", 0, strings.NewReader(""))
		_, ofData := f.host.DrillData(t.Context(), DataDrill{Bytes: int64(len(archive)), Files: 2}, bytes.NewReader(archive))
		for _, err := range []error{ofSwarm, ofData} {
			if !errors.Is(err, ErrIncomplete) || !strings.Contains(err.Error(), "needs the system bus") {
				t.Errorf("%s: %v", said, err)
			}
		}
	}
}
