package host

import (
	"cmp"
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

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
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
	have    string // what it runs on: "linux/amd64"
	linked  bool   // it loads the host's C library, as what go install makes beside a C compiler
	err     error
	packing sync.Mutex
	packed  map[string]*io.SectionReader // by the command that unpacks it; once, for all hosts
}

func (f *helperFile) load() error {
	f.once.Do(func() { f.packed, f.err = map[string]*io.SectionReader{}, f.read() })
	return f.err
}

// architectures are Go's names for the machines of ELF.
var architectures = map[elf.Machine]string{
	elf.EM_X86_64: "amd64", elf.EM_AARCH64: "arm64", elf.EM_386: "386", elf.EM_ARM: "arm",
	elf.EM_S390: "s390x", elf.EM_PPC64: "ppc64le", elf.EM_RISCV: "riscv64",
}

// elfSystem returns the system that a binary runs on.
func elfSystem(binary *elf.File) string {
	return "linux/" + cmp.Or(architectures[binary.Machine], binary.Machine.String())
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
		f.have = "a system other than Linux"
		return nil
	}
	f.have = elfSystem(binary)
	f.linked = slices.ContainsFunc(binary.Progs, func(p *elf.Prog) bool { return p.Type == elf.PT_INTERP })
	return nil
}

// The exit statuses of the scripts that put the helper in place.
const (
	statusHelperWanted = 114
	statusHelperBroken = 115
)

// hasDigest defines has_digest FILE SHA256. Many a sha256sum takes five times as long as openssl.
const hasDigest = `has_digest() { [ "$(openssl dgst -sha256 -r <"$1" 2>/dev/null)" = "$2 *stdin" ] || [ "$(sha256sum <"$1")" = "$2  -" ]; }
`

// checkedMark defines mark, which prints what shows that the file $f has been compared with $sum today, and not changed since.
const checkedMark = `mark() { echo "$sum $(date +%F) $(stat -c '%i %s %z' "$f")"; }
`

// helperLook prints the host's platform, and succeeds if the binary is there. Otherwise it also prints whether the host
// has zstd. It reads the file once a day, and after any change of it.
const helperLook = hasDigest + checkedMark + `dir=$1 sum=$2 name=$3
printf '\nuname='; uname -sm
f=$dir/$name-$(printf %.12s "$sum")
[ -x "$f" ] && read -r checked 2>/dev/null <"$dir/.checked-$name" && [ "$checked" = "$(mark)" ] && exit
[ -x "$f" ] && has_digest "$f" "$sum" || { ! command -v zstd >/dev/null || echo has_zstd=; exit 114; }
touch "$f" && { mark 2>/dev/null >"$dir/.checked-$name" || :; }`

// helperPut installs a binary from standard input, and removes those of other
// versions that no run or schedule names and nobody has asked for in a week.
const helperPut = hasDigest + checkedMark + `set -eu
umask 077
dir=$1 sum=$2 name=$3 check=$4 unpack=$5
mkdir -p "$dir"; chmod 700 "$dir"
f=$dir/$name-$(printf %.12s "$sum")
tmp=$dir/.$name.$$
trap 'rm -f "$tmp"' EXIT
$unpack >"$tmp"
has_digest "$tmp" "$sum" || { echo "the $name arrived incomplete" >&2; exit 1; }
chmod 700 "$tmp"
sh -c "$check" sh "$tmp" >/dev/null || exit 115
sync "$tmp"
mv -f "$tmp" "$f"
sync "$dir"
mark 2>/dev/null >"$dir/.checked-$name" || :
now=$(date +%s)
for old in "$dir/$name"-????????????; do
	[ -f "$old" ] && [ "$old" != "$f" ] || continue
	[ $((now - $(stat -c %Y "$old"))) -gt 604800 ] || continue
	case $(cat "$dir"/runs/*/meta "$dir"/schedules/*/files/unit.service 2>/dev/null) in *"${old##*/}"*) continue ;; esac
	rm -f "$old"
done`

// EnsureHelper puts the helper binary for the host's system there, as root, unless
// it is there, and returns its path. It fails with *HelperError when there is none
// for that system, before anything is sent.
func (h *Host) EnsureHelper(ctx context.Context) (string, error) {
	release, err := ssh.Acquire(ctx, h.uploadLock)
	if err != nil {
		return "", err
	}
	defer release()
	if h.helperPath == "" {
		var helper installedProgram
		helper, err = h.ensureRequeen(ctx, anyProgram)
		h.helperPath = helper.path
	}
	return h.helperPath, err
}

// installedProgram is a binary on a host.
type installedProgram struct{ path, system string }

// ensureWholeProgram is like EnsureHelper, but never chooses requeen-host.
func (h *Host) ensureWholeProgram(ctx context.Context) (installedProgram, error) {
	release, err := ssh.Acquire(ctx, h.uploadLock)
	if err != nil {
		return installedProgram{}, err
	}
	defer release()
	if h.wholeProgram.path == "" {
		h.wholeProgram, err = h.ensureRequeen(ctx, wholeProgram)
	}
	return h.wholeProgram, err
}

