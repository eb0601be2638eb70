package host

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/host/ssh"
)

// pausingHost returns this machine with an engine in which the container "runs" runs and any other is paused
// already. calls returns what was asked of that engine and of systemd.
func pausingHost(t *testing.T) (h *Host, calls func() string) {
	t.Helper()
	bin := t.TempDir()
	log := filepath.Join(bin, "log")
	for name, script := range map[string]string{
		"id": "echo 0", "sudo": `shift 2; exec "$@"`, "machine": "",
		"docker":      `shift 2; case $* in ps*id=runs*) echo runs ;; ps*) ;; *) echo "$*" >>` + log + `;; esac`,
		"systemd-run": "echo timer >>" + log, "systemctl": "echo no timer >>" + log,
	} {
		if err := os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\n"+script+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	t.Setenv("machine_file", filepath.Join(bin, "machine"))
	pool, err := NewPool([]ssh.Target{{Name: "w1", Local: true, Become: "sudo"}}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = pool.Close() })
	h, _ = pool.Host("w1")
	return h, func() string {
		text, _ := os.ReadFile(log)
		return strings.ReplaceAll(string(text), "\n", ";")
	}
}

// pausingMachine is the first line of pausingHost's file with the machine's ID.
const pausingMachine = "#!/bin/sh"

func TestAPauseEnds(t *testing.T) {
	const begun, whole = "timer;pause runs;", "timer;pause runs;unpause runs;no timer;"
	for name, c := range map[string]struct {
		limit time.Duration
		want  error
	}{"with its work": {time.Minute, nil}, "at its limit": {time.Second, ErrPauseLimit}, "with its run": {time.Minute, context.Canceled}} {
		t.Run(name, func(t *testing.T) {
			h, calls := pausingHost(t)
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			err := h.WhilePaused(ctx, pausingMachine, []string{"others", "runs"}, c.limit, func() {
				if !strings.HasPrefix(calls(), begun) {
					t.Errorf("the work has begun after %q", calls())
				}
				if errors.Is(c.want, context.Canceled) {
					cancel()
				}
				for end := time.Now().Add(30 * time.Second); c.want != nil && calls() != whole && time.Now().Before(end); {
					time.Sleep(10 * time.Millisecond)
				}
			})
			if !errors.Is(err, c.want) || calls() != whole {
				t.Errorf("%v after %q", err, calls())
			}
		})
	}
}

func TestChangesThroughMmap(t *testing.T) {
	succeeds := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	h, _ := pausingHost(t)
	dir, err := os.MkdirTemp("/var/tmp", "requeen-test") // on a disk
	succeeds(err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	succeeds(os.MkdirAll(filepath.Join(dir, "logs/deep"), 0o700))
	for _, name := range []string{"mapped", "logs/a.log", "logs/deep/b.log"} {
		succeeds(os.WriteFile(filepath.Join(dir, name), make([]byte, 4096), 0o600))
	}
	file, err := os.OpenFile(filepath.Join(dir, "mapped"), os.O_RDWR, 0)
	succeeds(err)
	defer func() { _ = file.Close() }()
	page, err := syscall.Mmap(int(file.Fd()), 0, 4096, syscall.PROT_WRITE, syscall.MAP_SHARED)
	succeeds(err)
	defer func() { _ = syscall.Munmap(page) }()
	var changes *Changes
	sum := func() string {
		s, err := changes.Sum(t.Context())
		succeeds(err)
		return s
	}
	flush := func() {
		changes, err = h.Flush(t.Context(), pausingMachine, DataSource{Path: dir, Exclude: []string{"logs/*.log"}})
		succeeds(err)
	}

	page[0]++
	flush()
	succeeds(os.WriteFile(filepath.Join(dir, "logs/a.log"), nil, 0o600))
	if sum() != "" {
		t.Error("an excluded file counts as a change")
	}
	page[0]++
	read := sum() // it has the ctime by which restic would know the file
	if read == "" {
		t.Fatal("a write to a page that was dirty before the flush is no change")
	}
	page[0]++
	succeeds(changes.Renew(t.Context()))
	if sum() == read {
		t.Error("restic would not read the file again")
	}

	flush()
	if sum() != "" {
		t.Error("the renewal counts as a change for the next backup")
	}
	succeeds(os.WriteFile(filepath.Join(dir, "logs/deep/b.log"), nil, 0o600))
	if sum() == "" {
		t.Error("a wildcard has matched a slash")
	}
}
