//go:build slow

package host

import (
	"context"
	"os"
	"strings"
	"testing"
)

// withProxy has a unit that requires the engine, one that requires that one, one that was down
// already, and containers outside the swarm.
func withProxy(f *fakeHost) {
	f.t.Helper()
	for name, text := range map[string]string{
		"units/docker.service.along": "SubState=running\nRequiredBy=proxy.service idle.service\nBoundBy=\n",
		"units/proxy.service":        "active\n",
		"units/idle.service":         "inactive\n",
		"units/proxy.service.along":  "ConsistsOf=exporter.service\nRequiredBy=docker.service\n",
		"units/exporter.service":     "active\n",
		"containers":                 "plain \nofthe task1\nremoved \n",
		"no-swarm":                   "",
	} {
		write(f.t, f.path(name), text, 0o644)
	}
	f.host.Env = append(f.host.Env, "pause=0.01")
}

// proxyUp asserts that what was up is up again, and nothing else.
func (f *fakeHost) proxyUp() {
	f.t.Helper()
	eventually(f.t, "what went down with the engine is started again", func() bool {
		return f.is("requeen-along.service") == "inactive" && !exists(f.path("state/along"))
	})
	for unit, want := range map[string]string{"proxy.service": "active", "exporter.service": "active", "idle.service": "inactive"} {
		if got := f.is(unit); got != want {
			f.t.Errorf("%s is %s, want %s", unit, got, want)
		}
	}
	if up, _ := os.ReadFile(f.path("containers-up")); string(up) != "plain\n" {
		f.t.Errorf("started containers: %q", up)
	}
}

func TestWhatGoesAlongComesBack(t *testing.T) {
	t.Run("after a backup", func(t *testing.T) {
		f := newFakeHost(t)
		withProxy(f)
		f.begin()
		f.idle()
		f.proxyUp()
	})
	t.Run("after a backup that fails", func(t *testing.T) {
		f := newFakeHost(t)
		withProxy(f)
		write(t, f.path("cp-fails"), "", 0o644)
		f.begin()
		f.idle()
		f.proxyUp()
	})
	t.Run("after a killed backup, by the rescue timer", func(t *testing.T) {
		f := newFakeHost(t)
		withProxy(f)
		f.copying()
		f.kill()
		f.rescue()
		f.proxyUp()
	})
	t.Run("after a killed backup, by a later apply", func(t *testing.T) {
		f := newFakeHost(t)
		withProxy(f)
		f.copying()
		f.kill()
		err := f.host.StartEngine(context.Background(), EngineStart{Cluster: "prod", Token: 8, MachineID: "machine1",
			Service: "docker.service", Socket: "docker.socket"})
		if err != nil {
			t.Fatal(err)
		}
		f.proxyUp()
	})
	t.Run("after a recovery", func(t *testing.T) {
		o := newOperation(t)
		withProxy(o.fakeHost)
		o.hold()
		o.hold() // once more, with the engine down
		if o.is("proxy.service") != "inactive" {
			t.Fatal("the unit did not go down")
		}
		o.lift()
		o.proxyUp()
	})
	t.Run("after a recovery, by an older systemd", func(t *testing.T) {
		o := newOperation(t)
		withProxy(o.fakeHost)
		write(t, o.path("systemd-run-lacks"), "--collect\n", 0o644)
		o.hold()
		o.lift()
		o.proxyUp()
	})
	t.Run("nothing goes along", func(t *testing.T) {
		f := newFakeHost(t)
		f.begin()
		f.idle()
		if exists(f.path("state/along")) || strings.Contains(read(t, f.path("calls")), "requeen-along") {
			t.Error("a unit was started for nothing")
		}
	})
}
