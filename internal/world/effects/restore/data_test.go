package restore

import (
	"errors"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/world/engine"
)

func TestUnusedNamesWhoUsesIt(t *testing.T) {
	d := ports.DataRestore{Kind: "volume", Name: "pgdata", Volume: "db_pgdata"}
	if err := targetInUseError(d, nil); err != nil {
		t.Error(err)
	}
	err := targetInUseError(d, []engine.User{{Name: "db_pg.1.x", Service: "db_pg"}, {Name: "odd", Service: "db_pg"}, {Name: "psql"}})
	var used *ports.DataUsedError
	if !errors.As(err, &used) || strings.Join(used.Containers, ", ") != "db_pg.1.x, odd of db_pg, psql" || strings.Join(used.Strangers, ", ") != "psql" {
		t.Errorf("got %v", err)
	}
}
