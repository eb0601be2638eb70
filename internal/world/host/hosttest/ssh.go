// Package hosttest has a fake ssh and the small helpers that the tests of package host and of its
// parts share.
package hosttest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/world/host/scripts"
)

// SSH is a directory with an ssh that runs commands on this machine and does
// what the files in the directory say.
type SSH struct{ dir string }

const script = `#!/bin/sh
D=%s
[ "$1" != -G ] || exit 0
{ for a; do printf '%%s\n' "$a"; done; echo ====; } >>"$D/argv"
master= path= op= target=
while [ $# -gt 0 ]; do
	case $1 in
	-o)
		case $2 in
		ControlPath=*) path=${2#ControlPath=} ;;
		ControlMaster=yes) master=1 ;;
		esac
		shift 2 ;;
	-O) op=$2; shift 2 ;;
	-L) forward=$2; shift 2 ;;
	-F | -p | -e) shift 2 ;;
	--) target=$2; shift 2; break ;;
	*) echo "unexpected $1" >&2; exit 99 ;;
	esac
done
if [ -n "$master" ]; then
	echo x >>"$D/masters"
	echo "debug1: Server host key: ssh-ed25519 SHA256:jump" >&2
	echo "debug1: Server host key: ssh-ed25519 SHA256:thekey" >&2
	if says=$(cat "$D/refuse" 2>/dev/null); then echo "$says" >&2; exit 255; fi
	if [ -p "$D/hang" ]; then exec cat "$D/hang"; fi
	echo $$ >"$path"
	trap 'rm -f "$path"; exit 255' TERM
	echo "some motd"
	[ ! -f "$D/rc" ] || . "$D/rc"
	sh -c "$1"
	rm -f "$path"
	exit 0
fi
if [ "$path" = none ]; then # without a master
	if says=$(cat "$D/refuse" 2>/dev/null); then echo "$says" >&2; exit 255; fi
	exec sh -c "$1"
fi
[ -f "$path" ] || { echo "no master" >&2; exit 255; }
case $op in
check) kill -0 "$(cat "$path")"; exit ;;
forward) echo "$forward" >>"$D/forwards"; ln -s "${forward#*:}" "${forward%%:*}"; exit ;;
esac
if [ -f "$D/few" ]; then
	echo "mux_client_request_session: session request failed: Session open refused by peer" >&2
	echo "Connection closed by UNKNOWN port 65535" >&2
	exit 255
fi
PATH=$D/bin:$PATH
export PATH
[ ! -f "$D/rc" ] || . "$D/rc"
exec sh -c "$1"
`

// NewSSH makes the directory.
func NewSSH(t *testing.T) *SSH {
	t.Helper()
	f := &SSH{dir: t.TempDir()}
	Write(t, f.Path("ssh"), fmt.Sprintf(script, scripts.Quote(f.dir)), 0o755)
	FakeID(t, f.Path("bin"))
	return f
}

// MasterSays lets the master say what is written into the file log, and does the shell's cases
// more before anything else.
func (f *SSH) MasterSays(t *testing.T, more string) {
	t.Helper()
	if err := os.Rename(f.Path("ssh"), f.Path("ssh.plain")); err != nil {
		t.Fatal(err)
	}
	Write(t, f.Path("ssh"), `#!/bin/sh
D=`+scripts.Quote(f.dir)+`
case " $* " in
*' ControlMaster=yes '*)
	tail -n +1 -F "$D/log" >&2 2>/dev/null &
	trap 'kill $!' EXIT
	"$D/ssh.plain" "$@"
	exit ;;
`+more+`
esac
exec "$D/ssh.plain" "$@"
`, 0o755)
	Write(t, f.Path("log"), "", 0o644)
}

// Path returns the path of a file in the directory.
func (f *SSH) Path(name string) string { return filepath.Join(f.dir, name) }

// Tries counts the calls of ssh.
func (f *SSH) Tries() int {
	calls, _ := os.ReadFile(f.Path("argv"))
	return strings.Count(string(calls), "====\n")
}

// Eventually waits for a condition that another process brings about.
func Eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		if ok() {
			return
		}
	}
	t.Fatalf("not within 20 s: %s", what)
}

// Write makes a file and its directories.
func Write(t *testing.T, path, text string, mode os.FileMode) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), mode); err != nil {
		t.Fatal(err)
	}
}

// Read returns the text of a file.
func Read(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// Exists reports whether the file is there.
func Exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// FakeID puts an `id` before the real one that says root, so that scripts for
// root run in tests without it.
func FakeID(t *testing.T, bin string) {
	t.Helper()
	Write(t, filepath.Join(bin, "id"), "#!/bin/sh\necho 0\n", 0o755)
}
