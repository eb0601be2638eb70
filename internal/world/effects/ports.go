package effects

import (
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/world/effects/backup"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/internal/world/effects/locks"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/effects/recovery"
	"github.com/requeen/requeen/internal/world/effects/restore"
	"github.com/requeen/requeen/internal/world/effects/scaling"
)

// These types combine the effects of several subpackages, because some ports span more than one.
type (
	archive struct {
		*backup.Effects
		*locks.Locker
		*contents.Reader
	}
	data struct {
		*backup.Effects
		*scaling.Scaler
	}
	restorer struct {
		*restore.Effects
		*scaling.Scaler
	}
	recoverer struct {
		*recovery.Effects
		restorer
	}
)

// Ports returns the implementations of the ports that make changes. The caller adds the observer, the clock and the
// event sink.
func (w *World) Ports() ports.Ports {
	restores := restorer{w.Restores, w.Scaling}
	return ports.Ports{
		Hosts:        w.Backups,
		Archive:      archive{w.Backups, w.Locks, w.Contents},
		Locker:       w.Locks,
		Recoverer:    recoverer{Effects: w.Recoveries, restorer: restores},
		Shaper:       w.Shapes,
		Maintainer:   w.Maintenance,
		WALKeeper:    w.WAL,
		CopyHosts:    w.CopyHosts,
		Scheduler:    w.Schedules,
		Objects:      w.Restores,
		Data:         data{Effects: w.Backups, Scaler: w.Scaling},
		Undos:        w.Backups,
		Stopper:      w.Scaling,
		Applications: w.Restores,
		Containers:   restores,
		Operator:     reach.LocalMachine{},
	}
}
