package applytest

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
)

// SwarmID is the ID of the fake swarm.
const SwarmID = "swarm1"

// ClusterName is the cluster block's label.
const ClusterName = "prod"

// Faults are what goes wrong in the world, until it is mended.
type Faults struct {
	DieAfter   state.Phase // the next unit ends once it has reached this phase
	FailCopy   bool        // the next unit fails while it copies
	FailStart  bool        // the next unit fails after its copy, with the engine started
	NeverReady bool        // the swarm goes on to see a manager as down whose engine runs
	Unseen     bool        // so it does until the engine is restarted
	NotIntact  bool        // something starts the engine while the next unit copies
	Unreadable bool        // copies do not verify
	Occupied   bool        // storages keep what a cut try left
	Full       bool        // the repository has no room
	Unreached  map[string]bool
	Broken     map[string]bool     // hosts whose engines do not start
	Behind     map[string]uint64   // how many entries a manager's log lacks, having been off for long
	Unready    map[string]bool     // hosts that can't be made ready for a backup
	Answers    []string            // addresses of managers that answer though they were taken for lost
	AnswersTo  map[string][]string // such addresses, by the one node to which they answer
	Lacks      string              // what a new cluster lacks of its source
	Upgraded   string              // the version that the engines have now
	Emptied    bool                // the swarm holds far less than the backups before

	NoRoomToLock bool // the repository has no room for a lock either

	Undelivered  bool   // a rotated unlock key can't be brought to its place
	FailingCheck string // the command that does not succeed

	JoinFails   string          // the next join is given up by its engine, which says this
	UpdateStops string          // the word at which the next update of a service stops
	NeverEmpty  bool            // a drained node keeps its tasks
	Walled      map[string]bool // from these hosts no manager can be connected to

	JoinsGivenUp int // so many of the next joins of recoveries are given up by their engines
	NoLeader     int // so many of the next calls that change an entry find no leader
}

// World is a fake swarm with its hosts and repositories. Set its fields before
// the run.
type World struct {
	Clock      *Clock
	Autolock   bool
	Index      uint64        // the raft index
	LockLife   time.Duration // how long a dead process's lock stays held; 0: seen at once to be dead
	DownMax    time.Duration // the hosts' rescue timers
	Faults     Faults
	Scheduling Scheduling
	Objects    Objects // single objects of the swarm
	// Hook is called before and after each call of a port, and between the
	// stages of a store. An error is given to the caller, after the effect
	// where the stage is After; a panic is the end of the process.
	Hook func(Call) error

	mu         sync.Mutex
	calls      int
	hosts      []*host
	repos      map[string]*repo
	epochs     map[string][]string // the node IDs that vote in the swarm of each epoch
	stops      int
	violations []string
	processes  int
	clusterLocks
	finish
	shaped
	appData

	// Unread are the data sources, by ID, that can't be read.
	Unread map[string]bool
	// Lingering are the services whose tasks do not end.
	Lingering map[string]bool
	// ScaledUp is the service that somebody scales up while data is read.
	ScaledUp string
	commands []string
	holders  map[string][]state.PlaceholderContainerOwner // by node
}

// The stages of a call.
const (
	Before = "before"
	After  = "after"
)

// Call is one call of a port.
type Call struct {
	N     int // from 1, over all stages
	Port  string
	Stage string
	Node  string
}

// New makes a healthy swarm of so many managers, m1 … , of which m1 leads, and
// a repository "offsite".
func New(managers int) *World {
	w := &World{
		Clock: NewClock(time.Date(2026, 3, 1, 3, 0, 0, 0, time.UTC)),
		Index: 100, DownMax: 120 * time.Second, repos: map[string]*repo{}, epochs: map[string][]string{}, holders: map[string][]state.PlaceholderContainerOwner{},
		appData: appData{disturbed: map[string]bool{}},
	}
	for i := 1; i <= managers; i++ {
		w.hosts = append(w.hosts, &host{
			name: fmt.Sprintf("m%d", i), nodeID: fmt.Sprintf("node%d", i), machine: fmt.Sprintf("machine%d", i),
			address: fmt.Sprintf("10.0.0.1%d", i), leader: i == 1, up: true, runs: map[string]*run{}, part: part{availability: "drain"},
			disk: disk{certificates: true, raft: true, stateFile: true},
		})
		w.epochs[""] = append(w.epochs[""], fmt.Sprintf("node%d", i))
	}
	w.AddRepository("offsite")
	return w
}

// AddRepository adds an empty repository.
func (w *World) AddRepository(name string) { w.repos[name] = &repo{backups: map[string]state.Backup{}} }

// DropRepository takes a repository out of the configuration.
func (w *World) DropRepository(name string) { delete(w.repos, name) }

