//go:build slow

package simulator_test

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cli"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/simulator"
	"github.com/requeen/requeen/internal/testing/simulator/simcluster"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/internal/world/privatedir"
)

// size is that of a cluster and its repository. One of the services is a database, whose WAL is stored in batches.
type size struct{ nodes, services, volumes, backups, batches int }

// grownCluster is a simulated cluster with a repository on disk. Its newest backup and WAL batch are real, and the
// older ones are copies of them that are spread over a week.
type grownCluster struct {
	*simcluster.Cluster
	size
	t     *testing.T
	dir   string
	hosts []ssh.Target
	// historyBegan is the time of the oldest WAL batch.
	historyBegan time.Time
}

const (
	historyLength = 7 * 24 * time.Hour
	grownConfig   = "cluster.rq.hcl"
)

// withGrownCluster calls use in the directory of a new cluster's configuration.
func withGrownCluster(t *testing.T, s size, use func(*grownCluster)) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		t.Chdir(dir)
		time.Sleep(time.Until(time.Date(2026, time.January, 5, 10, 0, 0, 0, time.UTC))) // sets the fake clock
		g := &grownCluster{Cluster: simcluster.New(dir), size: s, t: t, dir: dir}
		defer func() { must(t, g.Close()) }()
		g.PlacesAtRandom = true
		g.deploy()
		g.historyBegan = time.Now().UTC().Truncate(time.Second)
		g.Wait(historyLength + time.Hour)
		runs := g.recordOlderRuns()
		g.configure()
		g.requeen(0, "apply", "-auto-approve")
		g.addOlderBackups(runs, g.addOlderBatches())
		g.Wait(2 * time.Hour) // a younger backup keeps its predecessor from being pruned
		g.requeen(0, "backup", "wal", "state")
		use(g)
	})
}

func (g *grownCluster) check(err error) {
	g.t.Helper()
	if err != nil {
		g.t.Fatal(err)
	}
}

func nodeName(number int) string { return fmt.Sprintf("node-%03d", number) }

// deploy starts the services. Their names are long enough for a concatenation to allocate, so that it is counted.
func (g *grownCluster) deploy() {
	for i := range g.nodes {
		g.hosts = append(g.hosts, ssh.Target{Name: nodeName(i), Host: g.AddHost(nodeName(i))})
		g.check(g.Join(nodeName(i), i < 3))
	}
	for i := range g.services {
		name := serviceName(i)
		args := []string{"service", "create", "--name", name, "--constraint", "node.hostname==" + g.nodeOf(i)}
		for volume := i; volume < g.volumes; volume += g.services {
			target := "/data" + strings.Repeat("+", volume/g.services)
			args = append(args, "--mount", fmt.Sprintf("source=%s,target=%s", volumeName(volume), target))
		}
		g.check(g.Docker(nodeName(0), append(args, g.Image(i == 0))...))
	}
	for len(g.Tasks()) < g.services {
		g.Settle()
	}
	g.EnableRestic()
	g.EnableWAL()
	g.SkipWAL(g.database(), g.batches)
	for volume := 1; volume < g.volumes; volume++ {
		g.MakeDirectory(g.nodeOf(volume%g.services), simulator.VolumePath(volumeName(volume))+"/uploads")
	}
}

// nodeOf returns the node of a service. The last node has none.
func (g *grownCluster) nodeOf(service int) string { return nodeName(service % (g.nodes - 1)) }

func serviceName(number int) string { return fmt.Sprintf("application-%04d-of-a-customer", number) }
func volumeName(number int) string  { return fmt.Sprintf("volume-%04d-of-an-application", number) }

func (g *grownCluster) database() simulator.Task {
	return lists.Find(g.Tasks(), func(t simulator.Task) bool { return t.Service == serviceName(0) })
}

func (g *grownCluster) configure() {
	g.check(os.Mkdir("repository", 0o700))
	g.requeen(0, "init", "-name", "sim", "-from", "ssh://root@"+g.hosts[0].Host, "-new-identity", "identity.txt",
		"-repository", "file://"+filepath.Join(g.dir, "repository"), "-schedule", "03:10")
	g.edit(`(?ms)^  keep \{.*?\}\n`, fmt.Sprintf(`  keep { last = %d }
  point_in_time {
    databases = ["database.%s"]
    every     = "5m"
  }
`, g.backups-1, serviceName(0)))
}

// edit replaces what matches a pattern in the configuration, and returns a function that undoes that.
func (g *grownCluster) edit(pattern, replacement string) (undo func()) {
	g.t.Helper()
	before, err := os.ReadFile(grownConfig)
	g.check(err)
	after := regexp.MustCompile(pattern).ReplaceAll(before, []byte(replacement))
	if slices.Equal(before, after) {
		g.t.Fatalf("nothing matches %s in:\n%s", pattern, before)
	}
	g.check(os.WriteFile(grownConfig, after, 0o600))
	return func() { g.check(os.WriteFile(grownConfig, before, 0o600)) }
}

// requeen runs a command that must end with a status, and returns its output.
func (g *grownCluster) requeen(status int, args ...string) string {
	g.t.Helper()
	ctx := privatedir.WithPlace(simcluster.WithRestic(g.t.Context()), g.t.TempDir())
	dependencies := workspace.Dependencies{Now: time.Now, PrepareConnections: g.NewProcess(simulator.Fault{}, nil).Connect,
		Environ: func() []string { return []string{"XDG_STATE_HOME=" + filepath.Join(g.dir, "state")} }}
	var output lockedBuffer
	if got := cli.Run(ctx, dependencies, args, strings.NewReader(""), &output, &output); got != status {
		g.t.Errorf("requeen %s exits %d:\n%s", strings.Join(args, " "), got, output.text.String())
	}
	synctest.Wait()
	if *printsLog {
		g.t.Logf("$ requeen %s\n%s", strings.Join(args, " "), output.text.String())
	}
	return output.text.String()
}

