package backup

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/fixture"
)

// TestLastOf: what no other good backup holds is not removed by mistake.
func TestLastOf(t *testing.T) {
	backup := func(day int, change func(*state.Backup)) state.Backup {
		b := state.Backup{ID: "b", Backup: "state", Kind: state.KindRegular, SwarmID: "s1", Verified: "raft", TakenAt: time.Date(2026, 3, day, 3, 0, 0, 0, time.UTC)}
		if change != nil {
			change(&b)
		}
		return b
	}
	holds := func(b *state.Backup) {
		b.Data = []state.BackupData{{Kind: state.DataVolume, Name: "db", Object: "volume-db.tar.zst", Files: 3, Bytes: 10}}
	}
	for name, tt := range map[string]struct {
		b      state.Backup
		others []state.Backup
		want   []string
	}{
		"alone":                   {backup(5, nil), nil, []string{"the swarm"}},
		"a newer one":             {backup(5, nil), []state.Backup{backup(6, nil)}, nil},
		"its copy":                {backup(5, nil), []state.Backup{backup(5, nil)}, nil},
		"an older one":            {backup(5, nil), []state.Backup{backup(4, nil)}, []string{"the swarm"}},
		"a newer suspect one":     {backup(5, nil), []state.Backup{backup(6, func(b *state.Backup) { b.Suspect = []string{"x"} })}, []string{"the swarm"}},
		"a newer damaged one":     {backup(5, nil), []state.Backup{backup(6, func(b *state.Backup) { b.Problem = &state.Problem{} })}, []string{"the swarm"}},
		"another swarm's":         {backup(5, nil), []state.Backup{backup(6, func(b *state.Backup) { b.SwarmID = "s2" })}, []string{"the swarm"}},
		"another block's":         {backup(5, nil), []state.Backup{backup(6, func(b *state.Backup) { b.Backup = "other" })}, []string{"the swarm"}},
		"the newest with data":    {backup(5, holds), []state.Backup{backup(6, nil)}, []string{"volume.db"}},
		"a newer one with data":   {backup(5, holds), []state.Backup{backup(6, holds)}, nil},
		"it is suspect itself":    {backup(5, func(b *state.Backup) { b.Suspect = []string{"x"} }), nil, nil},
		"it was verified by none": {backup(5, func(b *state.Backup) { b.Verified = "" }), nil, nil},
	} {
		if have := lastOf(&tt.b, tt.others); !slices.Equal(have, tt.want) {
			t.Errorf("%s: it is the last of %q, want %q", name, have, tt.want)
		}
	}
}

// TestRemoveLock: a backup can be removed where there is no room for a lock, and never without one.
func TestRemoveLock(t *testing.T) {
	full, environment := fixture.FullBucket(t)
	for name, value := range environment {
		t.Setenv(name, value)
	}
	for name, tt := range map[string]struct {
		url     string
		refuses error // what the cluster's lock says
		held    int   // of the cluster's
		full    bool
		says    string
	}{
		"there is room":          {url: "file://" + filepath.Join(t.TempDir(), "backups")},
		"there is none":          {url: full, held: 1, full: true},
		"another run is at work": {url: full, refuses: &ports.HeldError{Lock: state.Lock{Number: 12}}, full: true, says: "nothing was removed"},
		"no manager answers":     {url: full, refuses: ports.ErrNoManager, full: true, says: "first free a megabyte"},
	} {
		t.Run(name, func(t *testing.T) {
			from, err := repository.Open(t.Context(), repository.Options{URL: tt.url, Cluster: "prod", Plaintext: true})
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = from.Close() }()
			locks := &fixture.LocksMemory{Refuses: map[string]error{"": tt.refuses}}
			lock, isFull, err := removeLock(t.Context(), from, "backup remove", func() (ports.ClusterLock, error) {
				return locks.LockCluster(t.Context(), ports.LockRequest{})
			})
			if isFull != tt.full || len(locks.Held) != tt.held || (err == nil) != (tt.says == "") || (lock == nil) != (err != nil) {
				t.Fatalf("full: %v, held: %q, lock: %v, %v", isFull, locks.Held, lock, err)
			}
			var told diag.Diagnostic
			if errors.As(err, &told) && !strings.Contains(told.Detail+told.Remedy, tt.says) {
				t.Errorf("it says %+v", told)
			}
			if lock != nil {
				if err := lock.Release(t.Context()); err != nil {
					t.Error(err)
				}
			}
		})
	}
}
