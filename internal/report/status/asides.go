package status

import (
	"fmt"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// Aside is a directory on a host that holds a swarm's state and that no engine
// uses, judged.
type Aside struct {
	Node string `json:"node"`
	state.SetAside
	Recovery string `json:"recovery,omitempty"` // that put it there; empty when nothing tells
	// Superfluous tells that a backup holds a newer state of the swarm that runs
	// now, and has been opened: the directory may go.
	Superfluous bool `json:"superfluous"`
	// Superseded tells that it would be superfluous, but for what it may hold
	// beyond the state that the swarm was made from: no safety copy has that.
	Superseded bool   `json:"superseded,omitempty"`
	Backup     string `json:"backup,omitempty"` // that makes it superfluous, or would once it was opened
	Why        string `json:"why"`              // it may go, or is kept
	Remedy     string `json:"remedy,omitempty"` // what makes a kept one superfluous
}

// Asides judges every directory beside the swarm directories of the declared
// hosts, in the order of the hosts.
func Asides(cfg *schema.Config, st *state.State) []Aside {
	var list []Aside
	for _, h := range st.Hosts {
		for _, s := range h.SetAsides {
			a := Aside{Node: h.Name, SetAside: s, Recovery: recoveryOf(h, s.Path)}
			if s.DataOf != "" {
				judgeData(&a, cfg, st)
			} else {
				judgeAside(&a, cfg, st, h)
			}
			list = append(list, a)
		}
	}
	return list
}

// recoveryOf is the recovery that put a directory on a host, by its name.
func recoveryOf(h state.Host, path string) string {
	for _, r := range h.Recoveries {
		if r.Aside == path || r.Staged == path {
			return r.ID
		}
	}
	dir := h.SwarmDir.Path
	for _, base := range []string{dir + ".requeen-", dir + "/.requeen-"} {
		if id, ok := strings.CutPrefix(path, base); ok && dir != "" && !strings.Contains(id, "/") {
			id, _, _ = strings.Cut(strings.TrimSuffix(id, ".new"), ".part.")
			return id
		}
	}
	return ""
}

// judgeAside goes by what would be lost: a set-aside may be the last copy of a
// state until a backup of the swarm that came after it is proved.
func judgeAside(a *Aside, cfg *schema.Config, st *state.State, h state.Host) {
	keep := func(why, remedy string) { a.Why, a.Remedy = why, remedy }
	leads := st.Swarm != nil && plan.Leader(cluster.Join(cfg, st)) != ""
	if a.Recovery == "" && leads && a.HasRaft && st.Swarm.CreatedAt.After(a.ChangedAt.Add(-h.ClockSkew)) {
		keep("the running swarm is newer than this directory, so this may be the last copy of the old swarm",
			fmt.Sprintf("Keep it as long as you may need anything from the old swarm. To go back to the old swarm, type on %s: %s; then run requeen plan.", h.Name, cluster.Join(cfg, st).Membership.Node(h.Name).PutBack(a.Path)))
		return
	}
	if a.Recovery == "" && leads {
		keep("requeen did not put it there, so requeen does not delete it",
			"Check what it is. To dismiss this note, move it elsewhere.")
		return
	}
	for _, r := range h.Recoveries {
		switch {
		case r.ID != a.Recovery:
		case r.Cluster != "" && r.Cluster != cfg.Cluster.Name:
			keep(fmt.Sprintf("it belongs to the cluster %q", r.Cluster),
				"With that cluster's configuration, run: requeen -chdir=DIR host cleanup")
			return
		case r.Idle():
			keep("its recovery stopped before it replaced anything", "To delete it: requeen abandon")
			return
		case r.Held || r.Phase != state.RecoveryLifted:
			keep(fmt.Sprintf("its recovery has not finished on this host (%s)", phaseWords(r.Phase)), "To continue the recovery: requeen plan")
			return
		}
	}
	if !leads {
		keep("the swarm has no leader now, so this may be the last copy of its state", "To see how the swarm can be recovered: requeen plan")
		return
	}
	since := lineage.EpochStart(a.Recovery)
	if at := a.ChangedAt.Add(-h.ClockSkew); !a.ChangedAt.IsZero() && at.After(since) {
		since = at
	}
	b := newestAfter(cfg, st, since)
	switch {
	case len(cfg.Backups) == 0:
		keep("this configuration makes no backup", "To create one that does, run in another directory: requeen init -from ssh://root@HOST -repository URL")
	case b == nil:
		keep(fmt.Sprintf("there is no newer verified backup of the current swarm%s", epochWords(st.Swarm.Epoch)), "To make one: requeen apply -backup")
	case !b.PlainStored && b.OpenedAt.IsZero():
		a.Backup = b.ID
		keep("backup "+b.ID+" is newer, but has never been test-decrypted", "To test it: requeen backup verify "+b.ID)
	case a.HasRaft && !copied(st, a.Recovery):
		a.Superseded, a.Backup = true, b.ID
		keep("backup "+b.ID+" is newer, but this directory may hold changes that were never backed up",
			"If you need nothing from it, delete it: requeen host cleanup -without-copy")
	default:
		a.Superfluous, a.Backup = true, b.ID
		a.Why = fmt.Sprintf("backup %s of the current swarm%s is newer and has been test-decrypted", b.ID, epochWords(b.Epoch))
	}
}

func epochWords(epoch string) string {
	if epoch == "" {
		return ""
	}
	return " (epoch " + epoch + ")"
}

// newestAfter is the newest backup of the swarm that runs now which was taken
// after a time, one that was opened before one that was not; nil without any. A
// safety copy is of the state before, and never counts.
func newestAfter(cfg *schema.Config, st *state.State, since time.Time) *state.Backup {
	var best *state.Backup
	for i := range st.Repositories {
		list := st.Repositories[i].Backups
		for k := range list {
			b := &list[k]
			if b.Kind != state.KindRegular || b.Cluster != cfg.Cluster.Name || b.SwarmID != st.Swarm.ID || b.Epoch != st.Swarm.Epoch ||
				b.Problem != nil || b.Verified == "" || len(b.Suspect) > 0 || !b.TakenAt.After(since) || b.TakenAt.After(st.ObservedAt) {
				continue
			}
			if best == nil || opens(b) && !opens(best) || opens(b) == opens(best) && b.TakenAt.After(best.TakenAt) {
				best = b
			}
		}
	}
	return best
}

// copied tells whether the recovery stored what its survivor held, which is the
// furthest of all that it set aside: its safety copy's ID ends like its own.
func copied(st *state.State, recovery string) bool {
	at := strings.LastIndexByte(recovery, '-')
	for _, r := range st.Repositories {
		for _, b := range r.Backups {
			if at >= 0 && b.Kind == state.KindSafety && b.SwarmID == st.Swarm.ID && b.Problem == nil && b.Verified != "" && strings.HasSuffix(b.ID, recovery[at:]) {
				return true
			}
		}
	}
	return false
}

func opens(b *state.Backup) bool { return b.PlainStored || !b.OpenedAt.IsZero() }
