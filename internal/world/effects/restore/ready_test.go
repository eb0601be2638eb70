package restore

import (
	"errors"
	"slices"
	"testing"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
)

// TestStrangersAreToldFirst: a container that no service has stays where it is, and so
// the services are not stopped for data that could not be put back.
func TestStrangersAreToldFirst(t *testing.T) {
	d := ports.DataRestore{Kind: "volume", Name: "pg"}
	told := func(users ...engine.User) error { return noStranger(targetInUseError(d, users)) }
	if err := told(engine.User{Name: "db.1.x", Service: "db"}); err != nil {
		t.Error(err)
	}
	var used *ports.DataUsedError
	if err := told(engine.User{Name: "db.1.x", Service: "db"}, engine.User{Name: "psql"}); !errors.As(err, &used) || !slices.Equal(used.Strangers, []string{"psql"}) {
		t.Errorf("got %v", err)
	}
}

// TestVolumeToCheck: what can be known of a volume's place is checked before a service is stopped for it.
func TestVolumeToCheck(t *testing.T) {
	nfs := map[string]string{"type": "nfs", "device": ":/srv"}
	absent := state.Volume{Looked: state.Absent}
	for name, tt := range map[string]struct {
		found        state.Volume
		held         state.BackupData
		directory    string
		now, refused bool
	}{
		"there":             {found: state.Volume{Looked: state.Present, Driver: "local", Mountpoint: "/v/_data"}, directory: "/v/_data", now: true},
		"with a size":       {found: state.Volume{Looked: state.Present, Driver: "local", Mountpoint: "/v/_data", Options: map[string]string{"size": "1G"}}, directory: "/v/_data", now: true},
		"a share there":     {found: state.Volume{Looked: state.Present, Driver: "local", Mountpoint: "/v/_data", Options: nfs}, now: true},
		"of a plugin":       {found: state.Volume{Looked: state.Present, Driver: "rexray"}},
		"to be made":        {found: absent},
		"a share then":      {found: absent, held: state.BackupData{Driver: "local", Options: nfs}},
		"a bind then":       {found: absent, held: state.BackupData{Driver: "local", Options: map[string]string{"type": "none", "o": "rw,bind", "device": "/srv/a/"}}, directory: "/srv/a", now: true},
		"options not known": {found: absent, held: state.BackupData{Driver: "local", Options: map[string]string{"o": reach.RedactedOptionValue}}, refused: true},
	} {
		v, now, err := volumeToCheck(tt.found, ports.DataRestore{Kind: "volume", Name: "pg", Volume: "pg"}, tt.held)
		if v.Directory() != tt.directory || now != tt.now || (err != nil) != tt.refused {
			t.Errorf("%s: %q, %v, %v", name, v.Directory(), now, err)
		}
	}
}
