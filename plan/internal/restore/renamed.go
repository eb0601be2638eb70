package restore

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/applications"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/internal/data"
)

// For -only=volume.OLD=NEW a backup gets a further source of that very name: the copy of OLD, with the place of NEW.
// The rest of the planner restores it like any other.

// storedParts returns the parts of -only by the names that they have in a backup.
func (p *Planner) storedParts() []string { return lists.Map(p.in.Only, storedName) }

func storedName(part string) string {
	old, _ := Renamed(part)
	return old
}

// withRenamed returns a backup with a source for each OLD=NEW among parts.
func (p *Planner) withRenamed(c *lineage.Candidate, parts []string) (*lineage.Candidate, *cluster.Unmet) {
	b := *c.Backup
	for _, part := range lists.Set(parts) {
		old, into := Renamed(part)
		if into == "" || !p.wantsPart(part) {
			continue
		}
		refuse := func(reason, remedy string) *cluster.Unmet {
			return &cluster.Unmet{Code: diag.DataUnfit, About: cluster.Goal{Value: "restore " + old + " into " + into}, Reason: words.Sentence(reason), Remedy: remedy}
		}
		whole, u := p.WithInner(c, []string{old})
		if u != nil {
			return c, u
		}
		held := whole.Backup.Source(old)
		if held == nil || held.Missing {
			others := lists.Filter(data.PartsOf(c.Backup), c.Backup.Holds)
			return c, refuse(fmt.Sprintf("Backup %s does not hold %s; it holds %s", b.ID, old, cmp.Or(words.Few(others, data.MostParts), "no data")),
				"Name one of those, or another backup. To see what a backup holds: requeen backup show")
		}
		from, _ := p.cluster.PlaceOf(&b, *held)
		d := held.WithoutPlace()
		d.Name, d.Found, d.Node, d.NodeID = held.Name+"="+into, true, cmp.Or(from.Node, held.Node), ""
		to, _ := p.cluster.PlaceOf(&b, d)
		if reason, remedy := p.unfitPlace(d, from, to); reason != "" {
			return c, refuse(reason, remedy)
		}
		d.Shared = to.Shared
		b.Data = append(slices.Clip(b.Data), d)
	}
	return &lineage.Candidate{Backup: &b, Repository: c.Repository}, nil
}

// unfitPlace says why a copy can't go from one place into another, or returns "".
func (p *Planner) unfitPlace(held state.BackupData, from, to *cluster.Source) (reason, remedy string) {
	const another = "Name another place after the equals sign."
	n, old, into := p.cluster.Node(to.Node), cmp.Or(from.Volume, from.Path), cmp.Or(to.Volume, to.Path)
	if n == nil {
		return "The configuration has no node " + to.Node, "Name one of its nodes: OLD=NEW@NODE"
	}
	storage := cmp.Or(n.Host.Storage, &state.Storage{})
	oldPath, newPath := realPathOf(from, storage), realPathOf(to, storage)
	isNested := oldPath != "" && newPath != "" && (state.Within(oldPath, newPath) || state.Within(newPath, oldPath))
	switch kind := cmp.Or(storage.Path(to.Path), &state.LocalPath{}).Kind; {
	case (from.Node == to.Node || to.Shared) && (old == into || isNested):
		return into + " and " + old + " are the same place, or one lies in the other", another
	case to.Path != "" && (!applications.IsData(newPath, n.Host.Engine.DataRoot) || state.Within(n.Host.Engine.DataRoot, newPath) || kind == state.PathSpecial):
		return into + " belongs to the host or to Docker", another
	case held.File && kind == state.PathDirectory, !held.File && kind == state.PathFile:
		return "One of " + old + " and " + into + " is a file, and the other a directory", another
	}
	users := lists.Filter(p.cluster.Observed.Swarm.Applications, func(a state.Application) bool { return !a.IsJob() && !a.Finished && len(a.Tasks) > 0 })
	for _, c := range storage.Containers {
		if c.IsStandalone() && (c.Running || c.Restarting) {
			users = append(users, state.Application{Name: c.Name, Mounts: c.Mounts})
		}
	}
	if both := lists.Pointer(users, func(a *state.Application) bool { return old != "" && data.Uses(a, from) && data.Uses(a, to) }); both != nil {
		return fmt.Sprintf("%s uses both %s and %s, and this restore stops no user of %[2]s", both.Name, old, into), "Stop it yourself, then type the command again."
	}
	return "", ""
}

// realPathOf returns the path of a place on a host, without links as far as they were observed. It is "" for an unknown volume.
func realPathOf(s *cluster.Source, storage *state.Storage) string {
	name := s.Path
	if v := storage.Volume(s.Volume); v != nil {
		name = cmp.Or(v.Device, v.Mountpoint)
	}
	return cmp.Or(cmp.Or(storage.Path(name), &state.LocalPath{}).Real, name)
}
