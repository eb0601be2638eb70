package state_test

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

func TestABackupKnowsTheServersThatDoNotRun(t *testing.T) {
	service := func(name, volume string) state.Application {
		return state.Application{Name: name, Finished: true, Mounts: []state.DataMount{{Type: state.MountVolume, Source: volume}}}
	}
	files := []state.Instance{{Kind: state.PostgreSQL}}
	services := []state.Application{service("alone", "a"), service("db", "b"), service("chown", "b"), service("known", "c"), service("import", "d")}
	copies := []state.BackupData{{Volume: "a", Instances: files}, {Volume: "b", Instances: files}}
	earlier := []state.Backup{{StoppedServers: []string{"known", "removed"},
		Data: []state.BackupData{{Databases: []state.Database{{Kind: state.PostgreSQL, Name: "db"}, {Kind: state.SQLite, Name: "import"}}}}}}
	servers := state.DatabaseServersNotFoundRunning(services, copies, earlier)
	if want := []string{"alone", "db", "known"}; !slices.Equal(servers, want) {
		t.Fatalf("the servers are %v, want %v", servers, want)
	}
	state.MarkEndedDatabaseServersStopped(services, servers)
	for _, a := range services {
		if isServer := slices.Contains(servers, a.Name); a.Finished == isServer || a.StoppedServer != isServer {
			t.Errorf("%s: finished %t, stopped server %t", a.Name, a.Finished, a.StoppedServer)
		}
	}
}
