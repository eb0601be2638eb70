//go:build slow

package host

import (
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

// Where an engine's API listens, and where requeen can't ask it.
func TestSocketOfAUnit(t *testing.T) {
	unit := func(execStart string) startedBy {
		return startedBy{unit: "docker.service", shown: shown(execStart), systemd: 252, listens: []string{"/run/docker.sock"}}
	}
	with := func(s startedBy, change func(*startedBy)) startedBy {
		change(&s)
		return s
	}
	configured := func(text string) func(*startedBy) { return func(s *startedBy) { s.config = text } }
	activated := func(at ...string) func(*startedBy) { return func(s *startedBy) { s.listens = at } }
	const bare = "/usr/bin/dockerd"
	for name, c := range map[string]struct {
		of   startedBy
		path string // else
		why  string // a part of the reason
	}{
		"docker.com":                  {unit(dockerCom), usualSocket, ""},
		"no words of it":              {unit(bare), usualSocket, ""},
		"its socket unit is moved":    {with(unit(dockerCom), activated("/run/engine/api.sock")), "/run/engine/api.sock", ""},
		"its socket unit has two":     {with(unit(dockerCom), activated("/run/engine/api.sock", "/var/run/docker.sock")), usualSocket, ""},
		"its socket unit is not told": {with(unit(dockerCom), activated()), usualSocket, ""},
		"in the unit":                 {unit(bare + " -H unix:///run/engine/api.sock"), "/run/engine/api.sock", ""},
		"in the unit, joined":         {unit(bare + " --host=unix:///run/engine/api.sock"), "/run/engine/api.sock", ""},
		"in the unit, short":          {unit(bare + " -Hunix:///run/engine/api.sock"), "/run/engine/api.sock", ""},
		"among others":                {unit(bare + " -H tcp://10.0.0.1:2376 -H unix:///run/engine/api.sock"), "/run/engine/api.sock", ""},
		"the usual one among others":  {unit(bare + " -H unix:///run/engine/api.sock -H unix://"), usualSocket, ""},
		"in the environment": {with(unit(debian), func(s *startedBy) {
			s.files = []environmentFile{optional("/etc/default/docker", "DOCKER_OPTS=-H unix:///x.sock")}
			s.listens = []string{"/y.sock"}
		}), "/y.sock", ""},
		"in daemon.json":               {with(unit(bare), configured(`{"hosts": ["tcp://0.0.0.0:2376", "unix:///run/engine/api.sock"]}`)), "/run/engine/api.sock", ""},
		"in another configuration":     {unit(bare + " --config-file /etc/docker/other.json"), "/run/other.sock", ""},
		"the process counts more":      {with(unit(dockerCom), func(s *startedBy) { s.process = []string{bare, "-H", "unix:///run/my engine.sock"} }), "/run/my engine.sock", ""},
		"by a script":                  {unit("/usr/local/bin/start-docker"), usualSocket, ""},
		"snap":                         {startedBy{unit: snapUnit, shown: shown(snap)}, usualSocket, ""},
		"no unit":                      {startedBy{}, usualSocket, ""},
		"by TCP alone":                 {unit(bare + " -H tcp://0.0.0.0:2376"), "", "listens only on tcp://0.0.0.0:2376"},
		"by TCP alone, in daemon.json": {with(unit(bare), configured(`{"hosts": ["tcp://0.0.0.0:2376"]}`)), "", "listens only on tcp://0.0.0.0:2376"},
		"by TCP alone, by its socket":  {with(unit(dockerCom), activated("[::]:2375")), "", "listens only on [::]:2375"},
		"a user's own":                 {startedBy{rootless: "/run/user/1000/docker.sock"}, "", "the host runs a rootless engine (/run/user/1000/docker.sock)"},
		"a user's own, and a leftover": {with(unit(dockerCom), func(s *startedBy) { s.rootless, s.off = "/run/user/1000/docker.sock", true }), "", "docker.service is not running"},
		"a user's own beside it":       {with(unit(dockerCom), func(s *startedBy) { s.rootless = "/run/user/1000/docker.sock" }), usualSocket, ""},
	} {
		at, problem := c.of.socket(func(path string) (string, bool) {
			return `{"hosts": ["unix:///run/other.sock"]}`, path == "/etc/docker/other.json"
		})
		why := ""
		if problem != nil {
			why = problem.Text
		}
		if at != c.path || (why == "") != (c.why == "") || !strings.Contains(why, c.why) {
			t.Errorf("%s: %q, %q; want %q, %q", name, at, why, c.path, c.why)
		}
	}
}

// The probe tells it, and what the host does later with the engine goes there, too.
func TestProbeFindsTheSocket(t *testing.T) {
	f := newFakeHost(t)
	write(t, f.path("units/docker.service.LoadState"), "loaded\n", 0o644)
	write(t, f.path("units/docker.service.TriggeredBy"), "docker.socket\n", 0o644)
	write(t, f.path("units/docker.service.show"), shown(dockerCom), 0o644)
	for _, text := range []string{"Listen=/run/engine/api.sock (Stream)\nListen=/run/x (FIFO)\n", "ListenFIFO=/run/x\nListenStream=/run/engine/api.sock\n"} {
		write(t, f.path("units/docker.socket.listen"), text, 0o644)
		if facts := f.look(f.path("docker")); facts.Socket != "/run/engine/api.sock" || facts.SocketProblem != nil {
			t.Errorf("%q: %q, %+v", text, facts.Socket, facts.SocketProblem)
		}
	}
	write(t, f.path("engine-listens"), "/run/engine/api.sock", 0o644)
	withProxy(f)
	f.begin()
	f.idle()
	f.proxyUp()
}

// A host that nobody looked at yet is looked at once.
func TestEngineSocketOfAHostThatWasNotLookedAt(t *testing.T) {
	f := newFakeHost(t)
	write(t, f.path("units/engine.service.LoadState"), "loaded\n", 0o644)
	write(t, f.path("units/engine.service.show"), shown("/usr/bin/dockerd -H unix:///run/engine/api.sock"), 0o644)
	for range 2 {
		if at, err := f.host.EngineSocket(t.Context(), "engine.service"); at != "/run/engine/api.sock" || err != nil {
			t.Errorf("%q, %v", at, err)
		}
	}
	if n := strings.Count(read(t, f.path("calls")), "-p UnitFileState"); n != 1 {
		t.Errorf("looked %d times", n)
	}
}

// TestAHostThatHangsIsLookedAtOnce: whoever waits for an engine asks it every few seconds, and each look
// at a disk that hangs would keep them for seconds and leave a process there that nobody can end.
func TestAHostThatHangsIsLookedAtOnce(t *testing.T) {
	f := newFakeHost(t)
	write(t, f.path("bin/systemctl"), "#!/bin/sh\necho looked >>\"$FAKE/looks\"\nexec sleep 1000\n", 0o755)
	for range 2 {
		if at, err := f.host.EngineSocket(t.Context(), ""); at != usualSocket || err != nil {
			t.Errorf("%q, %v", at, err)
		}
	}
	if n := strings.Count(read(t, f.path("looks")), "looked"); n != 1 {
		t.Errorf("looked %d times", n)
	}
}

// Where a user's own engine runs, the disk that the system's engine would have says nothing.
func TestProbeOfAUsersOwnEngine(t *testing.T) {
	f := newFakeHost(t)
	if err := os.MkdirAll(f.path("users/1000"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(listen(t, http.NotFoundHandler()), f.path("users/1000/docker.sock")); err != nil {
		t.Fatal(err)
	}
	write(t, f.path("empty/x"), "", 0o644)
	facts, err := f.host.Probe(t.Context(), ProbeOptions{Cluster: "prod"})
	if d := facts.Host.SwarmDir; err != nil || d.Presence != state.Unknown || d.Problem == nil || !strings.Contains(d.Problem.Text, "the host runs a rootless engine") ||
		facts.SocketProblem == nil {
		t.Errorf("%+v, %+v, %v", d, d.Problem, err)
	}
}

// TestAStoppedEngineBesideAUsersOwn: an engine that was started by hand, or by its socket, is down after a
// power cut. Its swarm's state is on the disk, whatever a user runs beside it.
func TestAStoppedEngineBesideAUsersOwn(t *testing.T) {
	f := newFakeHost(t)
	if err := os.MkdirAll(f.path("users/1000"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(listen(t, http.NotFoundHandler()), f.path("users/1000/docker.sock")); err != nil {
		t.Fatal(err)
	}
	write(t, f.path("units/docker.service"), "inactive\n", 0o644)
	write(t, f.path("units/docker.service.LoadState"), "loaded\n", 0o644)
	write(t, f.path("units/docker.service.UnitFileState"), "disabled\n", 0o644)
	write(t, f.path("units/docker.service.show"), shown(dockerCom), 0o644)
	write(t, f.path("daemon.json"), `{"data-root": "`+f.path("docker")+`"}`, 0o644)
	facts, err := f.host.Probe(t.Context(), ProbeOptions{Cluster: "prod"})
	if d := facts.Host.SwarmDir; err != nil || d.Presence != state.Present || facts.SocketProblem != nil {
		t.Errorf("%+v, %+v, %+v, %v", d, d.Problem, facts.SocketProblem, err)
	}
}
