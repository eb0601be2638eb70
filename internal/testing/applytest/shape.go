package applytest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
)

// How long what changes a swarm's shape takes to be so, and an engine to hear of it.
const (
	roleTakes        = 1 * time.Second
	hearTakes        = 1 * time.Second
	certificateTakes = 6 * time.Second // that of a worker, for a manager that was demoted
	joinTakes        = 2 * time.Second
	downTakes        = 3 * time.Second
	drainTakes       = 2 * time.Second
	electTakes       = 2 * time.Second
	forceTakes       = 3 * time.Second
)

// shaped is what of the swarm's shape is no host's.
type shaped struct {
	left          []state.SwarmNode // entries whose host has gone
	joins         int
	createdAs     string
	electingUntil time.Time
	services      map[string]*service
	settings      state.SwarmSettings
}

// part is how a host takes part in the swarm.
type part struct {
	out           bool // in no swarm, as it is to be
	worker        bool
	becomes       string // the role that it is about to take on
	becomesAt     time.Time
	controlsUntil time.Time // its engine says until then that it is a manager
	certifiedAt   time.Time // when it gets the certificate of a worker
	labels        map[string]string
	availability  string
	tasks         int
	advertised    string // in place of its address
	downAt        time.Time
	drainedAt     time.Time
}

type service struct {
	marks       []string // of every update with force
	convergesAt time.Time
	stopped     string
}

// AddHost adds a host whose engine is in no swarm.
func (w *World) AddHost(name string) {
	n := len(w.hosts) + 1
	w.hosts = append(w.hosts, &host{name: name, machine: fmt.Sprintf("machine%d", n), address: fmt.Sprintf("10.0.0.1%d", n),
		up: true, runs: map[string]*run{}, part: part{out: true}})
}

// AddWorker adds a worker of the swarm.
func (w *World) AddWorker(name string) {
	w.AddHost(name)
	h := w.host(name)
	h.nodeID, h.disk, h.part = "id-"+name, disk{certificates: true, stateFile: true}, part{worker: true, availability: "active"}
}

// AddService adds a service of the swarm.
func (w *World) AddService(name string) {
	if w.services == nil {
		w.services = map[string]*service{}
	}
	w.services[name] = &service{}
}

// MendService lets an update that was stopped come to its end.
func (w *World) MendService(name string) { w.services[name].stopped, w.Faults.UpdateStops = "", "" }

// SetTasks lets so many tasks run on a node.
func (w *World) SetTasks(name string, tasks int) { w.host(name).tasks = tasks }

// Forced are the marks with which a service was updated.
func (w *World) Forced(name string) []string { return w.services[name].marks }

// Elect lets no manager lead for a while.
func (w *World) Elect(d time.Duration) { w.electingUntil = w.Clock.Now().Add(d) }

// Sealed tells whether every manager has had the time to seal its key.
func (w *World) Sealed() bool { return !w.Clock.Now().Before(w.sealedAt) }

// Settings are those that the swarm was given.
func (w *World) Settings() state.SwarmSettings { return w.settings }

// Advertise lets a manager have joined at another address than its own.
func (w *World) Advertise(name, address string) { w.host(name).advertised = address }

// ready tells whether a host takes part as it is to.
func (h *host) ready(now time.Time) bool {
	if !h.worker {
		return h.reachable(now)
	}
	return h.up && !h.forgot && !h.off && h.certificates && h.stateFile && h.becomes == "" && !now.Before(h.seenAt)
}

// settleRole lets a host be what it has become by now.
func (w *World) settleRole(h *host, now time.Time) {
	if h.becomes == "" || now.Before(h.becomesAt) {
		return
	}
	voters := w.epochs[h.epoch]
	switch h.becomes {
	case "manager":
		h.worker, h.raft = false, true
		if !slices.Contains(voters, h.nodeID) {
			voters = append(voters, h.nodeID)
		}
	case "worker":
		if h.leader {
			h.leader, w.electingUntil = false, h.becomesAt.Add(electTakes)
		}
		h.worker, h.raft, h.controlsUntil, h.certifiedAt = true, false, h.becomesAt.Add(hearTakes), h.becomesAt.Add(certificateTakes)
		voters = slices.DeleteFunc(slices.Clone(voters), func(id string) bool { return id == h.nodeID })
	}
	w.epochs[h.epoch], h.becomes = voters, ""
}

// show puts into a node's entry what of it may have been changed.
func (h *host) show(n *state.SwarmNode, now time.Time) {
	if h.labels != nil {
		n.Labels = h.labels
	}
	n.Availability = h.availability
	if h.off {
		n.ChangedAt = h.downAt
	}
	if h.advertised != "" && n.ManagerAddr != "" {
		n.ManagerAddr = h.advertised + ":2377"
	}
	if h.worker {
		n.Role, n.ManagerAddr, n.Reachability, n.Leader = "worker", "", "", false
		if h.up && !h.forgot && !h.off && !now.Before(h.seenAt) {
			n.Status = "ready"
		}
	}
	if h.becomes != "" {
		n.Role = h.becomes
	}
}

