package host

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"debug/elf"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/host/ssh"
	"github.com/requeen/requeen/internal/words"
)

// programKind is what a binary is to the hosts: the beginning of its file's name, and a command that succeeds
// if the file $1 runs there.
type programKind struct{ name, check string }

var (
	helperProgram = programKind{"helper", `"$1" host-helper check`}
	resticProgram = programKind{"restic", `said=$("$1" version) && [ "${said%% *}" = restic ]`}
)

// helperFile is a binary that is put on hosts; its digest is taken once.
type helperFile struct {
	once    sync.Once
	path    string
	sum     string
	machine string // uname -m's word for what it runs on
	have    string // for people: "linux/amd64"
	linked  bool   // it loads the host's C library, as what go install makes beside a C compiler
	err     error
	packed  func() ([]byte, error) // once, for all hosts
}

func (f *helperFile) load() error {
	f.once.Do(func() {
		f.packed = sync.OnceValues(f.pack)
		if f.path == "" {
			if f.path, f.err = os.Executable(); f.err != nil {
				return
			}
		}
		f.err = f.read()
	})
	return f.err
}

// machines are uname -m's words for the architectures that Go builds for.
var machines = map[elf.Machine][2]string{
	elf.EM_X86_64:  {"x86_64", "linux/amd64"},
	elf.EM_AARCH64: {"aarch64", "linux/arm64"},
	elf.EM_386:     {"i686", "linux/386"},
	elf.EM_ARM:     {"armv7l", "linux/arm"},
	elf.EM_S390:    {"s390x", "linux/s390x"},
	elf.EM_PPC64:   {"ppc64le", "linux/ppc64le"},
	elf.EM_RISCV:   {"riscv64", "linux/riscv64"},
}

func (f *helperFile) read() error {
	file, err := os.Open(f.path)
	if err != nil {
		return err
	}
	defer file.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, file); err != nil {
		return err
	}
	f.sum = hex.EncodeToString(sum.Sum(nil))
	binary, err := elf.NewFile(file)
	if err != nil {
		f.have = "another system than Linux"
		return nil
	}
	words, ok := machines[binary.Machine]
	if !ok {
		words = [2]string{"", "linux/" + binary.Machine.String()}
	}
	f.machine, f.have = words[0], words[1]
	f.linked = slices.ContainsFunc(binary.Progs, func(p *elf.Prog) bool { return p.Type == elf.PT_INTERP })
	return nil
}

// pack compresses the helper: a host's line may be slow, and a recovery waits for it.
func (f *helperFile) pack() ([]byte, error) {
	file, err := os.Open(f.path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	if _, err := io.Copy(w, file); err != nil {
		return nil, err
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return packed.Bytes(), nil
}

// runsOn tells whether the helper is for a host with this `uname -sm`.
func (f *helperFile) runsOn(uname string) bool {
	system, machine, _ := strings.Cut(strings.TrimSpace(uname), " ")
	if system != "Linux" || f.machine == "" {
		return false
	}
	switch machine {
	case "amd64":
		machine = "x86_64"
	case "arm64":
		machine = "aarch64"
	case "i386", "i486", "i586":
		machine = "i686"
	case "armv6l", "armv8l":
		machine = "armv7l"
	}
	return machine == f.machine
}

// The exit statuses of the scripts that put the helper in place.
const (
	statusHelperWanted = 114
	statusHelperBroken = 115
)

const helperLook = `dir=$1 sum=$2 name=$3
uname -sm
f=$dir/$name-$(printf %.12s "$sum")
[ -x "$f" ] && [ "$(sha256sum <"$f")" = "$sum  -" ] || exit 114
touch "$f"`

// helperPut installs a binary from standard input, and removes those of other
// versions that no run or schedule names and nobody has asked for in a week.
const helperPut = `set -eu
umask 077
dir=$1 sum=$2 name=$3 check=$4
mkdir -p "$dir"; chmod 700 "$dir"
f=$dir/$name-$(printf %.12s "$sum")
tmp=$dir/.$name.$$
trap 'rm -f "$tmp"' EXIT
gzip -dc >"$tmp"
[ "$(sha256sum <"$tmp")" = "$sum  -" ] || { echo "the $name arrived incomplete" >&2; exit 1; }
chmod 700 "$tmp"
sh -c "$check" sh "$tmp" >/dev/null || exit 115
mv -f "$tmp" "$f"
now=$(date +%s)
for old in "$dir/$name"-????????????; do
	[ -f "$old" ] && [ "$old" != "$f" ] || continue
	[ $((now - $(stat -c %Y "$old"))) -gt 604800 ] || continue
	case $(cat "$dir"/runs/*/meta "$dir"/schedules/*/files/unit.service 2>/dev/null) in *"${old##*/}"*) continue ;; esac
	rm -f "$old"
done`

// EnsureHelper puts the helper binary on the host, as root, unless it is there,
// and gives its path. It fails with *HelperError when the binary is for another
// system, before anything is sent.
func (h *Host) EnsureHelper(ctx context.Context) (string, error) {
	release, err := ssh.Acquire(ctx, h.putting)
	if err != nil {
		return "", err
	}
	defer release()
	if h.helper == "" {
		h.helper, err = h.ensureProgram(ctx, h.pool.helper, helperProgram)
	}
	return h.helper, err
}

// ensureProgram puts a binary on the host unless it is there, and returns its path.
func (h *Host) ensureProgram(ctx context.Context, f *helperFile, kind programKind) (string, error) {
	if err := f.load(); err != nil {
		return "", &HelperError{Node: h.Target().Name, Helper: f.path, Err: err}
	}
	dir := h.pool.stateDir()
	uname, err := h.Output(ctx, ssh.Command{Script: helperLook, Args: []string{dir, f.sum, kind.name}, Root: true})
	var exit *ssh.ExitError
	missing := errors.As(err, &exit) && exit.Status == statusHelperWanted
	if err != nil && !missing {
		return "", err
	}
	uname = words.LastLine(uname) // after what a login shell may have printed
	if !f.runsOn(uname) {
		return "", &HelperError{Node: h.Target().Name, Helper: f.path, Have: f.have, Want: uname}
	}
	if missing {
		if err := h.putProgram(ctx, dir, f, kind); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("%s/%s-%s", dir, kind.name, f.sum[:12]), nil
}

func (h *Host) putProgram(ctx context.Context, dir string, f *helperFile, kind programKind) error {
	packed, err := f.packed()
	if err != nil {
		return &HelperError{Node: h.Target().Name, Helper: f.path, Err: err}
	}
	err = h.Run(ctx, ssh.Command{Script: helperPut, Args: []string{dir, f.sum, kind.name, kind.check}, Stdin: taken{bytes.NewReader(packed), h}, Root: true})
	var exit *ssh.ExitError
	if errors.As(err, &exit) && exit.Status == statusHelperBroken {
		return &HelperError{Node: h.Target().Name, Helper: f.path, Linked: f.linked, Err: fmt.Errorf("it does not run there: %s", words.LastLine(exit.Stderr))}
	}
	return err
}

// taken notes when the host takes a part of the helper.
type taken struct {
	io.Reader
	by *Host
}

func (t taken) Read(p []byte) (int, error) {
	now := time.Now()
	t.by.took.Store(&now)
	return t.Reader.Read(p)
}

// Took is when the host last took a part of the helper, zero where none was sent.
func (h *Host) Took() time.Time {
	if at := h.took.Load(); at != nil {
		return *at
	}
	return time.Time{}
}
