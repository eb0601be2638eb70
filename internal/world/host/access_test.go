package host

import (
	"os"
	"os/user"
	"path/filepath"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/hosttest"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// loginHost is a host in a directory, on which the test's user has an empty home.
type loginHost struct {
	*Host
	t               *testing.T
	dir, user, keys string
}

var theAccess = ScheduleAccessGuard{ClusterLabel: "prod", BackupLabel: "state", ExpectedMachineID: "machine1", RunToken: 7}

const ownLine = `from="10.0.0.11",restrict,port-forwarding ssh-ed25519 AAAA requeen-schedule-prod:state`

func newLoginHost(t *testing.T) *loginHost {
	t.Parallel()
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	h := &loginHost{t: t, dir: t.TempDir(), user: me.Username}
	home := filepath.Join(h.dir, "homes", me.HomeDir)
	h.keys = filepath.Join(home, ".ssh/authorized_keys")
	h.must(os.MkdirAll(home, 0o700))
	h.put(h.dir+"/machine-id", "machine1\n", 0o644)
	h.put(h.dir+"/bin/sync", "#!/bin/sh\n[ ! -e \"$1.full\" ]\n", 0o755)
	hosttest.FakeID(t, h.dir+"/bin")
	p, err := NewPool([]ssh.Target{{Name: "w1", Local: true}}, Options{testOnlyStateDir: h.dir + "/state"})
	h.must(err)
	t.Cleanup(func() { _ = p.Close() })
	h.Host, _ = p.Host("w1")
	h.Env = []string{"PATH=" + h.dir + "/bin:" + os.Getenv("PATH"), "machine_file=" + h.dir + "/machine-id", "homes_dir=" + h.dir + "/homes", "ssh_dir=" + h.dir}
	return h
}

func (h *loginHost) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *loginHost) put(path, text string, mode os.FileMode) {
	h.must(os.MkdirAll(filepath.Dir(path), 0o700))
	h.must(os.WriteFile(path, []byte(text), mode))
	h.must(os.Chmod(path, mode))
}

func (h *loginHost) grant(a ScheduleAccessGuard, public string) error {
	_, err := h.AuthorizeScheduleKey(h.t.Context(), a, h.user, "10.0.0.11", public)
	return err
}

func (h *loginHost) holds(path, want string, mode os.FileMode) {
	h.t.Helper()
	text, err := os.ReadFile(path)
	h.must(err)
	info, err := os.Lstat(path)
	h.must(err)
	if string(text) != want || info.Mode() != mode {
		h.t.Errorf("%s has mode %s and %q, want %s and %q", path, info.Mode(), text, mode, want)
	}
}

func (h *loginHost) observed() *state.Grant {
	script := scripts.JoinEmbeddedScripts("first_line", "logins", "access") + "dir=$1; list_access"
	text, err := h.Output(h.t.Context(), ssh.Command{Script: script, Args: []string{h.dir + "/state"}})
	h.must(err)
	access := parseSSHAccess(text)
	return access.Grant("prod", "state")
}

// TestGrantKeepsOtherLines adds, replaces and removes the line in a file that a symbolic link leads to.
func TestGrantKeepsOtherLines(t *testing.T) {
	h := newLoginHost(t)
	const others = "  ssh-rsa B a\\b  \r\n\n#" + ownLine + "\n" + ownLine + "2\nssh-ed25519 C no newline"
	shared := h.dir + "/pve/authorized_keys"
	h.put(shared, others, 0o640)
	h.must(os.MkdirAll(filepath.Dir(h.keys), 0o700))
	h.must(os.Symlink(shared, h.keys))
	for _, public := range []string{"ssh-ed25519 OLD", "ssh-ed25519 AAAA"} {
		h.must(h.grant(theAccess, public))
	}
	h.holds(shared, ownLine+"\n"+others, 0o640)
	if g := h.observed(); g == nil || g.Line != ownLine || g.User != h.user {
		t.Errorf("the probe reports %+v", g)
	}
	h.must(h.RevokeScheduleKey(t.Context(), theAccess))
	h.holds(shared, others, 0o640)
	if g := h.observed(); g != nil {
		t.Errorf("after its removal the probe reports %+v", g)
	}
}

// With fs.protected_regular, even root can't open another user's file in a sticky directory with O_CREAT.
func TestGrantInAStickyDirectory(t *testing.T) {
	h := newLoginHost(t)
	const other = "ssh-rsa B\n"
	h.put(h.keys, other, 0o600)
	h.must(os.Chmod(filepath.Dir(h.keys), os.ModeSticky|0o770))
	if os.Geteuid() == 0 {
		h.must(os.Chown(h.keys, 65534, -1))
	}
	h.must(h.grant(theAccess, "ssh-ed25519 AAAA"))
	h.holds(h.keys, ownLine+"\n"+other, 0o600)
	h.must(h.RevokeScheduleKey(t.Context(), theAccess))
	h.holds(h.keys, other, 0o600)
}

// TestGrantFailsWhole makes the file where there is none. What then fails changes nothing of it.
func TestGrantFailsWhole(t *testing.T) {
	h := newLoginHost(t)
	h.must(h.grant(theAccess, "ssh-ed25519 AAAA"))
	elsewhere, late := theAccess, theAccess
	elsewhere.ExpectedMachineID, late.RunToken = "machine2", 6
	for _, a := range []ScheduleAccessGuard{elsewhere, late} {
		if h.grant(a, "ssh-ed25519 NEW") == nil {
			t.Errorf("%+v is not refused", a)
		}
	}
	h.put(h.keys+".requeen-new.full", "", 0o600)
	if h.grant(theAccess, "ssh-ed25519 NEW") == nil || h.RevokeScheduleKey(t.Context(), theAccess) == nil {
		t.Error("a full disk is not reported")
	}
	h.holds(h.keys, ownLine+"\n", 0o600)
	if h.observed() == nil {
		t.Error("a line that could not be removed is forgotten")
	}
}
