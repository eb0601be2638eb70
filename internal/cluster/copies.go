package cluster

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// chooseRepositories records in n which of its block's repositories can be used. A new backup is stored in the first
// one. If that was not observed or is full, the next one takes its place.
func chooseRepositories(st *state.State, n *Need) {
	for _, name := range n.Block.Places() {
		if r := st.Repository(name); r != nil && r.Looked == state.Present {
			n.Places = append(n.Places, r)
		} else {
			n.Unlooked = append(n.Unlooked, name)
		}
	}
	if at := slices.IndexFunc(n.Places, n.mayFitNextBackupIn); at > 0 {
		n.Places = slices.Concat(n.Places[at:], n.Places[:at])
	}
	if len(n.Places) > 0 {
		n.Repo = n.Places[0]
		n.Block.Repository = n.Repo.Name
	}
}

// newestOf finds the newest backup that counts in any of a block's repositories, and
// the newest that does not, each with its place.
func (n *Need) newestOf(m Measure) (out *state.Backup, at, why string) {
	for _, r := range n.Places {
		b, o, fault := m.Newest(r.Backups)
		if r == n.Repo {
			n.Here = b
		}
		if b != nil && (n.Newest == nil || b.TakenAt.After(n.Newest.TakenAt)) {
			n.Newest, n.Holder = b, r
		}
		if o != nil && (out == nil || o.TakenAt.After(out.TakenAt)) {
			out, at, why = o, r.Name, fault
		}
	}
	return out, at, why
}

// lacking are the repositories of a block that do not hold its newest backup, whole
// and verified.
func (n *Need) lacking(m Measure) []*state.Repository {
	var list []*state.Repository
	for _, r := range n.Places {
		holds := slices.ContainsFunc(r.Backups, func(b state.Backup) bool {
			fault, _ := m.Fault(&b)
			return b.ID == n.Newest.ID && (fault == "" || Unread(&b))
		})
		if !holds {
			list = append(list, r)
		}
	}
	return list
}

// Where are the block's repositories in words.
func (n *Need) Where() string {
	if len(n.Block.Copies) == 0 {
		return fmt.Sprintf("repository %q", n.Block.Repository)
	}
	return "each of the repositories " + words.List(words.Quoted(n.Block.Copies))
}

// PlaceNames are the names of repositories.
func PlaceNames(list []*state.Repository) []string {
	var out []string
	for _, r := range list {
		out = append(out, r.Name)
	}
	return out
}

// deferForSuspectBackup makes a backup not due if the newest one is suspect and the swarm has as many services as it
// had then. The next one would be suspect too, and every apply would stop a manager for it. The backup stays due if it
// can read data that the suspect one lacks.
func (due *DueBackups) deferForSuspectBackup(n *Need, m Measure) {
	if !n.Due || n.Asked || due.Observed.Swarm == nil {
		return
	}
	for _, r := range n.Places {
		for i := range r.Backups {
			b := &r.Backups[i]
			trusted := *b
			trusted.Suspect = nil
			if fault, concerns := m.Fault(&trusted); !concerns || fault != "" || len(b.Suspect) == 0 || damagedThere(b) ||
				m.Now.Sub(b.TakenAt) >= n.Block.MaxAge || n.Newest != nil && !b.TakenAt.After(n.Newest.TakenAt) ||
				b.Raft.Objects.Services != due.Observed.Swarm.Objects.Services || due.canReadMore(n, b) {
				continue
			}
			n.Due, n.Suspect = false, b
			n.Reason = fmt.Sprintf("the newest backup, %s in repository %q, is suspect, and a new one may be suspect, too", b.ID, r.Name)
			return
		}
	}
}

// damagedThere tells whether a backup is suspect for its storage alone: the next one is not.
func damagedThere(b *state.Backup) bool {
	return len(b.Suspect) == 1 && b.StoredDamaged()
}

// canReadMore reports whether a new backup would hold data that the given one lacks.
func (due *DueBackups) canReadMore(n *Need, than *state.Backup) bool {
	return slices.ContainsFunc(n.Coverage, func(s Coverage) bool {
		return s.Late && !than.Holds(s.ID()) && due.sources.ReadObstacle(s.Source).Code == ""
	})
}

// Unread tells whether the storage did not give a backup's manifest: what it is of and
// whether it counts is unknown, and nothing is done for its sake.
func Unread(b *state.Backup) bool { return b.Problem != nil && b.Problem.Code == diag.BackupUnread }

// awaitsManifest takes back that a backup is due where one that can't be read now may be
// the one that is looked for: no manager is stopped for a server that was busy.
func (n *Need) awaitsManifest(m Measure) {
	if !n.Due || n.Asked {
		return
	}
	for _, r := range n.Places {
		for i := range r.Backups {
			b := &r.Backups[i]
			if !Unread(b) || m.Now.Sub(b.TakenAt) >= n.Block.MaxAge || n.Newest != nil && !b.TakenAt.After(n.Newest.TakenAt) {
				continue
			}
			n.Due, n.Unsure = false, b
			n.Reason = fmt.Sprintf("it is not known whether a new backup is due: "+
				"backup %s in repository %q may be recent enough, but %s", b.ID, r.Name, words.Clause(b.Problem.Text))
			return
		}
	}
}
