package applytest

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
)

// Replace puts a new, empty machine with another hostname behind a node's address. The swarm goes on
// listing a worker that was there.
func (w *World) Replace(name, hostname string) {
	h := w.host(name)
	if h.worker && h.nodeID != "" {
		w.left = append(w.left, state.SwarmNode{ID: h.nodeID, Hostname: cmp.Or(h.hostname, name), Role: state.RoleWorker,
			Availability: h.availability, Status: "down", Addr: "10.9.9.9", ChangedAt: w.Clock.Now()})
	}
	w.Wipe(name)
	h.hostname, h.machine, h.up, h.token = hostname, h.machine+"+", true, 0
	delete(w.Images, name)
	maps.DeleteFunc(w.Containers, func(id string, _ *Container) bool { return strings.HasSuffix(id, "@"+name) })
	for key, p := range w.Places {
		if strings.HasPrefix(key, name+" ") {
			*p = Place{}
		}
	}
}

// joinWorker lets a worker join the swarm that a recovery has made.
func (w *World) joinWorker(h *host, op ports.Operation) error {
	epoch, _, live := w.live()
	if !live {
		return errors.New("no manager gives its tokens")
	}
	if err := h.lift(w, op); err != nil || h.stateFile && h.epoch == epoch {
		return err
	}
	if !op.Keep {
		h.nodeID = "anew-" + h.name
	}
	h.certificates, h.stateFile, h.epoch, h.seenAt = true, true, epoch, w.Clock.Now().Add(joinTakes)
	return nil
}

// keepStore records the nodes and services of a new backup, in a world with images.
func (w *World) keepStore(r *repo, b *state.Backup, nodes []state.BackupNode) {
	swarm := w.swarm()
	if w.Images == nil || swarm == nil {
		return
	}
	store := &state.Store{Nodes: map[string]state.StoreNode{}, Applications: swarm.Applications}
	for _, n := range swarm.Nodes {
		store.Nodes[n.ID] = state.StoreNode{Hostname: n.Hostname, Addr: n.Addr}
	}
	stores := map[string]*state.Store{b.ID: store}
	maps.Copy(stores, r.stores)
	b.Nodes, r.stores = slices.Clone(nodes), stores
}

// openBackups shows what the backups hold while no swarm answers, as the planning of a restore does.
func (w *World) openBackups(st *state.State) {
	for _, r := range st.Repositories {
		for i := range r.Backups {
			if store := w.repos[r.Name].stores[r.Backups[i].ID]; store != nil && st.Swarm == nil {
				r.Backups[i].Opening = &state.Opening{Store: store}
			}
		}
	}
}
