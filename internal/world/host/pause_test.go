package host

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/world/host/ssh"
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
	}{"with its work": {time.Minute, nil}, "at its limit": {time.Second, ErrPauseTimedOut}, "with its run": {time.Minute, context.Canceled}} {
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

// The engine may still carry out a pause that it has not answered in time. GNU's timeout exits with 137, and that of
// uutils with 124.
func TestALatePauseKeepsItsTimer(t *testing.T) {
	for _, status := range []string{"137", "124"} {
		t.Run(status, func(t *testing.T) {
			h, calls := pausingHost(t)
			timeout := `#!/bin/sh
				case $* in *" pause "*) exit ` + status + ` ;; *" unpause "*) exit 1 ;; *status=paused*) exit 0 ;; esac
				shift 3; exec "$@"`
			bin := filepath.Dir(os.Getenv("machine_file"))
			if err := os.WriteFile(filepath.Join(bin, "timeout"), []byte(timeout), 0o755); err != nil {
				t.Fatal(err)
			}
			err := h.WhilePaused(t.Context(), pausingMachine, []string{"runs"}, time.Minute, func() {})
			if err == nil || calls() != "timer;" {
				t.Errorf("%v, after %s", err, calls())
			}
		})
	}
}