// presentHelper returns the helper's path if this run has put it on the host, and else "".
func (h *Host) presentHelper(ctx context.Context) string {
	release, err := ssh.Acquire(ctx, h.uploadLock)
	if err != nil {
		return ""
	}
	defer release()
	return h.helperPath
}

// ensureRequeen puts the binary for the host's platform there. It guesses that platform, so that a single command can
// confirm it and find the binary.
func (h *Host) ensureRequeen(ctx context.Context, need programNeed) (installedProgram, error) {
	guess := h.pool.helpers.runningPlatform
	if probe := h.lastProbe.Load(); probe != nil {
		guess = cmp.Or(systemIn(probe.text), guess)
	}
	f, lack := h.pool.helpers.findBinary(guess, need)
	seen, err := h.lookForProgram(ctx, f, helperProgram)
	if err == nil && seen.system != guess {
		if f, lack = h.pool.helpers.findBinary(seen.system, need); lack == nil {
			seen, err = h.lookForProgram(ctx, f, helperProgram)
		}
	}
	if err != nil {
		return installedProgram{}, err
	}
	if lack != nil {
		lack.Node = h.Target().Name
		return installedProgram{}, lack
	}
	if err := h.putProgramIfMissing(ctx, f, helperProgram, seen); err != nil {
		return installedProgram{}, err
	}
	return seen.installedProgram, nil
}

// systemIn returns the platform in a script's line "uname=…", or "" if there is none.
func systemIn(output string) string {
	_, rest, isThere := strings.Cut(output, "\nuname=")
	if !isThere {
		return ""
	}
	uname, _, _ := strings.Cut(rest, "\n")
	return goSystem(uname)
}

// ensureProgram puts a binary on the host unless it is there, and returns its path.
func (h *Host) ensureProgram(ctx context.Context, f *helperFile, kind programKind) (string, error) {
	seen, err := h.lookForProgram(ctx, f, kind)
	if err == nil {
		err = h.putProgramIfMissing(ctx, f, kind, seen)
	}
	if err != nil {
		return "", err
	}
	return seen.path, nil
}

// programOnHost is the result of helperLook.
type programOnHost struct {
	installedProgram
	isMissing, hasZstd bool
}

// lookForProgram finds out whether the host has a binary. If f is nil, only the platform in the result is valid.
func (h *Host) lookForProgram(ctx context.Context, f *helperFile, kind programKind) (seen programOnHost, _ error) {
	dir, sum := h.pool.stateDir(), ""
	if f != nil {
		if err := f.load(); err != nil {
			return seen, &HelperError{Node: h.Target().Name, Helper: f.path, Err: err}
		}
		sum, seen.path = f.sum, fmt.Sprintf("%s/%s-%s", dir, kind.name, f.sum[:12])
		if h.Target().Local && touchIfSameFile(f.path, seen.path) { // as in a schedule's run
			seen.system = f.have
			return seen, nil
		}
	}
	said, err := h.Output(ctx, ssh.Command{Script: helperLook, Args: []string{dir, sum, kind.name}, Root: true})
	seen.system, seen.hasZstd = systemIn(said), strings.Contains(said, "\nhas_zstd=")
	if exit, hasRun := errors.AsType[*ssh.ExitError](err); hasRun && exit.Status == statusHelperWanted {
		seen.isMissing, err = true, nil
	}
	return seen, err
}

// touchIfSameFile reports whether two paths are links to one file, and then marks that as used.
func touchIfSameFile(own, installed string) bool {
	a, _ := os.Stat(own) // nil is the same as no file
	b, _ := os.Stat(installed)
	return os.SameFile(a, b) && os.Chtimes(installed, time.Time{}, time.Now()) == nil
}

func (h *Host) putProgramIfMissing(ctx context.Context, f *helperFile, kind programKind, seen programOnHost) error {
	if !seen.isMissing {
		return nil
	}
	dir, p := h.pool.stateDir(), h.chooseUploadCompression(seen.hasZstd)
	content, err := f.openCompressedForUpload(p)
	if err != nil {
		return &HelperError{Node: h.Target().Name, Helper: f.path, Err: err}
	}
	defer func() { _ = content.Close() }()
	err = h.Run(ctx, ssh.Command{Script: scripts.SyncPrelude + helperPut, Args: []string{dir, f.sum, kind.name, kind.check, p.decompressCommand}, Stdin: taken{content, h}, Root: true, IsBulk: true})
	var exit *ssh.ExitError
	if errors.As(err, &exit) && exit.Status == statusHelperBroken {
		return &HelperError{Node: h.Target().Name, Helper: f.path, Linked: f.linked,
			Err: fmt.Errorf("it does not run on the host: %s", words.LastLine(exit.Stderr))}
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
	t.by.lastUploadProgressAt.Store(&now)
	return t.Reader.Read(p)
}

// Took is when the host last took a part of the helper, zero where none was sent.
func (h *Host) Took() time.Time {
	if at := h.lastUploadProgressAt.Load(); at != nil {
		return *at
	}
	return time.Time{}
}
