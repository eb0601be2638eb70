package observe

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/keepalive"
	"github.com/requeen/requeen/schema"
)

// world is what the fakes show.
type world struct {
	machines     map[string]*fakeMachine
	repositories map[string]*fakeRepository
}

// fakeMachine is a host. A nil function answers at once and well.
type fakeMachine struct {
	name     string
	connect  func(context.Context) error
	facts    facts
	probe    func(context.Context, probe) (facts, error)
	dial     error
	answers  bool
	patience time.Duration
	engine   *fakeEngine
	line     time.Duration // that the helper takes, a second at a time, before a socket can be reached
	log      time.Duration // that its raft log takes, a second at a time; 0: it has none

	mu     sync.Mutex
	probes []probe
	dials  []string
	took   time.Time
}

func (m *fakeMachine) Connect(ctx context.Context) error {
	if m.connect == nil {
		return nil
	}
	return m.connect(ctx)
}

func (m *fakeMachine) Answers() bool { return m.answers }

func (m *fakeMachine) IsBehindJump(context.Context) bool { return false }

func (m *fakeMachine) Patience() time.Duration { return m.patience }

func (m *fakeMachine) HostKey() string { return "SHA256:" + m.name }

func (m *fakeMachine) Probe(ctx context.Context, what probe) (facts, error) {
	m.mu.Lock()
	m.probes = append(m.probes, what)
	m.mu.Unlock()
	if m.probe != nil {
		return m.probe(ctx, what)
	}
	return m.facts, nil
}

// fakeConn leads to a machine's engine.
type fakeConn struct {
	net.Conn
	to *fakeEngine
}

// PrepareSocketRelay sends the helper, from its beginning where the last try was cut.
func (m *fakeMachine) PrepareSocketRelay(ctx context.Context) error {
	m.mu.Lock()
	line := m.line
	m.mu.Unlock()
	if line == 0 {
		return nil
	}
	for range line / time.Second {
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		m.mu.Lock()
		m.took = time.Now()
		m.mu.Unlock()
	}
	m.mu.Lock()
	m.line = 0
	m.mu.Unlock()
	return nil
}

func (m *fakeMachine) Took() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.took
}

// Read gets a byte.
func (fakeConn) Read([]byte) (int, error) { return 1, nil }

func (m *fakeMachine) DialSocket(ctx context.Context, path string) (net.Conn, error) {
	if err := m.PrepareSocketRelay(ctx); err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.dials = append(m.dials, path)
	if m.dial != nil {
		return nil, m.dial
	}
	return fakeConn{to: m.engine}, nil
}

func (m *fakeMachine) OpenLive(context.Context, string) (io.ReadCloser, error) {
	if m.log == 0 {
		return nil, errors.New("the fake has no directory")
	}
	return io.NopCloser(&slowLog{m.log}), nil
}

// slowLog gives a byte a second.
type slowLog struct{ left time.Duration }

func (s *slowLog) Read([]byte) (int, error) {
	if s.left <= 0 {
		return 0, io.EOF
	}
	time.Sleep(time.Second)
	s.left -= time.Second
	return 1, nil
}

// fakeEngine is what answers behind a socket.
type fakeEngine struct {
	info     state.Engine
	infoErr  error
	onInfo   func(context.Context) error
	swarm    state.Swarm
	swarmErr error
	onSwarm  func(context.Context) error
	arrives  time.Duration // that the account takes to come over the line
	key      []byte
	keyErr   error
	made     []state.Container
	madeErr  error
	running  []state.Container
	holds    []state.VolumeHolder
	volumes  []state.Volume

	mu        sync.Mutex
	keyAsked  int
	madeAsked int
	holdAsked int
	closed    int
	swarmedAt time.Time
}

// fakeClient is a client of the engine to which its dialer leads.
type fakeClient struct {
	dial   keepalive.DialFunc
	onRead func()
	to     atomic.Pointer[fakeEngine]
	conn   atomic.Pointer[net.Conn]
}

func (c *fakeClient) Info(ctx context.Context) (state.Engine, error) {
	conn, err := c.dial(ctx)
	if err != nil {
		return state.Engine{}, err
	}
	c.conn.Store(&conn)
	e := conn.(fakeConn).to
	c.to.Store(e)
	if e.onInfo != nil {
		if err := e.onInfo(ctx); err != nil {
			return state.Engine{}, err
		}
	}
	return e.info, e.infoErr
}

func (c *fakeClient) IsActiveWorker(ctx context.Context) (bool, error) {
	conn, err := c.dial(ctx)
	if err != nil {
		return false, err
	}
	e := conn.(fakeConn).to
	c.to.Store(e)
	return e.info.Active() && !e.info.ControlAvailable, e.infoErr
}

func (c *fakeClient) Swarm(ctx context.Context) (state.Swarm, error) {
	e := c.to.Load()
	e.mu.Lock()
	e.swarmedAt = time.Now()
	e.mu.Unlock()
	for range e.arrives / time.Second {
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return state.Swarm{}, ctx.Err()
		}
		if _, err := (*c.conn.Load()).Read(nil); err != nil {
			return state.Swarm{}, err
		}
		c.onRead()
	}
	if e.onSwarm != nil {
		if err := e.onSwarm(ctx); err != nil {
			return state.Swarm{}, err
		}
	}
	return e.swarm, e.swarmErr
}

func (c *fakeClient) UnlockKey(context.Context) ([]byte, error) {
	e := c.to.Load()
	e.keyAsked++
	return e.key, e.keyErr
}

