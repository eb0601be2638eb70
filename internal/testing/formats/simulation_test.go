package formats

import (
	"io/fs"
	"net/url"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/testing/simulator"
	"github.com/requeen/requeen/internal/testing/simulator/simcluster"
)

// simulation is an operator with a simulated cluster.
type simulation struct {
	*operator
	cluster *simcluster.Cluster
}

// simulate runs a test with a cluster that has no hosts yet, and with a fake clock.
func simulate(t *testing.T, now time.Time, test func(*testing.T, simulation)) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(now))
		cluster := simcluster.New(t.TempDir())
		defer func() {
			cluster.Settle() // no agent may be asleep when the bubble ends
			must(t, cluster.Close())
		}()
		process := cluster.NewProcess(simulator.Fault{}, nil)
		test(t, simulation{cluster: cluster, operator: newOperator(t, workspace.Dependencies{
			Now: time.Now, PrepareConnections: process.Connect, OpenRepositoryStorage: process.OpenStore})})
	})
}

func (s simulation) docker(command string) {
	s.t.Helper()
	must(s.t, s.cluster.Docker("m1", strings.Fields(command)...))
	s.cluster.Settle()
}

// upload puts a frozen repository into the simulated storage.
func (s simulation) upload(dir, repositoryURL string) {
	location, err := url.Parse(repositoryURL)
	must(s.t, err)
	storage := s.dependencies.OpenRepositoryStorage(store.Options{URL: location})
	must(s.t, fs.WalkDir(os.DirFS(dir), ".", func(key string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		return store.WriteAll(s.t.Context(), storage, key, []byte(readFile(s.t, dir, key)))
	}))
}
