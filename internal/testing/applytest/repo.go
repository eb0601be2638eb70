package applytest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sort"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
)

type repo struct {
	backups map[string]state.Backup
	partial map[string]bool
	apps    map[string]map[string]App // that the backups hold, by their IDs
	stores  map[string]*state.Store   // the same as a plan sees it, in a world with images
	last    uint64                    // the highest lock number ever
	lock    *lock
	away    string    // why it can't be used, "" where it can
	since   time.Time // when that changed
	full    bool      // nothing can be stored in it; there is room for a lock
}

type lock struct {
	p     *Process
	r     *repo
	info  state.Lock
	gone  chan struct{}
	still bool // its heartbeat could not be written for too long
}

// SetFull fills a repository, or makes room in it.
func (w *World) SetFull(name string, full bool) { w.repos[name].full = full }

func sorted(m map[string]*repo) []string {
	var names []string
	for n := range m {
		names = append(names, n)
	}
	sort.Strings(names)
	return names
}

func (r *repo) state(name string) state.Repository {
	s := state.Repository{Name: name, URL: "file:///backups", Looked: state.Present}
	if err := r.there(name); err != nil {
		s.Looked, s.Problem = state.Absent, &state.Problem{Text: err.Error()}
		return s
	}
	for _, b := range r.backups {
		s.Backups = append(s.Backups, b)
	}
	sort.Slice(s.Backups, func(i, j int) bool { return s.Backups[i].ID > s.Backups[j].ID })
	if r.lock != nil {
		info := r.lock.info
		s.Lock = &info
	}
	return s
}

// Lock takes a repository's lock; that of a dead process is taken over once it
// has been dead for LockLife.
func (p *Process) Lock(_ context.Context, name, digest string, least uint64) (l ports.Lock, err error) {
	w := p.w
	err = w.call("Lock", "", func() error {
		r := w.repos[name]
		if err := r.there(name); err != nil {
			return err
		}
		now := w.Clock.Now()
		if h := r.lock; h != nil && !h.still && (!h.p.dead || now.Sub(h.p.diedAt) < w.LockLife) {
			return &ports.HeldError{Repository: name, Lock: h.info}
		}
		if w.Faults.NoRoomToLock {
			return fmt.Errorf("%w: no space left on device", ports.ErrRepositoryFull)
		}
		r.last = max(r.last, least) + 1
		gone := make(chan struct{})
		p.lost = append(p.lost, gone)
		p.taken++
		r.lock = &lock{p: p, r: r, gone: gone, info: state.Lock{Number: r.last, Owner: fmt.Sprint("process ", p.id), Run: digest, CreatedAt: now, Cluster: !p.unlocked}}
		l = r.lock
		return nil
	})
	if err != nil && l != nil { // a lock whose answer is lost is taken back
		w.repos[name].lock, l = nil, nil
	}
	return l, err
}

func (l *lock) Number() uint64 { return l.info.Number }

func (l *lock) Lost() <-chan struct{} { return l.gone }

func (l *lock) Check(context.Context) error {
	return l.p.w.call("Check", "", func() error {
		if l.r.lock != l {
			return errors.New("the lock is another run's")
		}
		return l.r.there("of the lock")
	})
}

func (l *lock) Release(context.Context) error {
	return l.p.w.call("Release", "", func() error {
		if err := l.r.there("of the lock"); err != nil {
			return err
		}
		if l.r.lock == l {
			l.r.lock = nil
		}
		return nil
	})
}

// Seize lets another run hold a repository's lock.
func (w *World) Seize(name, digest string) {
	r := w.repos[name]
	r.last++
	r.lock = &lock{p: w.Process(), r: r, gone: make(chan struct{}),
		info: state.Lock{Number: r.last, Owner: "somebody else", Run: digest, CreatedAt: w.Clock.Now()}}
}

// Find finds a backup by ID.
func (p *Process) Find(_ context.Context, name, id string) (b state.Backup, found bool, err error) {
	err = p.w.call("Find", "", func() error {
		r := p.w.repos[name]
		b, found = r.held(id)
		return r.there(name)
	})
	return b, found, err
}

