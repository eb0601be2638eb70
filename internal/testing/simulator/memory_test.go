package simulator_test

import (
	"context"
	"io"
	"os"
	"os/signal"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/requeen/requeen/internal/cli"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/testing/simulator"
	"github.com/requeen/requeen/internal/testing/simulator/simcluster"
	"github.com/requeen/requeen/internal/world/privatedir"
)

func TestMain(m *testing.M) {
	cli.RunIsolatedPlanIfAsked()
	debug.SetGCPercent(1500) // the live heap is small, so collections would be frequent
	debug.SetMemoryLimit(768 << 20)
	logrus.SetOutput(io.Discard)
	logrus.SetLevel(logrus.PanicLevel)
	// The runtime starts its goroutine for signals at their first use, which must not be inside a bubble.
	_, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	stop()
	// The same goes for the channels of the shared compressors.
	frame := archive.CompressAll([]byte("first"))
	_, _ = archive.DecompressAll(frame)
	_, _ = archive.DecompressWithin(nil, frame)
	m.Run()
}

// inMemory is the backend that runs requeen in this process, on a simulated cluster.
type inMemory struct {
	*simcluster.Cluster
	t *testing.T
}

// simulate calls play with a run on a new cluster. Runs can't be parallel, since they share the working directory.
func simulate(t *testing.T, play func(*simulator.Run) error) (*simulator.Run, error) {
	t.Helper()
	return simulateWithBackend(t, func(r *simulator.Run, _ inMemory) error { return play(r) })
}

// simulateWithBackend is simulate for a test that also acts outside of the run's model.
func simulateWithBackend(t *testing.T, play func(*simulator.Run, inMemory) error) (run *simulator.Run, err error) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		t.Chdir(dir)
		time.Sleep(time.Until(time.Date(2026, time.January, 5, 10, 0, 0, 0, time.UTC))) // sets the fake clock
		cluster := simcluster.New(dir)
		run = simulator.NewRun(inMemory{cluster, t}, dir)
		err = play(run, inMemory{cluster, t})
		must(t, cluster.Close())
	})
	return run, err
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Error(err)
	}
}

// Requeen runs the production code from the arguments to the exit status. A goroutine can't be killed, so a killed
// command runs to its end without any access to the cluster, and its local state is put back as it was at the kill.
func (b inMemory) Requeen(call simulator.Invocation) simulator.Result {
	ctx, cancel := context.WithCancel(privatedir.WithPlace(simcluster.WithRestic(b.t.Context()), b.t.TempDir()))
	defer cancel()
	must(b.t, os.MkdirAll(call.StateDir, 0o700))
	stateAtKill := call.StateDir + ".killed"
	process := b.NewProcess(call.Fault, func() {
		_ = os.CopyFS(stateAtKill, os.DirFS(call.StateDir)) // a temporary file may vanish meanwhile
		cancel()
	})
	dependencies := workspace.Dependencies{Now: time.Now, PrepareConnections: process.Connect, OpenRepositoryStorage: process.OpenStore,
		Environ: func() []string { return []string{"XDG_STATE_HOME=" + call.StateDir} }}
	var stdout, stderr lockedBuffer
	b.BeforeStop = call.BeforeStop
	earlierLocks := b.HeldLocks()
	status := cli.Run(ctx, dependencies, call.Args, strings.NewReader(""), &stdout, &stderr)
	synctest.Wait()
	b.BeforeStop = nil
	if process.Hit() != "" && call.Fault.Kills {
		must(b.t, os.RemoveAll(call.StateDir))
		must(b.t, os.Rename(stateAtKill, call.StateDir))
		return simulator.Result{Status: simulator.StatusKilled, Hit: process.Hit()}
	}
	leftLocks := slices.DeleteFunc(b.HeldLocks(), func(lock string) bool { return slices.Contains(earlierLocks, lock) })
	return simulator.Result{Status: status, Stdout: stdout.text.String(), Stderr: stderr.text.String(), Hit: process.Hit(),
		LeftLocks: leftLocks}
}

type lockedBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}
