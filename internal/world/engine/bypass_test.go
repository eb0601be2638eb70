package engine

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/network"

	"github.com/requeen/requeen/internal/world/swarmobjects"
)

func TestContainersThatBypassASeal(t *testing.T) {
	const onLAN = `"HostConfig": {}, "NetworkSettings": {"Networks": {"lan": {}}}`
	for _, c := range []struct{ settings, driver, want string }{
		{`"HostConfig": {"CapAdd": ["NET_ADMIN"]}, "Mounts": [{"Type": "bind", "Source": "/var/run/postgresql"}]`, "", ""},
		{onLAN, "bridge", ""},
		{onLAN, "macvlan", "the network lan"},
		{`"HostConfig": {"NetworkMode": "host"}`, "", "the host's network"},
		{`"HostConfig": {"Privileged": true}`, "", "privileged"},
		{`"HostConfig": {"PidMode": "host"}`, "", "processes"},
		{`"HostConfig": {"CapAdd": ["cap_sys_admin"]}`, "", "SYS_ADMIN"},
		{`"HostConfig": {}, "Mounts": [{"Type": "bind", "Source": "/run/docker.sock"}]`, "", "socket"},
		{`"HostConfig": {}, "Mounts": [{"Type": "bind", "Source": "/var/run/"}]`, "", "socket"},
	} {
		d := Definition{Container: json.RawMessage("{" + c.settings + "}")}
		got := accessOfContainer(d.inspected(), []network.Summary{{Name: "lan", Driver: c.driver}}).meansOfBypass()
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s on %s: got %q, want %q", c.settings, c.driver, got, c.want)
		}
	}
}

func TestAContainerOfACopyKeepsItsLogsAndItsWAL(t *testing.T) {
	original := Definition{
		Container: json.RawMessage(`{"HostConfig": {"LogConfig": {"Type": "gelf", "Config": {"gelf-address": "udp://logs"}}},
			"Config": {"Cmd": ["postgres", "-c", "archive_mode='always'", "--archive-mode=on"]},
			"NetworkSettings": {"Networks": {"lan": {}}}}`),
		Networks: []network.Summary{{Name: "lan", Driver: "bridge", Options: map[string]string{bridgeNameOption: "lan0"}}},
	}
	copied := original.ForCopy()
	c := copied.inspected()
	if got := strings.Join(c.Config.Cmd, " "); got != "postgres -c archive_mode='off' --archive-mode=off" {
		t.Errorf("the command is %s", got)
	}
	if log := c.HostConfig.LogConfig; log.Type != "json-file" || len(log.Config) > 0 {
		t.Errorf("the log driver is %v", log)
	}
	for want, d := range []Definition{copied, original} {
		if found := CopiedWorkloads(&swarmobjects.Objects{}, map[string]Definition{"db": d}).Bypasses; len(found) != want {
			t.Errorf("got %v, want %d with a bridge of another name", found, want)
		}
	}
}