// ChangeSwarm gives the swarm its settings.
func (p *Process) ChangeSwarm(_ context.Context, s ports.Shape) error {
	w := p.w
	return p.through("ChangeSwarm", s, true, func() error {
		if on := s.Settings.Autolock; on != nil && *on != w.Autolock {
			w.Autolock = *on
			if *on {
				w.key, w.sealedAt = w.key+1, w.Clock.Now().Add(resealTakes)
			}
			if *on && s.KeyTo != (ports.KeyTo{}) {
				w.keyFor = s.ID
			}
		}
		take(&w.settings.TaskHistoryLimit, s.Settings.TaskHistoryLimit)
		take(&w.settings.CertExpiry, s.Settings.CertExpiry)
		take(&w.settings.SnapshotInterval, s.Settings.SnapshotInterval)
		take(&w.settings.LogEntriesForSlowFollowers, s.Settings.LogEntriesForSlowFollowers)
		take(&w.settings.HeartbeatTick, s.Settings.HeartbeatTick)
		take(&w.settings.ElectionTick, s.Settings.ElectionTick)
		take(&w.settings.DispatcherHeartbeat, s.Settings.DispatcherHeartbeat)
		return nil
	})
}

func take[T any](value, wanted *T) {
	if wanted != nil {
		*value = *wanted
	}
}

func is[T comparable](value T, wanted *T) bool { return wanted == nil || *wanted == value }

// SwarmHas tells whether it has them.
func (p *Process) SwarmHas(_ context.Context, s ports.Shape) (has bool, err error) {
	w := p.w
	err = p.through("SwarmHas", s, false, func() error {
		v, want := w.settings, s.Settings
		has = is(w.Autolock, want.Autolock) && is(v.TaskHistoryLimit, want.TaskHistoryLimit) && is(v.CertExpiry, want.CertExpiry) &&
			is(v.SnapshotInterval, want.SnapshotInterval) && is(v.LogEntriesForSlowFollowers, want.LogEntriesForSlowFollowers) &&
			is(v.HeartbeatTick, want.HeartbeatTick) && is(v.ElectionTick, want.ElectionTick) && is(v.DispatcherHeartbeat, want.DispatcherHeartbeat)
		if s.KeyTo != (ports.KeyTo{}) && w.keyFor == s.ID {
			has = has && w.key == w.delivered
		}
		return nil
	})
	return has, err
}

// DeliverKey keeps which key was delivered.
func (p *Process) DeliverKey(_ context.Context, s ports.Shape) (string, error) {
	err := p.through("DeliverKey", s, false, func() error {
		if p.w.Faults.Undelivered {
			return errors.New("the key's place can't be written")
		}
		p.w.delivered = p.w.key
		return nil
	})
	return "the new key is in its place", err
}

// Sealed tells whether the managers had time to seal their keys.
func (p *Process) Sealed(_ context.Context, s ports.Shape, hosts []state.Host) (all bool, seen string, err error) {
	err = p.through("Sealed", s, false, func() error {
		all, seen = len(hosts) > 0 && !p.w.Clock.Now().Before(p.w.sealedAt), "every key is sealed"
		return nil
	})
	return all, seen, err
}

// ForceService updates a service with force.
func (p *Process) ForceService(_ context.Context, s ports.Shape) error {
	w := p.w
	return p.through("ForceService", s, true, func() error {
		v := w.services[s.Service]
		switch {
		case v == nil:
			return &ports.NoServiceError{Service: s.Service}
		case s.Mark == "":
			return errors.New("no mark was given")
		case len(v.marks) > 0 && v.marks[len(v.marks)-1] == s.Mark:
			return nil
		case slices.Contains(v.marks, s.Mark):
			w.violate("%s is updated with force twice for %s", s.Service, s.Mark)
		}
		for name, o := range w.services {
			if w.Clock.Now().Before(o.convergesAt) {
				w.violate("%s is updated while %s is", s.Service, name)
			}
		}
		v.marks, v.convergesAt, v.stopped = append(v.marks, s.Mark), w.Clock.Now().Add(forceTakes), w.Faults.UpdateStops
		return nil
	})
}

// Converged tells whether its update is over.
func (p *Process) Converged(_ context.Context, s ports.Shape) (converged bool, seen string, err error) {
	w := p.w
	err = p.through("Converged", s, false, func() error {
		v := w.services[s.Service]
		switch {
		case v == nil:
			return &ports.NoServiceError{Service: s.Service}
		case len(v.marks) == 0 || v.marks[len(v.marks)-1] != s.Mark:
			return nil
		case v.stopped != "":
			return &ports.UpdateStoppedError{Service: s.Service, State: v.stopped, Text: "a task did not start"}
		}
		converged, seen = !w.Clock.Now().Before(v.convergesAt), fmt.Sprintf("%s runs anew", s.Service)
		return nil
	})
	return converged, seen, err
}