// timeOfBatch returns the time up to which an older batch has the WAL.
func (g *grownCluster) timeOfBatch(number int) time.Time {
	return g.historyBegan.Add(historyLength / time.Duration(g.batches) * time.Duration(number)).Truncate(time.Second)
}

// olderRun is a backup that is yet to be written into the repository, and that the hosts remember.
type olderRun struct {
	id        string
	at        time.Time
	nextBatch int
	byNode    map[string]*state.StoringRun
}

func (g *grownCluster) recordOlderRuns() (runs []olderRun) {
	hosts, err := g.NewProcess(simulator.Fault{}, nil).Connect(g.hosts)
	g.check(err)
	for i := range g.backups - 1 {
		// The first two follow the same batch, so that the oldest is not needed for the WAL of the last week.
		run := olderRun{nextBatch: 1 + max(0, i-1)*(g.batches-1)/g.backups, byNode: map[string]*state.StoringRun{}}
		run.at = g.timeOfBatch(run.nextBatch - 1).Add(time.Duration(1+i%100) * time.Second)
		run.id = fmt.Sprintf("%s-%06x", run.at.Format(state.IDTime), i)
		for _, target := range g.hosts {
			machine, _ := hosts.Machine(target.Name)
			history, err := machine.RecordRun(g.t.Context(), "sim", run.id, run.at)
			g.check(err)
			run.byNode[target.Name] = history.LastRun(target.Name)
		}
		runs = append(runs, run)
	}
	return runs
}

// firstManifest decodes the first file in the repository that matches a pattern, and returns its path.
func firstManifest[T state.Backup | repository.WALManifest](g *grownCluster, pattern string) (manifest T, path string) {
	g.t.Helper()
	paths, err := filepath.Glob(filepath.Join("repository", pattern))
	if err != nil || len(paths) == 0 {
		g.t.Fatalf("the repository has no %s: %v", pattern, err)
	}
	text, err := os.ReadFile(paths[0])
	g.check(err)
	g.check(json.Unmarshal(text, &manifest))
	return manifest, paths[0]
}

// writeManifest replaces a file without changing the others to which it is linked.
func writeManifest[T state.Backup | repository.WALManifest](g *grownCluster, path string, manifest T, at time.Time) {
	text, err := json.MarshalIndent(manifest, "", "  ")
	g.check(err)
	g.check(os.RemoveAll(path))
	g.check(os.WriteFile(path, text, 0o600))
	g.check(os.Chtimes(path, at, at))
}

// addOlderBatches lets the stream begin a week earlier, and returns the batches that it adds.
func (g *grownCluster) addOlderBatches() (batches []state.WALBatch) {
	const pattern = "sim" + layout.WALDirSuffix + "/*/*/*.json"
	m, path := firstManifest[repository.WALManifest](g, pattern)
	dir, first := filepath.Dir(path), m.Batch.Start
	archive := filepath.Join(dir, m.Archive.Name)
	for i := range g.batches {
		start := first - state.LSN(g.batches-i)*m.Stream.SegmentBytes
		m.Batch = state.WALBatch{Start: start, End: start + m.Stream.SegmentBytes, Until: g.timeOfBatch(i)}
		name := fmt.Sprintf("%016X-%016X-%s", uint64(m.Batch.Start), uint64(m.Batch.End), m.Batch.Until.Format(state.IDTime))
		m.Archive.Name = layout.StoredFileName(name+".copy.tar", false)
		g.check(os.Link(archive, filepath.Join(dir, m.Archive.Name)))
		writeManifest(g, filepath.Join(dir, name+".json"), m, m.Batch.Until)
		batches = append(batches, m.Batch)
	}
	return batches
}

func (g *grownCluster) addOlderBackups(runs []olderRun, batches []state.WALBatch) {
	b, path := firstManifest[state.Backup](g, "sim/*/"+layout.ManifestName)
	for _, run := range runs {
		b.ID, b.TakenAt, b.UploadedAt, b.VerifiedAt, b.OpenedAt = run.id, run.at, run.at, run.at, run.at
		for i := range b.Data {
			d := &b.Data[i]
			if d.TakenAt = run.at; d.Run != nil {
				d.Run = run.byNode[d.Node]
			}
			for _, db := range d.Databases {
				db.WAL.End, db.WAL.EndedAt = batches[run.nextBatch].Start, run.at
			}
		}
		dir := filepath.Join("repository", "sim", b.ID)
		g.linkTree(filepath.Dir(path), dir)
		writeManifest(g, filepath.Join(dir, layout.ManifestName), b, run.at)
	}
}

func (g *grownCluster) linkTree(from, to string) {
	g.check(fs.WalkDir(os.DirFS(from), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir():
			return os.Mkdir(filepath.Join(to, name), 0o700)
		}
		return os.Link(filepath.Join(from, name), filepath.Join(to, name))
	}))
}

// addCopy declares a second repository with the contents of the first, and returns a function that removes it.
func (g *grownCluster) addCopy() (undo func()) {
	g.linkTree("repository", "repository-copy")
	undo = g.edit(`(?ms)^repository "backups"( \{.*?/repository)(".*?^\}\n)`, `${0}repository "copy"${1}-copy${2}`)
	g.edit(`(?m)^  repository *= "backups"`, `  copies = ["backups", "copy"]`)
	return undo
}

// declareDrain edits the block of the last node, which runs nothing, and returns a function that undoes that.
func (g *grownCluster) declareDrain() (undo func()) {
	return g.edit(`(?s)(node "`+nodeName(g.nodes-1)+`" .*?)"active"`, `${1}"drain"`)
}
