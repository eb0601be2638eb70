package contents

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/effects/swarmcopy"
	"github.com/requeen/requeen/internal/world/privatedir"
	"github.com/requeen/requeen/internal/world/raftdir"
	"github.com/requeen/requeen/internal/world/raftdir/raftdirtest"
)

// TestALostSwarmWaitsForNoData: to read hundreds of gigabytes can take hours, and a swarm that
// is down is planned, prepared and back before. One that serves is not stopped before the data
// that come along were read to their end.
func TestALostSwarmWaitsForNoData(t *testing.T) {
	const size = 1 << 20
	root := t.TempDir()
	dir := filepath.Join(root, "swarm")
	raftdirtest.Build(t, dir, raftdirtest.Options{Services: 1})
	report, err := raftdir.Verify(t.Context(), dir, raftdir.Options{})
	if err != nil {
		t.Fatal(err)
	}
	most := int64(0)
	options := repository.Options{Name: "local", URL: "file://" + filepath.Join(root, "repo"), Cluster: "prod", Plaintext: true,
		Reads: func(n int64) { most = max(most, n) }}
	repo, err := repository.Open(t.Context(), options)
	if err != nil {
		t.Fatal(err)
	}
	defer repo.Close()

	b := state.Backup{ID: "20260301T040000Z-0a1b2c", FormatVersion: 1, Kind: state.KindRegular, Cluster: "prod", Backup: "state", SwarmID: report.ClusterID,
		TakenAt: time.Date(2026, 3, 1, 4, 0, 0, 0, time.UTC), Raft: report, Verified: LevelRaft, PlainStored: true}
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	var volume, swarm bytes.Buffer
	if err := archive.WriteTar(&volume, []archive.File{{Name: "rows", Data: data, Mode: 0o600}}); err != nil {
		t.Fatal(err)
	}
	if err := swarmcopy.WriteTrimmedTar(&swarm, dir); err != nil {
		t.Fatal(err)
	}
	writer, err := repo.Create(t.Context(), b.ID)
	if err != nil {
		t.Fatal(err)
	}
	for name, archive := range map[string]*bytes.Buffer{"swarm.tar": &swarm, state.DataArchive(state.DataVolume, "pgdata"): &volume} {
		o, err := writer.Put(t.Context(), name, archive, nil)
		if err != nil {
			t.Fatal(err)
		}
		if b.Stored = append(b.Stored, o); name != "swarm.tar" {
			b.Data = []state.BackupData{{Kind: state.DataVolume, Name: "pgdata", Node: "w1", Object: o.Name, Files: 1, Bytes: size}}
		}
	}
	if err := writer.Commit(t.Context(), b); err != nil {
		t.Fatal(err)
	}

	read := func(f func()) bool {
		most = 0
		f()
		return most >= size
	}
	if read(func() {
		if o, _ := OpenContents(t.Context(), repo, b, nil); o.Store == nil {
			t.Errorf("it does not open: %+v", o.Problem)
		}
	}) {
		t.Error("a plan reads the data")
	}
	reader := newReader(reach.Options{Now: time.Now, ConfiguredUnlockKey: func() (string, bool) { return "", false }, Repositories: map[string]repository.Options{"local": options}})
	for _, c := range []struct {
		serves, comesAlong, want bool
	}{{false, true, false}, {true, true, true}, {true, false, false}} {
		private, err := privatedir.New(t.Context(), "test")
		if err != nil {
			t.Fatal(err)
		}
		op := ports.Operation{Node: "m1", Repository: "local", Backup: b.ID, Serves: c.serves}
		if c.comesAlong {
			op.Withheld.Record.Sources = []string{"volume.pgdata"}
		}
		most = 0
		source, err := reader.FetchSwarmDirectory(t.Context(), private, op, func(p ports.StoreProgress) { most = max(most, p.Bytes) })
		if _, there := os.Stat(filepath.Join(source, "raft")); err != nil || there != nil {
			t.Errorf("%+v: %v, %v", c, err, there)
		}
		if got := most >= size; got != c.want {
			t.Errorf("%+v: the data were read: %v", c, got)
		}
		if err := private.Close(); err != nil {
			t.Error(err)
		}
	}
}