// Store makes a copy a backup, in stages that can be cut.
func (p *Process) Store(ctx context.Context, q ports.StoreRequest, progress func(ports.StoreProgress)) (b state.Backup, err error) {
	w, name, id := p.w, q.Run.Repository, q.Run.ID
	stage := func(s string, f func() error) error {
		progress(ports.StoreProgress{Stage: s, Total: 10})
		w.Clock.Advance(2 * time.Second)
		if err := ctx.Err(); err != nil {
			return err
		}
		return w.call("Store."+s, q.Run.Node, func() error {
			if err := w.repos[name].there(name); err != nil {
				return err
			}
			return f()
		})
	}
	r := w.repos[name]
	err = errors.Join(stage("fetch", func() error {
		if w.Faults.Occupied {
			return &ports.OccupiedError{Err: errors.New("a retention policy keeps what is there")}
		}
		delete(r.partial, id)
		run, ok := w.host(q.Run.Node).runs[id]
		if !ok {
			return fmt.Errorf("%s: no copy of %s", q.Run.Node, id)
		}
		b = w.manifest(q, run)
		for _, d := range q.Data {
			if w.disturbed[d.Data.ID()] && d.Data.Consistency == state.DataQuiesced {
				w.violate("%s is said to be of one moment, and was read while its service ran", d.Data.ID())
			}
			b.Data = append(b.Data, d.Data.Public())
			if !d.Data.Missing {
				b.Stored = append(b.Stored, d.Object)
			}
		}
		r.keepServices(id, run.apps)
		w.keepContainers(&b, q.Containers)
		w.keepStore(r, &b, q.Nodes)
		return nil
	}))
	if err == nil {
		err = stage("prove", func() error {
			if w.Faults.Unreadable || b.Raft.Index < q.MinIndex {
				return &ports.UnreadableError{Node: q.Run.Node, Err: errors.New("the log has a gap")}
			}
			if run := w.host(q.Run.Node).runs[id]; w.Autolock && run.Live && run.key != w.key {
				return &ports.UnreadableError{Node: q.Run.Node, Err: errors.New("the unlock key was rotated after the copy was made")}
			}
			return nil
		})
	}
	if err == nil {
		err = stage("store", func() error {
			if w.Faults.Full || r.full {
				return errors.New("no space left in the bucket")
			}
			r.part(id)
			return nil
		})
	}
	if err == nil {
		err = stage("manifest", func() error {
			delete(r.partial, id)
			b.UploadedAt = w.Clock.Now()
			r.backups[id] = b
			return nil
		})
	}
	return b, err
}

// Copy copies a backup in stages that can be cut.
func (p *Process) Copy(ctx context.Context, q ports.CopyRequest, progress func(ports.StoreProgress)) (b state.Backup, err error) {
	w := p.w
	stage := func(name string, f func(from, to *repo) error) error {
		progress(ports.StoreProgress{Stage: ports.StageStore, Total: 10})
		if err := ctx.Err(); err != nil {
			return err
		}
		return w.call("Copy."+name, "", func() error {
			from, to := w.repos[q.From], w.repos[q.Repository]
			if err := errors.Join(from.there(q.From), to.there(q.Repository)); err != nil {
				return err
			}
			return f(from, to)
		})
	}
	err = stage("objects", func(from, to *repo) error {
		var there bool
		if b, there = from.backups[q.ID]; !there || b.SwarmID != q.SwarmID || b.Backup != q.Backup {
			return fmt.Errorf("%s is not there", q.ID)
		}
		if to.lock == nil || to.lock.p != p {
			w.violate("%s is copied without the lock", q.ID)
		}
		if to.full {
			return errors.New("no space left in the bucket")
		}
		to.part(q.ID)
		return nil
	})
	if err != nil {
		return b, err
	}
	return b, stage("manifest", func(from, to *repo) error {
		delete(to.partial, q.ID)
		to.backups[q.ID] = b
		to.keepServices(q.ID, from.apps[q.ID])
		return nil
	})
}

// Remove removes a backup in stages that can be cut.
func (p *Process) Remove(_ context.Context, q ports.Removal) (removed bool, err error) {
	w, r := p.w, p.w.repos[q.Repository]
	err = w.call("Remove.manifest", "", func() error {
		if err := r.there(q.Repository); err != nil {
			return err
		}
		for _, id := range append([]string{q.Keeps}, q.Holders...) {
			if k, there := r.backups[id]; !there || k.Problem != nil || k.Verified == "" || len(k.Suspect) > 0 || k.SwarmID != q.SwarmID || k.Backup != q.Backup {
				return &ports.NotKeptError{ID: id, Reason: "it is not there"}
			}
		}
		if (r.lock == nil || r.lock.p != p) && !p.holdsCluster() {
			w.violate("%s is removed without the lock", q.ID)
		}
		b, there := r.backups[q.ID]
		switch {
		case q.ID == q.Keeps || there && (b.SwarmID != q.SwarmID || b.Backup != q.Backup):
			return fmt.Errorf("%s is not to be removed", q.ID)
		case there:
			removed = true
			r.part(q.ID)
			delete(r.backups, q.ID)
		}
		return nil
	})
	if err != nil {
		return removed, err
	}
	return removed, w.call("Remove.objects", "", func() error {
		delete(r.partial, q.ID)
		return r.there(q.Repository)
	})
}

// Sweep removes what has no manifest.
func (p *Process) Sweep(_ context.Context, name string) error {
	return p.w.call("Sweep", "", func() error {
		if err := p.w.repos[name].there(name); err != nil {
			return err
		}
		p.w.repos[name].partial = nil
		return nil
	})
}

