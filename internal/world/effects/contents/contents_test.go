package contents

import (
	"archive/tar"
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/raftdir/raftdirtest"
)

// withData stores the backup of a repository again under another ID, with an archive of
// a volume beside the swarm's, and damages the volume's as it lies there.
func withData(t *testing.T) (*repository.Repository, state.Backup) {
	t.Helper()
	repo, b, path := stored(t, raftdirtest.Options{}, func(string) {})
	in, err := repo.OpenObject(t.Context(), b.ID, "swarm.tar")
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	var volume bytes.Buffer
	out := tar.NewWriter(&volume)
	if err := errors.Join(out.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: "./", Mode: 0o700}), out.Close()); err != nil {
		t.Fatal(err)
	}
	b.ID, b.Stored = "20260302T040000Z-0a1b2c", nil
	w, err := repo.Create(t.Context(), b.ID)
	if err != nil {
		t.Fatal(err)
	}
	_, err = w.Put(t.Context(), "swarm.tar", in, nil)
	object, err2 := w.Put(t.Context(), "volume-pgdata.tar", &volume, nil)
	b.Data = []state.BackupData{{Kind: state.DataVolume, Name: "pgdata", Node: "w1", Object: object.Name, Files: 1}}
	if err := errors.Join(err, err2, w.Commit(t.Context(), b)); err != nil {
		t.Fatal(err)
	}
	at := filepath.Join(filepath.Dir(filepath.Dir(path)), b.ID, object.Name)
	if err := os.WriteFile(at, bytes.Repeat([]byte{0}, int(object.Size)), 0o600); err != nil {
		t.Fatal(err)
	}
	if b, err = repo.GetBackup(t.Context(), b.ID); err != nil {
		t.Fatal(err)
	}
	return repo, b
}

// What a backup holds of the swarm is told out of the swarm's archive alone; that the
// data beside it is whole is claimed by a check, which reads it.
func TestContentsReadTheSwarmsArchiveAlone(t *testing.T) {
	repo, b := withData(t)
	if list, _, err := Contents(t.Context(), repo, b, nil, nil); err != nil || len(list) == 0 {
		t.Errorf("%d objects are told (%v)", len(list), err)
	}
	if done, err := Check(t.Context(), repo, b, true, nil); !errors.Is(err, repoerr.ErrDigest) || done.Level != "" {
		t.Errorf("it proved %q (%v)", done.Level, err)
	}
	if o, _ := OpenContents(t.Context(), repo, b, nil); o.Store == nil || o.Problem != nil {
		t.Errorf("the swarm would not come back for its data's sake: %+v", o)
	}
}

// TestSpecsOfTheDeclaredSwarm: somebody typed docker swarm init on m1. A backup that is compared with what
// it holds would seem to be all that is left.
func TestSpecsOfTheDeclaredSwarm(t *testing.T) {
	for _, c := range []struct{ declared, m2, want string }{
		{"ours", "ours", "m2"},
		{"", "ours", "m1"},
		{"ours", "begun", "m1"}, // nobody tells of ours
		{"ours", "", "m1"},      // it does not answer
	} {
		swarms := map[string]string{"m1": "begun", "m2": c.m2}
		list, node, err := specsOf(t.Context(), []string{"m1", "m2"}, c.declared, func(name string) (string, []state.Spec, error) {
			if swarms[name] == "" {
				return "", nil, errors.New("no leader")
			}
			return swarms[name], []state.Spec{{Name: name}}, nil
		})
		if err != nil || node != c.want || len(list) != 1 || list[0].Name != c.want {
			t.Errorf("%+v: %v of %s, %v", c, list, node, err)
		}
	}
}
