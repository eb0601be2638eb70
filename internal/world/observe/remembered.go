package observe

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
)

// remembered compares where hosts were looked at with where their engines kept their
// data when a backup was made. One that is down says nothing now; one that runs in no swarm may have
// another data root since an upgrade or a new daemon.json, and its state lies in the old one. What the
// configuration declares is no proof: it may have been changed along, without the files.
func (l *look) remembered(ctx context.Context, rows []row, repositories []state.Repository) {
	for i := range rows {
		r := &rows[i]
		root, backup := lastRoot(repositories, r.host.Name)
		runs := r.host.Engine.DataRoot != ""
		if r.host.Looked != state.Present || !runs && r.root != "" && r.root == l.o.DataRoots[r.host.Name] {
			continue
		}
		switch p := r.host.SwarmDir.Problem; {
		case !runs && r.root == "" && p != nil && root != "":
			p.Text += fmt.Sprintf("; it was %s when backup %s was made", root, backup)
			p.Remedy = strings.Replace(p.Remedy, host.AnyRoot, strconv.Quote(root), 1)
		case !holdsNone(r.host.SwarmDir) || root == r.root: // what lies elsewhere is older than the backup
		case root != "" && l.lookWhereItWas(ctx, r, root, backup):
		case !runs && len(r.otherRoots) > 0:
			other := r.otherRoots[0]
			r.host.SwarmDir = state.SwarmDir{Problem: problem(codeDisk, r.host.Name,
				fmt.Sprintf("%s holds no swarm state, but %s does", r.root, other),
				host.OtherRoot(other, r.root, r.rootTold))}
		}
	}
}

// holdsNone tells whether a data root was looked at and has no swarm's state.
func holdsNone(d state.SwarmDir) bool { return d.Presence == state.Absent || d.Bare() }

// lastRoot is where the node's engine kept its data when the newest backup that tells it
// was made.
func lastRoot(repositories []state.Repository, node string) (root, backup string) {
	var newest state.Backup
	for _, r := range repositories {
		for _, b := range r.Backups {
			if b.Problem == nil && b.DataRoots[node] != "" && b.TakenAt.After(newest.TakenAt) {
				newest = b
			}
		}
	}
	return newest.DataRoots[node], newest.ID
}

// lookWhereItWas takes back that there is no swarm's state where it may be in the
// place that the engine had, and tells whether it did.
func (l *look) lookWhereItWas(ctx context.Context, r *row, root, backup string) bool {
	n := l.cfg.Node(r.host.Name)
	m, ok := l.ports.machine(r.host.Name)
	if n == nil || !ok {
		return false
	}
	there, err := l.probe(ctx, *n, m, root)
	d := there.host.SwarmDir
	if (err == nil || errors.Is(err, host.ErrIncomplete)) && (holdsNone(d) || there.rootGone) {
		return false
	}
	text := fmt.Sprintf("%s holds no swarm state, but %s, where its engine kept its data when backup %s was made, "+
		"may hold it", r.root, root, backup)
	remedy := host.OtherRoot(root, r.root, r.rootTold || r.host.Engine.DataRoot != "")
	if d.Presence == state.Unknown && d.Problem != nil { // such as a disk that is not mounted: nothing there can be renamed
		text, remedy = text+": "+d.Problem.Text, d.Problem.Remedy
	}
	r.host.SwarmDir = state.SwarmDir{Problem: problem(codeDisk, r.host.Name, text, remedy)}
	return true
}