// heartbeatLasts is for how long a run keeps a lock whose heartbeat it can't write.
const heartbeatLasts = 60 * time.Second

// SetAway takes a repository away, as a file system that is not mounted or a server that
// refuses does; with "" it is back.
func (w *World) SetAway(name, why string) {
	w.repos[name].away, w.repos[name].since = why, w.Clock.Now()
}

// there is an error where the repository can't be used.
func (r *repo) there(name string) error {
	switch {
	case r == nil:
		return fmt.Errorf("repository %s: no such bucket", name)
	case r.away != "":
		return fmt.Errorf("repository %s: %s", name, r.away)
	}
	return nil
}

func (r *repo) held(id string) (b state.Backup, found bool) {
	if r != nil && r.away == "" {
		b, found = r.backups[id]
	}
	return b, found
}

// beat lets a run lose the lock whose heartbeat it can't write.
func (r *repo) beat(now time.Time) {
	if l := r.lock; l != nil && r.away != "" && !l.still && !now.Before(r.since.Add(heartbeatLasts)) {
		l.still = true
		l.p.drop(l.gone)
	}
}

// keepServices lets a backup hold them.
func (r *repo) keepServices(id string, held map[string]App) {
	if r.apps == nil {
		r.apps = map[string]map[string]App{}
	}
	r.apps[id] = held
}

// part marks an ID as one that objects are there of, without a manifest.
func (r *repo) part(id string) {
	if r.partial == nil {
		r.partial = map[string]bool{}
	}
	r.partial[id] = true
}

// DropBackup takes a backup out of a repository, as somebody else would.
func (w *World) DropBackup(name, id string) { delete(w.repos[name].backups, id) }

// Backups are the IDs of what a repository holds, sorted.
func (w *World) Backups(name string) []string { return slices.Sorted(maps.Keys(w.repos[name].backups)) }

// Kept are the backups in each repository, also in one that is away.
func (w *World) Kept() map[string][]state.Backup {
	all := map[string][]state.Backup{}
	for name, r := range w.repos {
		all[name] = slices.Collect(maps.Values(r.backups))
	}
	return all
}

func consistency(r state.HostRun) string {
	if r.Live {
		return state.CopyLive
	}
	return state.CopyStopped
}

func (w *World) manifest(q ports.StoreRequest, r *run) state.Backup {
	now := w.Clock.Now()
	var suspect []string
	if w.Faults.Emptied && !q.Emptied {
		suspect = []string{"it holds 0 services, secrets and configs, the backup before held 20"}
	}
	return state.Backup{ID: q.Run.ID, FormatVersion: 1, ToolVersion: q.ToolVersion, Suspect: suspect, Kind: state.KindRegular, Cluster: q.Run.Cluster,
		Backup: q.Run.Backup, SwarmID: q.Run.SwarmID, Epoch: w.host(q.Run.Node).epoch, Node: q.Run.Node, NodeID: q.Run.NodeID, Address: q.Address,
		EngineVersion: q.EngineVersion, Consistency: consistency(q.Status), TakenAt: q.TakenAt(), Verified: "raft", VerifiedAt: now,
		Autolocked: w.Autolock, Raft: state.RaftReport{Index: r.index, Commit: r.index, ClusterID: SwarmID, NodeID: q.Run.NodeID},
		Stored: []state.StoredObject{{Name: "swarm.tar.zst.age", Size: 10}}}
}

// AddBackup puts a verified backup of the label into a repository, as somebody
// else would.
func (w *World) AddBackup(name, label, id string) {
	w.repos[name].backups[id] = state.Backup{ID: id, FormatVersion: 1, Kind: state.KindRegular, Cluster: ClusterName, Backup: label,
		SwarmID: SwarmID, Node: "m3", NodeID: "node3", Consistency: "stopped", TakenAt: w.Clock.Now(), UploadedAt: w.Clock.Now(),
		Verified: "raft", VerifiedAt: w.Clock.Now(), Autolocked: w.Autolock, Raft: state.RaftReport{Index: w.Index},
		Stored: []state.StoredObject{{Name: "swarm.tar.zst.age", Size: 10}}}
}

// FreeDeadLocks removes the locks of dead processes, as time does.
func (w *World) FreeDeadLocks() {
	for _, r := range w.repos {
		if r.lock != nil && r.lock.p.dead {
			r.lock = nil
		}
	}
	maps.DeleteFunc(w.swarmLocks, func(_ string, l *clusterLock) bool { return l.p.dead })
}

// Held are the repositories whose lock a living process has.
func (w *World) Held() []string {
	var names []string
	for _, name := range sorted(w.repos) {
		if l := w.repos[name].lock; l != nil && !l.p.dead {
			names = append(names, name)
		}
	}
	return names
}

// SetLockNumber lets a repository have given out lock numbers up to n.
func (w *World) SetLockNumber(name string, n uint64) { w.repos[name].last = n }
