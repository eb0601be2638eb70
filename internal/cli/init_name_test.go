package cli

import (
	"regexp"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/command/backup"
	"github.com/requeen/requeen/internal/command/initialize"
	"github.com/requeen/requeen/internal/state"
)

func TestClusterName(t *testing.T) {
	backupsOf := func(id string) []backup.StoredCluster {
		return []backup.StoredCluster{{Name: "swarm", NewestReadableBackup: state.Backup{ID: "b", SwarmID: id}}}
	}
	scheduled := state.Host{Hostname: "vps", Schedules: []state.HostSchedule{{Cluster: "swarm"}}}
	for title, c := range map[string]struct {
		host               state.Host
		stored             []backup.StoredCluster
		forRecovery, isNew bool
		want               string
	}{
		"a first server":             {host: state.Host{Hostname: "VPS.example.com"}, want: `vps-\w{4}`, isNew: true},
		"a long hostname":            {host: state.Host{Hostname: strings.Repeat("a", 63)}, want: `a{30}-\w{4}`, isNew: true},
		"no hostname":                {want: `swarm-\w{4}`, isNew: true},
		"its own backups":            {stored: backupsOf("own"), want: "swarm"},
		"its own schedule":           {host: scheduled, want: "swarm"},
		"another swarm has its name": {host: scheduled, stored: backupsOf("other"), want: `vps-\w{4}`, isNew: true},
		"a recovery from the disks":  {forRecovery: true, want: "swarm"},
	} {
		name, isNew := chooseClusterName(initialize.Input{FromID: "n", Hosts: map[string]state.Host{"n": c.host}, ForRecovery: c.forRecovery}, "own", c.stored)
		if !regexp.MustCompile("^"+c.want+"$").MatchString(name) || isNew != c.isNew {
			t.Errorf("%s: %q, new: %t", title, name, isNew)
		}
	}
}
