package source

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
)

func TestStoresOfASource(t *testing.T) {
	server := func(kind, dir string) []foundDatabase {
		return []foundDatabase{{Database: state.Database{Kind: kind}, pathsInSource: []string{dir}}}
	}
	postgres := []string{"pg/base/1/PG_VERSION", "pg/PG_VERSION"}
	for name, c := range map[string]struct {
		markers, exclude, want []string
		known                  []foundDatabase
	}{
		"an unknown server":     {markers: postgres, want: []string{"./pg"}},
		"a known server":        {markers: postgres, known: server(state.PostgreSQL, "./pg")},
		"beside a known server": {markers: append(postgres, "pg2/PG_VERSION"), known: server(state.PostgreSQL, "./pg"), want: []string{"./pg2"}},
		"in Redis's directory":  {markers: []string{"log/1.aof", "kv/data.mdb"}, known: server(database.Redis, "."), want: []string{"./kv"}},
		"the whole source":      {markers: []string{"./#a/MANIFEST-000001", "./raft_state.json"}, want: []string{"."}},
		"excluded":              {markers: postgres, exclude: []string{"/pg"}},
	} {
		if have := findFileBasedDatabases(host.DatabaseReport{DataDirMarkerFiles: c.markers}, c.known, c.exclude).relativeDirs; !slices.Equal(have, c.want) {
			t.Errorf("%s: %q, want %q", name, have, c.want)
		}
	}
}