func (c *fakeClient) Containers(context.Context) ([]state.Container, error) {
	e := c.to.Load()
	if e == nil {
		return nil, errors.New("the socket refuses")
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.madeAsked++
	return e.made, e.madeErr
}

func (c *fakeClient) Running(context.Context) ([]state.Container, error) {
	e := c.to.Load()
	return e.running, e.madeErr
}

func (c *fakeClient) Volume(_ context.Context, name string) (state.Volume, error) {
	e := c.to.Load()
	if e == nil {
		return state.Volume{}, errors.New("the socket refuses")
	}
	for _, v := range e.volumes {
		if v.Name == name {
			return v, nil
		}
	}
	return state.Volume{Name: name, Looked: state.Absent}, nil
}

func (c *fakeClient) VolumeHolders(context.Context) ([]state.VolumeHolder, error) {
	e := c.to.Load()
	if e == nil {
		return nil, errors.New("the socket refuses")
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.holdAsked++
	return e.holds, e.madeErr
}

func (c *fakeClient) Close() error {
	if e := c.to.Load(); e != nil {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.closed++
	}
	return nil
}

type fakeRepository struct {
	open    error
	list    func(context.Context) error
	backups []state.Backup
	lock    *state.Lock
	lockErr error
	cluster string
	closed  int

	first      *state.FirstUse
	unlockable bool
	tried      int
}

func (r *fakeRepository) URL() string { return "file:///shown" }

func (r *fakeRepository) ListWithNotes(ctx context.Context) ([]state.Backup, repository.Notes, error) {
	list, err := r.List(ctx)
	return list, repository.Notes{}, err
}

func (r *fakeRepository) List(ctx context.Context) ([]state.Backup, error) {
	if r.list != nil {
		if err := r.list(ctx); err != nil {
			return nil, err
		}
	}
	return r.backups, nil
}

func (r *fakeRepository) Proofs(context.Context) ([]state.Proof, error) { return nil, nil }

func (r *fakeRepository) ReadLock(context.Context) (*state.Lock, error) { return r.lock, r.lockErr }

func (r *fakeRepository) Room(context.Context) *state.Room { return nil }

func (r *fakeRepository) Usage(context.Context, time.Time) (*state.Usage, error) {
	return nil, errors.ErrUnsupported
}

func (r *fakeRepository) FirstUse() (*state.FirstUse, error) { return r.first, nil }

func (r *fakeRepository) NoConditionalWrites(context.Context) (bool, error) {
	r.tried++
	return r.unlockable, nil
}

func (r *fakeRepository) Close() error {
	r.closed++
	return nil
}

func (w *world) ports() ports {
	return ports{
		machine: func(name string) (machine, bool) {
			m, ok := w.machines[name]
			return m, ok
		},
		engine: func(_ string, transport keepalive.Transport) (engineAPI, error) {
			return &fakeClient{dial: transport.Dial, onRead: transport.OnRead}, nil
		},
		inspect: func(pem []byte) (string, string, string, time.Time, error) {
			if string(pem) == "broken" {
				return "", "", "", time.Time{}, errors.New("it is no PEM certificate")
			}
			return clusterID, "manager", string(pem), observedAt.Add(time.Hour), nil
		},
		repository: func(_ context.Context, cluster string, d schema.Repository, _ Options) (repositoryAPI, error) {
			r := w.repositories[d.Name]
			if r.open != nil {
				return nil, r.open
			}
			r.cluster = cluster
			return r, nil
		},
	}
}

func (m *fakeMachine) InspectPaths(context.Context, []string) host.PathReport {
	return host.PathReport{}
}

func (m *fakeMachine) NeedsReboot(context.Context) (bool, error) { return false, nil }

func (m *fakeMachine) FindDatabases(context.Context, string) (host.DatabaseReport, error) {
	return host.DatabaseReport{}, nil
}

func (m *fakeMachine) ReadFiles(context.Context, []string) map[string][]byte {
	return map[string][]byte{}
}

func (m *fakeMachine) MeasureSizes(context.Context, []string, time.Duration) map[string]int64 {
	return nil
}

func (m *fakeMachine) IdentifyDirectories(context.Context, []string, []host.ContainerMountSource) host.DirectoryIdentityReport {
	return host.DirectoryIdentityReport{}
}

func (m *fakeMachine) ListFiles(_ context.Context, dirs []string, _ time.Duration) []host.FileListing {
	return make([]host.FileListing, len(dirs))
}

func (m *fakeMachine) MeasureDirectories(context.Context, []string, time.Duration) []state.LocalCopy {
	return nil
}

func (m *fakeMachine) RegistryLogin(context.Context, string) string { return "" }

func (c *fakeClient) LookUpImageInRegistry(context.Context, string, string) (state.RegistryAnswer, error) {
	return state.RegistryAnswer{}, nil
}

func (c *fakeClient) FindContainerLayerLogs(_ context.Context, isWanted func(string) bool, _ ...string) ([]engine.ContainerLayerDatabaseLog, error) {
	if !isWanted("/srv/app.db") {
		return nil, nil
	}
	return []engine.ContainerLayerDatabaseLog{{Container: "task", Path: "/app/app.db-wal", IsContainerRunningOrPaused: true}}, nil
}

func (c *fakeClient) ListStorage(context.Context) (state.Storage, error) { return state.Storage{}, nil }

func (c *fakeClient) RunAsDatabaseUser(context.Context, state.LocalDatabase, []string, io.Writer) error {
	return errors.New("no database runs in this fake")
}

func (r *fakeRepository) WALStreams(context.Context) ([]state.WALStream, error) { return nil, nil }

func (m *fakeMachine) EngineConnections() *keepalive.Pool { return new(keepalive.Pool) }
