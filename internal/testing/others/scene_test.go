package others

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/schema"
)

// The places of data: of the service db, and of the service proxy.
const (
	database = "w1 volume.pgdata"
	settings = "w1 directory.etc"
)

// scene is a world with its configuration, the people and machines who run requeen in it,
// and what they have said so far.
type scene struct {
	w   *applytest.World
	cfg *schema.Config

	journals string
	users    int
	// working are the runs at work: of each but the last, somebody else acts in the
	// middle.
	working  []*run
	approved map[string]bool // the plans that somebody has approved, by their digests
	// file are the services with their scales as the stack's file declares them, and
	// wanted as their owner wants them now.
	file, wanted map[string]int
	owed         map[string]restored // the restores of data that have begun, by their IDs
	restored     bool                // by a run: services may be as they were at the time of a backup

	// awaited are the services that ran when the hosts were lost, until a run has reported that one does not.
	awaited   []string
	breaksWeb bool // see breakWeb

	// The other actor acts at one of the calls of the first run.
	calls, at int
	places    []string // of the calls so far
	act       func()
	cut       bool   // the first run is cut there
	soon      func() // what follows once one call of the run has met what the actor did
	met       bool
	holds     bool // a run has stopped an engine for a recovery
	where     string

	was   snapshot
	wrong []string
	log   []string
}

// newScene makes a healthy swarm of three managers and a worker with two services, whose
// data two backups take into two repositories.
func newScene(t testing.TB, root string) *scene {
	t.Helper()
	return newSceneOf(t, root, 3)
}

// newSceneOf is newScene with so many managers.
func newSceneOf(t testing.TB, root string, managers int) *scene {
	t.Helper()
	w := applytest.New(managers)
	w.AddWorker("w1")
	w.AddRepository("nas")
	w.Places = map[string]*applytest.Place{database: {Holds: "rows"}, settings: {Holds: "lines"}}
	s := &scene{w: w, journals: root, approved: map[string]bool{}, owed: map[string]restored{}, file: map[string]int{"db": 1, "proxy": 2}}
	s.wanted = maps.Clone(s.file)
	for name, scale := range s.file {
		w.AddApplication(name, scale)
	}
	w.Apps["db"].Uses, w.Apps["proxy"].Uses = database, settings
	s.cfg = s.declared()
	w.Hook = s.called
	return s
}

// declared is the configuration.
func (s *scene) declared() *schema.Config {
	c := &schema.Config{SHA256: "c0", Cluster: schema.Cluster{Name: applytest.ClusterName},
		Repositories: []schema.Repository{{Name: "nas", URL: "file:///nas", Plaintext: true}, {Name: "offsite", URL: "file:///backups", Plaintext: true}},
		Recovery:     &schema.Recovery{Allow: []string{schema.AllowForceNewCluster, schema.AllowRestore, schema.AllowStart, schema.AllowUnlock}}}
	for _, h := range s.w.State().Hosts {
		role := schema.RoleManager
		if h.Name == "w1" {
			role = schema.RoleWorker
		}
		c.Nodes = append(c.Nodes, schema.Node{Name: h.Name, Address: h.Address, Role: role})
	}
	data := []schema.Data{
		{Kind: schema.DataVolume, Name: "pgdata", Node: "w1", Volume: "pgdata", Quiesce: []string{"db"}, Timeout: time.Hour, OnError: schema.OnErrorFail},
		{Kind: schema.DataDirectory, Name: "etc", Node: "w1", Path: "/etc/app", Quiesce: []string{"proxy"}, Timeout: time.Hour, OnError: schema.OnErrorContinue},
	}
	block := func(name, repository string, age time.Duration, data []schema.Data) schema.Backup {
		return schema.Backup{Name: name, Repository: repository, MaxAge: age, From: schema.FromFollower, Consistency: schema.ConsistencyStopped, Data: data}
	}
	c.Backups = []schema.Backup{
		block("shop", "nas", 90*24*time.Hour, data[:1]),
		block("state", "offsite", 24*time.Hour, data),
		block("weekly", "offsite", 90*24*time.Hour, nil),
	}
	return c
}

// past lets backups of so many days ago be there, and of them that of a day and a half ago
// be the newest of state.
func (s *scene) past(days int, copies ...string) {
	now := s.w.Clock.Now()
	s.w.Clock.Advance(-time.Duration(days+1) * 24 * time.Hour)
	s.w.AddBackupOf("nas", "shop", "20260101T000000Z-000001", database)
	s.w.AddBackupOf("offsite", "weekly", "20260101T000000Z-000002")
	s.w.Clock.Advance(24 * time.Hour)
	for s.w.Clock.Now().Before(now.Add(-30 * time.Hour)) {
		at := s.w.Clock.Now()
		for _, name := range append([]string{"offsite"}, copies...) {
			s.w.AddBackupOf(name, "state", at.Format("20060102T150405Z")+"-00000a", database, settings)
		}
		s.w.Clock.Advance(24 * time.Hour)
	}
	s.w.Clock.Advance(now.Sub(s.w.Clock.Now()))
}

// journalRoot is a directory for the journals of thousands of runs, in memory where this
// machine has such a place: each of their lines is brought to the disk.
func journalRoot(t testing.TB) string {
	t.Helper()
	if info, err := os.Stat("/dev/shm"); err != nil || !info.IsDir() {
		return t.TempDir()
	}
	dir, err := os.MkdirTemp("/dev/shm", "others-") // not requeen-, which its runs sweep
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// user is a new machine on which requeen is typed, with journals of its own.
func (s *scene) user(name string) *user {
	s.users++
	return &user{s: s, name: name, journals: filepath.Join(s.journals, fmt.Sprint(s.users))}
}

func (s *scene) tell(format string, args ...any) { s.log = append(s.log, fmt.Sprintf(format, args...)) }

// fail keeps which rule was broken.
func (s *scene) fail(format string, args ...any) {
	s.wrong = append(s.wrong, fmt.Sprintf(format, args...))
}
