// Package effects makes the changes to hosts, Docker and repositories that a plan's steps ask for. It implements the
// ports through which package apply runs plans.
//
// The subpackages backup, recovery, shape, restore, schedule, wal and copyof have the same names as the packages that
// plan and run their steps. The subpackage drill performs restore drills. All of them share these packages:
//
//   - reach connects to hosts, engines, managers and repositories.
//   - keyring finds the unlock key.
//   - contents opens backups, and swarmcopy packs and unpacks a swarm directory.
//   - locks takes the locks of the cluster and of repositories.
//   - scaling stops and starts services and containers.
//
// No subpackage decides which step comes next, writes a journal, or prints. The unlock key is never in a result,
// and the plaintext of a swarm directory is only in memory-backed private storage.
package effects

import (
	"time"

	"github.com/requeen/requeen/internal/world/clusterlock"
	"github.com/requeen/requeen/internal/world/effects/backup"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/internal/world/effects/copyof"
	"github.com/requeen/requeen/internal/world/effects/drill"
	"github.com/requeen/requeen/internal/world/effects/keyring"
	"github.com/requeen/requeen/internal/world/effects/locks"
	"github.com/requeen/requeen/internal/world/effects/maintenance"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/effects/recovery"
	"github.com/requeen/requeen/internal/world/effects/restore"
	"github.com/requeen/requeen/internal/world/effects/scaling"
	"github.com/requeen/requeen/internal/world/effects/schedule"
	"github.com/requeen/requeen/internal/world/effects/shape"
	"github.com/requeen/requeen/internal/world/effects/wal"
)

// World bundles the effects of all subpackages for one run. Their methods may be called concurrently.
type World struct {
	Contents    *contents.Reader
	Locks       *locks.Locker
	Scaling     *scaling.Scaler
	Backups     *backup.Effects
	Recoveries  *recovery.Effects
	Shapes      *shape.Effects
	Restores    *restore.Effects
	Schedules   *schedule.Effects
	Drills      *drill.Effects
	Maintenance *maintenance.Effects
	WAL         *wal.Effects
	CopyHosts   *copyof.Effects
}

// New makes a World. Nothing is contacted.
func New(o reach.Options) *World {
	r := reach.New(o)
	keys := &keyring.Ring{Reach: r}
	w := &World{Contents: &contents.Reader{Reach: r, Keys: keys, Opened: &contents.Opened{}},
		Locks: &locks.Locker{Reach: r, Nonce: clusterlock.NewNonce()}, Scaling: &scaling.Scaler{Reach: r}, Schedules: &schedule.Effects{Reach: r}}
	w.Drills = &drill.Effects{Reach: r, Keys: keys, Contents: w.Contents}
	w.Backups = &backup.Effects{Reach: r, Keys: keys, Contents: w.Contents, Drills: w.Drills}
	w.Recoveries = &recovery.Effects{Reach: r, Keys: keys, Contents: w.Contents, Locks: w.Locks, Backups: w.Backups}
	w.Shapes = &shape.Effects{Reach: r, Keys: keys, Locks: w.Locks, Scaling: w.Scaling, Recoveries: w.Recoveries}
	w.Maintenance = &maintenance.Effects{Reach: r, Record: w.Shapes, Recoveries: w.Recoveries}
	w.WAL = &wal.Effects{Reach: r}
	w.Restores = &restore.Effects{Reach: r, Contents: w.Contents, Scaling: w.Scaling, Began: time.Now()}
	w.CopyHosts = &copyof.Effects{Reach: r, Restores: w.Restores}
	return w
}

// Knows shares the backups that another world has opened; nil has opened none.
func (w *World) Knows(other *World) {
	if other != nil {
		w.Contents.Opened = other.Contents.Opened
	}
}