// Process is one run of the program in the world: its locks live as long as it.
type Process struct {
	w       *World
	id      int
	diedAt  time.Time
	dead    bool
	Events  []ports.Event
	OnEvent func(ports.Event)
	// prepared are the recoveries whose directory this process has made.
	prepared map[string]bool
	lost     []chan struct{}
	fencing  sync.Mutex
	filling  sync.Mutex
	taken    int
	// locksCluster tells that the process has asked for the cluster's lock.
	locksCluster bool
	// unlocked tells that no manager gave it then.
	unlocked bool
}

// Process starts a process.
func (w *World) Process() *Process {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.processes++
	return &Process{w: w, id: w.processes}
}

// Kill ends the process: its heartbeats stop.
func (p *Process) Kill() {
	p.dead, p.diedAt = true, p.w.Clock.Now()
}

// Locks is how many repositories' locks the process was ever given.
func (p *Process) Locks() int { return p.taken }

// LoseLocks lets another run take over the process's locks.
func (p *Process) LoseLocks() {
	for _, c := range p.lost {
		close(c)
	}
	p.lost = nil
}

// drop lets one lock be lost.
func (p *Process) drop(gone chan struct{}) {
	if i := slices.Index(p.lost, gone); i >= 0 {
		p.lost = slices.Delete(p.lost, i, i+1)
		close(gone)
	}
}

// Ports are the world as the process sees it.
func (p *Process) Ports() ports.Ports {
	return ports.Ports{Observer: p, Hosts: p, Archive: p, Locker: p, Recoverer: p, Shaper: p, Scheduler: p, Objects: p, Data: p, Stopper: p, Applications: p, Containers: p, Operator: p, Clock: p.w.Clock, Sink: p}
}

// Event keeps an event.
func (p *Process) Event(e ports.Event) {
	p.Events = append(p.Events, e)
	if p.OnEvent != nil {
		p.OnEvent(e)
	}
}

// call runs one call of a port between its hooks.
func (w *World) call(port, node string, f func() error) error {
	return w.callOnce(holds(nil), port, node, f)
}

// holds is what a host asks before it stops its engine; nil: it asks nobody.
func holds(confirm func(context.Context) error) func() error {
	return func() error {
		if confirm == nil {
			return nil
		}
		return confirm(context.Background())
	}
}

// callOnce makes the call once the run has confirmed it to the host that it has reached.
func (w *World) callOnce(confirmed func() error, port, node string, f func() error) error {
	if err := w.point(port, Before, node); err != nil {
		return err
	}
	if w.Faults.Unreached[node] || w.dead(port, node) {
		return fmt.Errorf("%s: connection timed out", node)
	}
	if err := confirmed(); err != nil {
		return err
	}
	w.mu.Lock()
	w.advance()
	err := f()
	w.mu.Unlock()
	if err != nil {
		return err
	}
	return w.point(port, After, node)
}

// dead tells whether a call needs a machine that is off. Of some calls the node is the one
// that others are asked about.
func (w *World) dead(port, node string) bool {
	h := w.host(node)
	return h != nil && h.off && port != "Reachable" && port != "Joined" && port != "NotReady"
}

func (w *World) point(port, stage, node string) error {
	w.calls++
	if w.Hook == nil {
		return nil
	}
	return w.Hook(Call{N: w.calls, Port: port, Stage: stage, Node: node})
}

// Calls is how many points the hook was called at.
func (w *World) Calls() int { return w.calls }

// ResetCalls counts the hook's points from the beginning again.
func (w *World) ResetCalls() { w.calls = 0 }

func (w *World) host(name string) *host {
	for _, h := range w.hosts {
		if h.name == name {
			return h
		}
	}
	return nil
}

func (w *World) violate(format string, args ...any) {
	w.violations = append(w.violations, fmt.Sprintf(format, args...))
}

// Clock is an ports.Clock that moves only when somebody waits on it.
type Clock struct {
	mu    sync.Mutex
	now   time.Time
	slept time.Duration
}

// NewClock makes a clock that shows t.
func NewClock(t time.Time) *Clock { return &Clock{now: t} }

// Now is what the clock shows.
func (c *Clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

// After moves the clock by d and gives a channel that has fired.
func (c *Clock) After(d time.Duration) <-chan time.Time {
	c.Advance(d)
	fired := make(chan time.Time, 1)
	fired <- c.Now()
	return fired
}

// Sleep lets the machine sleep: its clock goes on, and its runs don't.
func (c *Clock) Sleep(d time.Duration) {
	c.Advance(d)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.slept += d
}

// Slept is how long it has slept in all.
func (c *Clock) Slept() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.slept
}

// Advance moves the clock.
func (c *Clock) Advance(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(d)
}
