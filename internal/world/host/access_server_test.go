package host

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

// Two repositories on one server share a route, so a failed trial for one must not take it from the other.
func TestFailedSFTPTrialKeepsTheRoute(t *testing.T) {
	h := newLoginHost(t)
	// This sftp accepts the key that $0.key names, and has no directory "missing".
	h.put(h.dir+"/bin/sftp", `#!/bin/sh
for arg; do case $arg in UserKnownHostsFile=*) eval "known=${arg#*=}" ;; esac; done
grep -qf "$0.key" "${known:-${0%/bin/*}/state/schedules/prod:state/ssh/nodes/"$ROUTE".known_hosts}" && ! grep -q missing
`, 0o755)
	h.Env = append(h.Env, "ROUTE="+state.SFTPRouteName("nas"))
	files := func() map[string]string {
		names, err := filepath.Glob(h.dir + "/state/schedules/prod:state/ssh/nodes/*")
		h.must(err)
		texts := map[string]string{}
		for _, name := range names {
			text, err := os.ReadFile(name)
			h.must(err)
			texts[filepath.Ext(name)] = string(text)
		}
		return texts
	}
	try := func(user, hostKey, directory string) error {
		return h.AddSFTPRoute(t.Context(), theAccess, SFTPLogin{Alias: "nas", Host: "127.0.0.1", User: user, Port: 22,
			HostKey: "ssh-ed25519 " + hostKey, Directory: directory}, "")
	}
	h.put(h.dir+"/bin/sftp.key", "AAAA\n", 0o600)
	h.must(try("first", "AAAA", "swarm"))
	working := files()
	if try("second", "AAAA", "missing") == nil || try("second", "BBBB", "swarm") == nil {
		t.Error("a trial has passed without its directory, or with another host key")
	}
	if have := files(); !maps.Equal(have, working) {
		t.Errorf("the route is %q, want %q", have, working)
	}

	h.put(h.dir+"/bin/sftp.key", "BBBB\n", 0o600)
	h.must(try("second", "BBBB", "swarm"))
	if have := files(); !strings.Contains(have[".conf"], "User second") || !strings.Contains(have[".known_hosts"], "BBBB") {
		t.Errorf("after a trial that has passed, the route is %q", have)
	}
}
