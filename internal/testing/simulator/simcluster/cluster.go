// Package simcluster is a Docker Swarm in memory, with its hosts and a storage for backups. It implements the
// dependencies of requeen's commands, and must run inside a testing/synctest bubble.
//
//   - swarm.go and agent.go run swarmkit's control loops, and turn tasks into containers.
//   - api_*.go serve Docker's HTTP API to requeen's real client. docker.go is the docker command.
//   - machine*.go implement host.Machine in place of ssh, the shell scripts, the helper and restic.
//   - database.go, wal*.go and dumps.go answer the commands that requeen runs in PostgreSQL's containers.
//   - process.go counts a command's outside calls, and injects failures.
//
// Drills, auto-lock, networks, secrets in use and missing images are not simulated.
package simcluster

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/testing/simulator"
)

// Cluster is a set of hosts, and the swarms that they have formed.
type Cluster struct {
	// BeforeStop, if set, is called when a task's container is stopped gracefully. It returns the name of a last file
	// that the task writes, or "". It must not call the cluster.
	BeforeStop func(simulator.Task) string
	// PlacesAtRandom leaves ties among nodes to the scheduler. Repeatable placement is too costly for hundreds of hosts.
	PlacesAtRandom bool

	// mu guards everything. Nobody sleeps or calls back into requeen while holding it.
	mu         sync.Mutex
	scratch    string
	hosts      []*machine
	swarms     []*swarm
	share      *inode
	storage    *storage
	preferred  string
	lastNumber int
	changed    chan struct{}
	closed     chan struct{}

	databaseStarts int
	writesWAL      bool
	runsRestic     bool
}

// New returns a cluster without hosts. It writes raft files into the scratch directory.
func New(scratch string) *Cluster {
	c := &Cluster{scratch: scratch, share: newDirectory(), storage: &storage{objects: map[string]object{}, packContents: map[string]string{}},
		changed: make(chan struct{}, 1), closed: make(chan struct{})}
	go c.runAgents()
	return c
}

// Close stops all goroutines of the cluster.
func (c *Cluster) Close() (err error) {
	close(c.closed)
	for _, s := range c.swarms {
		err = errors.Join(err, s.Stop())
	}
	return err
}

// lock takes the mutex for a change. The returned function releases it, and wakes the agents.
func (c *Cluster) lock() (unlock func()) {
	c.mu.Lock()
	return func() {
		c.mu.Unlock()
		c.wakeAgents()
	}
}

// newID returns 64 hexadecimal digits. The sequence of IDs is the same in every cluster.
func (c *Cluster) newID() string {
	c.lastNumber++
	return digest(fmt.Sprint(c.lastNumber))
}

func digest(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }

func (c *Cluster) host(nameOrAddress string) *machine {
	return lists.Find(c.hosts, func(m *machine) bool { return m.name == nameOrAddress || m.address == nameOrAddress })
}

// AddHost boots a host that is in no swarm, and returns its address.
func (c *Cluster) AddHost(name string) string {
	defer c.lock()()
	const hostsPerNetwork = 240
	network := []string{"192.0.2", "198.51.100"}[len(c.hosts)/hostsPerNetwork]
	m := c.newMachine(name, fmt.Sprintf("%s.%d", network, 11+len(c.hosts)%hostsPerNetwork)) // only a name: nothing dials it
	c.hosts = append(c.hosts, m)
	return m.address
}

// Join adds a host to the swarm. The first host creates the swarm.
func (c *Cluster) Join(name string, isManager bool) error {
	defer c.lock()()
	if len(c.swarms) == 0 {
		c.host(name).createSwarm(nil)
		return nil
	}
	return c.host(name).join(c.swarms[len(c.swarms)-1], isManager)
}

// PowerOff stops a host at once. Its disk stays.
func (c *Cluster) PowerOff(name string) {
	defer c.lock()()
	m := c.host(name)
	m.stopEngine()
	m.isUp = false
}

// StopDocker stops a host's Docker daemon. The host stays reachable.
func (c *Cluster) StopDocker(name string) {
	defer c.lock()()
	c.host(name).stopEngine()
}

// PowerOn boots a host again.
func (c *Cluster) PowerOn(name string) {
	defer c.lock()()
	c.host(name).boot()
}

// Reinstall replaces a host by an empty one with the same name and address.
func (c *Cluster) Reinstall(name string) {
	defer c.lock()()
	m := c.host(name)
	*m = *c.newMachine(m.name, m.address)
}

