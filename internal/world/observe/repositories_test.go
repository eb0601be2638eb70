package observe

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func withRepository(r *fakeRepository) (*schema.Config, *world) {
	cfg := &schema.Config{
		Cluster:      schema.Cluster{Name: "prod"},
		Repositories: []schema.Repository{{Name: "offsite", URL: "s3://user:hidden@bucket/p?secret=hidden#hidden"}},
	}
	return cfg, &world{repositories: map[string]*fakeRepository{"offsite": r}}
}

func TestRepositoryIsListed(t *testing.T) {
	fake := &fakeRepository{backups: []state.Backup{{ID: "b"}, {ID: "a"}}, lock: &state.Lock{Number: 7}}
	cfg, w := withRepository(fake)
	r := observe(t, cfg, w).Repository("offsite")
	if r.Looked != state.Present || r.Problem != nil || len(r.Backups) != 2 || r.Lock.Number != 7 || r.URL != "file:///shown" {
		t.Errorf("%+v", r)
	}
	if fake.closed != 1 || fake.cluster != "prod" {
		t.Errorf("closed %d times, opened for %q", fake.closed, fake.cluster)
	}
}

// TestAStorageThatCantHoldTheLock is found out before a run needs the lock, and tried only for
// who asks: that writes there.
func TestAStorageThatCantHoldTheLock(t *testing.T) {
	for _, try := range []bool{false, true} {
		fake := &fakeRepository{unlockable: true}
		cfg, w := withRepository(fake)
		s, err := read(t.Context(), cfg, w.ports(), Options{TryLocks: try})
		if err != nil {
			t.Fatal(err)
		}
		if r := s.Repository("offsite"); r.Looked != state.Present || r.NoConditionalWrites != try || fake.tried > 0 != try {
			t.Errorf("asked: %v, tried %d times: %+v", try, fake.tried, r)
		}
	}
}

// TestTheFirstUseOfADirectory is told with its disk. A laptop without the share sees an empty
// directory too, where the schedule's host has the backups: that is no first use.
func TestTheFirstUseOfADirectory(t *testing.T) {
	for seen, looked := range map[string]state.Presence{"/mnt/nas/backups": state.Absent, "/mnt/nas/other": state.Present} {
		cfg := declare("m1")
		cfg.Repositories = []schema.Repository{{Name: "nas", URL: "file:///mnt/nas/backups"}}
		w := healthyWorld(cfg)
		first := state.FirstUse{Directory: "/mnt/nas/backups", Root: true, Disk: "/mnt/nas"}
		w.repositories["nas"].first = &first
		w.machines["m1"].facts.host.Schedules = []state.HostSchedule{{Cluster: "prod", Backup: "state", Seen: []string{seen}}}
		r := observe(t, cfg, w).Repository("nas")
		if r.Looked != looked || (r.FirstUse == nil) != (looked == state.Absent) || r.FirstUse != nil && *r.FirstUse != first {
			t.Errorf("the schedule has backups in %s: %+v", seen, r)
		}
		if looked == state.Absent && (r.Problem == nil || r.Problem.Code != diag.RepositoryElsewhere || !strings.Contains(r.Problem.Text, `schedule of backup "state" on m1`)) {
			t.Errorf("problem %+v", r.Problem)
		}
	}
}

func TestRepositoryProblems(t *testing.T) {
	boom := diag.Diagnostic{Summary: "it can't be listed", Detail: "permission denied", Remedy: "Mend it."}
	for name, test := range map[string]struct {
		fake    *fakeRepository
		looked  state.Presence
		backups int
	}{
		"open": {&fakeRepository{open: boom}, state.Absent, 0},
		"list": {&fakeRepository{list: fails(boom), backups: make([]state.Backup, 1)}, state.Absent, 0},
		"lock": {&fakeRepository{lockErr: boom, backups: make([]state.Backup, 1)}, state.Present, 1},
	} {
		t.Run(name, func(t *testing.T) {
			cfg, w := withRepository(test.fake)
			r := observe(t, cfg, w).Repository("offsite")
			if r.Looked != test.looked || len(r.Backups) != test.backups || r.Backups == nil {
				t.Errorf("%+v", r)
			}
			want := state.Problem{Code: diag.RepositoryUnusable, Text: "it can't be listed: permission denied", Remedy: "Mend it."}
			if r.Problem == nil || *r.Problem != want {
				t.Errorf("problem %+v", r.Problem)
			}
			if strings.Contains(r.URL, "hidden") {
				t.Errorf("a credential is in %s", r.URL)
			}
		})
	}
}

// Who tells of a repository's problem names the repository.
func TestRepositoryProblemsNameNoRepository(t *testing.T) {
	p := repositoryProblem(&repoerr.Error{Kind: repoerr.ErrNotMounted, URL: "file:///mnt/nas", What: "nothing is mounted at /mnt",
		Why: "New backups would end up on the wrong disk", Remedy: "Mount it."})
	if p.Text != "nothing is mounted at /mnt. New backups would end up on the wrong disk." {
		t.Errorf("%+v", p)
	}
}

func TestRepositoryHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg, w := withRepository(&fakeRepository{list: deaf(t)})
		start := time.Now()
		r := observe(t, cfg, w).Repository("offsite")
		if d := time.Since(start); d != DefaultRepositoryTimeout {
			t.Errorf("took %v", d)
		}
		if r.Looked != state.Absent || r.Problem == nil || r.Problem.Text != "no answer within 1m0s" || r.Problem.Remedy == "" {
			t.Errorf("%+v", r)
		}
	})
}

func TestRepositoryIsCutShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg, w := withRepository(&fakeRepository{list: hangs})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		s, err := read(ctx, cfg, w.ports(), Options{})
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
		if r := s.Repositories[0]; r.Looked != state.Unknown || r.Problem != nil {
			t.Errorf("%+v", r)
		}
	})
}

// A repository that can't be measured is listed all the same.
func TestAFailedMeasurementIsNoProblem(t *testing.T) {
	cfg, w := withRepository(&fakeRepository{backups: []state.Backup{{ID: "a"}}})
	s, err := read(t.Context(), cfg, w.ports(), Options{Usage: true})
	if err != nil {
		t.Fatal(err)
	}
	if r := s.Repository("offsite"); r.Problem != nil || r.Usage != nil || len(r.Backups) != 1 {
		t.Errorf("%+v", r)
	}
}
