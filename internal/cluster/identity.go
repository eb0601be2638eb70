package cluster

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Identity is the swarm ID of the cluster that the configuration means.
type Identity struct {
	ID       string // "" when nothing tells it
	declared bool   // cluster.id says it
	Problem  *Unmet // it is in doubt: nothing is planned at all
	// old and begun are the swarm that the backups are of, and the one that was begun over
	// it, where that is why it is in doubt.
	old, begun string
	Replaces   string // the swarm that a restore sets aside, begun over this one
}

// sighting is a swarm ID with the place where it was seen.
type sighting struct{ id, where string }

// Identify finds the cluster's swarm ID: declared, else on the hosts, else in
// the repositories, if all that is seen agrees (safety rule 26).
func Identify(cfg *schema.Config, st *state.State) Identity {
	live, stored := liveSightings(cfg, st), storedSightings(cfg, st)
	old, begun := begunOver(cfg, live, stored)
	if want := cfg.Cluster.ID; want != "" {
		id := Identity{ID: want, declared: true}
		if old != "" {
			id.old, id.begun = old, begun
			id.Problem = overUnmet(cfg, st, diag.WrongCluster, old, begun)
		} else if st.Swarm != nil && st.Swarm.ID != want {
			id.Problem = &Unmet{Code: diag.WrongCluster, About: GoalCluster(cfg), Node: st.Swarm.SeenFrom,
				Reason: fmt.Sprintf("The swarm on %s has the ID %s, but cluster.id is %s. Nothing is planned.", cmp.Or(st.Swarm.SeenFrom, "a host"), st.Swarm.ID, want),
				Remedy: diag.Remedy(diag.WrongCluster)}
		}
		return id
	}
	if old != "" {
		return Identity{old: old, begun: begun, Problem: overUnmet(cfg, st, diag.TwoClusters, old, begun)}
	}
	seen := append(append([]sighting(nil), live...), stored...)
	if len(seen) == 0 {
		return Identity{}
	}
	if len(stored) > 0 && unanimous(stored) {
		// Who is in another one is told of alone, as one that a recovery has left behind.
		id, s := stored[0].id, st.Swarm
		if (s == nil || s.ID == id) && managersIn(cfg, live, id) || s != nil && s.ID == id && s.Epoch != "" {
			return Identity{ID: id}
		}
	}
	if !unanimous(seen) {
		return Identity{Problem: &Unmet{Code: diag.TwoClusters, About: GoalCluster(cfg),
			Reason: fmt.Sprintf("There is more than one swarm ID: %s. Nothing is planned until you choose the right one.",
				places(seen)),
			Remedy: diag.Remedy(diag.TwoClusters)}}
	}
	return Identity{ID: seen[0].id}
}

// managersIn tells whether declared managers are seen in a swarm, and none in another.
func managersIn(cfg *schema.Config, live []sighting, id string) bool {
	in := false
	for _, s := range live {
		if n := cfg.Node(s.where); n == nil || n.Role == schema.RoleManager {
			if in = s.id == id; !in {
				return false
			}
		}
	}
	return in
}

// GoalCluster is the goal that it is known which swarm the cluster is.
func GoalCluster(cfg *schema.Config) Goal { return Goal{Aspect: KnownSwarm, Subject: cfg.Cluster.Name} }

// liveSightings are the IDs on the hosts. One that a recovery has fenced may have the
// certificates of a swarm that was replaced: it counts where there is nothing else.
func liveSightings(cfg *schema.Config, st *state.State) []sighting {
	var seen, left []sighting
	add := func(list *[]sighting, id, where string) {
		if id != "" {
			*list = append(*list, sighting{id, where})
		}
	}
	if st.Swarm != nil {
		add(&seen, st.Swarm.ID, cmp.Or(st.Swarm.SeenFrom, "the swarm"))
	}
	declared := map[string]bool{}
	for _, n := range cfg.Nodes {
		declared[n.Name] = true
	}
	for i := range st.Hosts {
		if h := &st.Hosts[i]; h.Looked == state.Present && declared[h.Name] {
			list := &seen
			if fenced(h, cfg.Cluster.Name) {
				list = &left
			}
			add(list, h.Engine.ClusterID, h.Name)
			add(list, swarmOnDisk(h), h.Name)
		}
	}
	if len(seen) == 0 {
		return left
	}
	return seen
}