// WipeSwarmDirectory removes a host's swarm state, and restarts its engine. Its volumes stay.
func (c *Cluster) WipeSwarmDirectory(name string) {
	defer c.lock()()
	m := c.host(name)
	for _, o := range m.containers {
		if o.taskID() != "" {
			m.stopContainer(o)
		}
	}
	m.node = nodeState{}
}

// SetHostname changes the name that a host reports. The cluster's methods still take its first name.
func (c *Cluster) SetHostname(name, hostname string) {
	defer c.lock()()
	c.host(name).hostname = hostname
}

// ExchangeAddresses gives each of two hosts the address of the other.
func (c *Cluster) ExchangeAddresses(name, other string) {
	defer c.lock()()
	a, b := c.host(name), c.host(other)
	a.address, b.address = b.address, a.address
}

// MakeDirectory is mkdir -p on a host.
func (c *Cluster) MakeDirectory(name, dir string) {
	defer c.lock()()
	c.host(name).makeDirectory(dir)
}

// WriteFile writes a file into an existing directory of a host.
func (c *Cluster) WriteFile(name, file, content string) {
	defer c.lock()()
	c.host(name).find(path.Dir(file)).write(path.Base(file), content)
}

// SetDirectoryIdentity gives a directory the inode number and the birth time that a frozen record has of it.
func (c *Cluster) SetDirectoryIdentity(name, dir string, inodeNumber int64, born time.Time) {
	defer c.lock()()
	found := c.host(name).find(dir)
	found.number, found.born = inodeNumber, born
}

// SetShareMounted mounts or unmounts the share at simulator.SharePath. Running containers keep what they have mounted.
func (c *Cluster) SetShareMounted(name string, isMounted bool) {
	defer c.lock()()
	m := c.host(name)
	m.root.makeAll(simulator.SharePath)
	m.hasShare = isMounted
}

// CopyDirectory replaces a directory by a copy of the one at the same path, on another host or on the same.
func (c *Cluster) CopyDirectory(from, to, dir string) {
	defer c.lock()()
	source := c.host(from).find(dir)
	c.host(to).remove(dir)
	target := c.host(to).makeDirectory(dir)
	for name, file := range source.files() {
		target.write(name, file.content).modified = file.modified
	}
}

// SetStorageDown makes every call to the storage of backups fail, or work again.
func (c *Cluster) SetStorageDown(isDown bool) {
	defer c.lock()()
	c.storage.isDown = isDown
}

// Prefer makes a host the least busy one, so that the scheduler chooses it among otherwise equal nodes.
func (c *Cluster) Prefer(name string) {
	defer c.lock()()
	c.preferred = name
}

// Settle lets enough time pass for the swarm to notice a dead node and to finish a rolling update.
func (*Cluster) Settle() { time.Sleep(45 * time.Second) }

// Wait lets time pass.
func (*Cluster) Wait(d time.Duration) { time.Sleep(d) }

// Image returns the image of a database server, or of a process that only waits.
func (*Cluster) Image(isDatabase bool) string {
	if isDatabase {
		return "localhost/postgres:17"
	}
	return "localhost/app:1"
}

// Tasks lists the running tasks.
func (c *Cluster) Tasks() (tasks []simulator.Task) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range c.hosts {
		for _, o := range m.containers {
			if o.isRunning && o.taskID() != "" {
				tasks = append(tasks, m.task(o))
			}
		}
	}
	return tasks
}

func (m *machine) task(o *container) simulator.Task {
	return simulator.Task{ID: o.id, Service: o.labels[serviceLabel], Host: m.name, Files: o.data().fileNames()}
}

// Write has a task create files in its first writable mount.
func (c *Cluster) Write(t simulator.Task, names ...string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range names {
		c.write(c.host(t.Host).container(t.ID), name)
	}
}

// Remove has a task delete files at the top of its first writable mount.
func (c *Cluster) Remove(t simulator.Task, names ...string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range names {
		c.remove(c.host(t.Host).container(t.ID), name)
	}
}

// Files lists the absolute paths of all files that a host sees.
func (c *Cluster) Files(name string) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.host(name)
	files := lists.Map(m.root.fileNames(), func(file string) string { return "/" + file })
	if !m.hasShare {
		return files
	}
	return slices.Concat(files, lists.Map(c.share.fileNames(), func(file string) string { return simulator.SharePath + "/" + file }))
}

// must ends the simulation after an error that only a bug of the simulator can cause.
func must(err error) {
	if err != nil {
		panic(err)
	}
}

func mustGet[T any](value T, err error) T {
	must(err)
	return value
}