// fenced tells whether a recovery of a cluster has taken a host out of the swarm that it was in.
func fenced(h *state.Host, cluster string) bool {
	return slices.ContainsFunc(h.Recoveries, func(r state.HostRecovery) bool {
		return r.Held && r.Phase == state.RecoveryFenced && r.Cluster == cluster
	})
}

// storedSightings are the IDs in readable manifests under the cluster's label. A safety copy or an
// imported backup may be of a swarm that was replaced: it counts where there is nothing else.
func storedSightings(cfg *schema.Config, st *state.State) []sighting {
	var seen, others []sighting
	for _, r := range st.Repositories {
		for _, b := range r.Backups {
			at := sighting{b.SwarmID, fmt.Sprintf("backups in repository %q", r.Name)}
			switch {
			case b.Problem != nil || b.SwarmID == "" || b.Cluster != cfg.Cluster.Name:
			case b.Kind != state.KindRegular:
				others = append(others, at)
			default:
				seen = append(seen, at)
			}
		}
	}
	if len(seen) == 0 {
		return others
	}
	return seen
}

func unanimous(seen []sighting) bool {
	return !slices.ContainsFunc(seen, func(s sighting) bool { return s.id != seen[0].id })
}

// places says which ID was seen where, each place once, IDs in order.
func places(seen []sighting) string {
	at := map[string][]string{}
	for _, s := range seen {
		at[s.id] = lists.AppendIfAbsent(at[s.id], s.where)
	}
	ids := slices.Sorted(maps.Keys(at))
	parts := lists.Map(ids, func(id string) string { return id + " on " + words.List(at[id]) })
	return words.List(parts)
}

// begunOver finds a swarm that was begun on the declared hosts over the one that the backups
// are of, as by docker swarm leave --force and docker swarm init. Workers may be in either.
// old is "" where that is not what is seen: managers of several swarms, backups of several,
// or a cluster.id that means another than the backups'.
func begunOver(cfg *schema.Config, live, stored []sighting) (old, begun string) {
	if len(stored) == 0 || !unanimous(stored) || cfg.Cluster.ID != "" && cfg.Cluster.ID != stored[0].id {
		return "", ""
	}
	old = stored[0].id
	for _, s := range live {
		n := cfg.Node(s.where)
		worker := n != nil && n.Role == schema.RoleWorker
		switch {
		case begun == "" && !worker:
			begun = s.id
		case s.id != begun && (!worker || s.id != old):
			return "", ""
		}
	}
	if begun == "" || begun == old {
		return "", ""
	}
	return old, begun
}

// overUnmet says what happened, and both ways on.
func overUnmet(cfg *schema.Config, st *state.State, code, old, begun string) *Unmet {
	keep := "To keep the new swarm, set cluster.id to " + begun + ", and give the cluster block another name, so that its backups are kept apart from the old ones"
	return &Unmet{Code: code, About: GoalCluster(cfg),
		Reason: fmt.Sprintf("The backups are from swarm %s, but the hosts are in another one, %s%s. "+
			"Either someone ran docker swarm init over the old one, or these are the hosts of another cluster. "+
			"Nothing is planned until you choose.",
			old, begun, BegunWords(st)),
		Remedy: "If these are the hosts of another cluster, correct their addresses. " + keep +
			". To bring the old swarm back and move the new one aside: " + cmdline.PlanRestore(cmdline.Latest).String()}
}

// BegunWords tell since when a swarm that answers is there, and what it holds.
func BegunWords(st *state.State) string {
	if st.Swarm == nil {
		return ""
	}
	since := ""
	if at := st.Swarm.CreatedAt; !at.IsZero() {
		since = "was started at " + words.Time(at) + " and "
	}
	return fmt.Sprintf(", which %sholds %s", since, st.Swarm.Objects.Held())
}

// ReplaceBegun lets a restore that is asked for replace the swarm that was begun over the one
// that the backups are of.
func (id Identity) ReplaceBegun() Identity {
	if id.old == "" {
		return id
	}
	return Identity{ID: id.old, declared: id.declared, Replaces: id.begun}
}

// foreignSwarmID returns the ID of the other swarm that a host belongs to. It returns "" if there is none, or if a
// restore replaces that swarm or has taken the host out of it.
func (ms *Membership) foreignSwarmID(n *Node) string {
	if id := foreignID(n, ms.Identity.ID); id != ms.Identity.Replaces && !fenced(&n.Host, ms.Declared.Cluster.Name) {
		return id
	}
	return ""
}
