package apply

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// Each node has volumes of its own. A service that was brought to rest is tied to the node that has its data
// (state.HomeIn) until its tasks run there again.

// serviceState is what a run knows of the services that it has scaled.
type serviceState struct {
	homes      map[string]state.Home   // the nodes with their volumes, on which they are to start again
	tied       []string                // they have their scale back, and nobody has waited for their tasks
	scaledBack []string                // a dead run had left them without tasks
	recovered  bool                    // those of a recovered swarm have their scale back
	awaited    bool                    // a step has waited for all services
	complain   func(text string) error // of the resume step of a restore into a living swarm, which fails for a service away from its data
	images     heldImages
}

// rememberHomes notes where the step's services work that have a volume on one node alone.
func (t *task) rememberHomes() {
	if t.seen.Swarm == nil {
		return
	}
	for _, name := range t.step.Data.Services {
		s := t.seen.Swarm.Service(name)
		if s == nil || cluster.LoneNode(s) == "" || t.readsElsewhere(s) {
			continue
		}
		t.services.homes[name] = state.Home(cluster.LoneNode(s))
	}
}

// readsElsewhere tells whether the step is for a volume of a service that is read on another node than the one on
// which the service works: a deployment has started it there since the plan was made, on an empty volume.
func (t *task) readsElsewhere(s *state.ServiceScale) bool {
	return slices.ContainsFunc(t.step.Data.Sources, func(d plan.DataSource) bool {
		h := t.seen.Host(d.Node)
		return state.AnySourceMatches(s.OwnVolumes, d.Volume) && slices.Contains(d.Quiesce, s.Name) && h != nil && h.NodeID() != "" && !h.IsNode(cluster.LoneNode(s))
	})
}

// restoredHomes are the nodes on which services start once their data are back, by their names, as the
// swarm was seen last.
func (t *task) restoredHomes(restore string) map[string]state.Home {
	homes := map[string]state.Home{}
	if t.seen.Swarm == nil {
		return homes
	}
	sources := slices.DeleteFunc(t.restoredSources(restore), func(b restoredSource) bool { return b.isDump })
	// What comes later wins: a volume before a directory, and the copy in use before one that was left behind.
	slices.SortStableFunc(sources, func(a, b restoredSource) int { return a.weight() - b.weight() })
	for _, b := range sources {
		home := state.Home(b.host.Engine.NodeID)
		if t.homeNode(home) == nil { // it joins once the swarm lives, and gets another ID then
			home = state.HomeNamed(b.host.Hostname)
		}
		if b.host.Hostname == "" && home.Comes() {
			continue
		}
		for _, name := range t.followers(b, home) {
			homes[name] = home
		}
	}
	return homes
}

// followers returns the services that start where a source was restored.
func (r *runner) followers(b restoredSource, home state.Home) (names []string) {
	workedThere := func(v *state.ServiceScale) bool { return v.Home != "" && (v.Home == b.from || v.Home == home) }
	if b.volume != "" {
		for _, v := range cluster.UsersOf(r.seen.Swarm, b.services, b.volume, home, b.from) {
			if !b.oneOfSeveral || workedThere(v) {
				names = append(names, v.Name)
			}
		}
		return names
	}
	for _, name := range b.services { // one with volumes stays with them, as long as their node is there
		v := r.seen.Swarm.Service(name)
		if v == nil || !workedThere(v) {
			continue
		}
		if was := r.homeNode(v.Home); len(v.OwnVolumes) == 0 || was == nil || !was.Ready() {
			names = append(names, name)
		}
	}
	return names
}

func (b restoredSource) weight() int {
	switch {
	case b.volume == "":
		return 0
	case b.oneOfSeveral:
		return 1
	}
	return 2
}

// restoredSource is a volume or directory that a restore has put in its place.
type restoredSource struct {
	host     *state.Host
	volume   string     // "" of a directory
	from     state.Home // where it was read, "" where the backup does not tell
	services []string   // that have waited
	// oneOfSeveral reports that the backup has copies of that name from several nodes.
	oneOfSeveral bool
	isDump       bool // it lies on no node
}

// restoredSources are the data of a restore that are in their places: those that this run has restored, and those that
// an interrupted one had restored before, which the hosts remember.
func (t *task) restoredSources(restore string) (list []restoredSource) {
	waited, planned := t.waitFor(t.step.DataRestore), map[string]bool{}
	for _, s := range t.plan.Steps {
		if h := t.seen.Host(s.Node); s.Kind == plan.RestoreVolume && s.DataRestore.ID == restore && h != nil && t.journal.Done(s.ID) && !t.journal.Outcomes[s.ID].LeftOut {
			source := s.DataRestore.Kind + "." + s.DataRestore.Name
			b := t.heldAs(s.DataRestore.Backup, source)
			b.host, b.volume, b.services = h, s.DataRestore.Volume, t.waitFor(s.DataRestore)
			list, planned[state.SourceKey(source)] = append(list, b), true
		}
	}
	for i := range t.seen.Hosts {
		h := &t.seen.Hosts[i]
		for _, r := range h.DataRestores {
			if source, of := strings.CutPrefix(r.ID, restore+"."); of && r.Phase == state.RestoreDone && !planned[source] {
				b := t.heldAs(t.step.DataRestore.Backup, source)
				b.host, b.services = h, waited
				list = append(list, b)
			}
		}
	}
	return list
}

// waitFor are the services that rest for a restore: those that it names, and others that a recovery has
// found to use its data.
func (r *runner) waitFor(d *plan.DataRestore) []string {
	names := slices.Clone(d.Services)
	if r.seen.Swarm == nil {
		return names
	}
	for _, s := range r.seen.Swarm.Services {
		if waits, _ := state.ParsePendingRestore(s.Waits); waits.ID == d.ID && !slices.Contains(names, s.Name) {
			names = append(names, s.Name)
		}
	}
	return names
}

// heldSource returns what a backup says of a source, which may be named as a host knows it. It is empty where
// the backup is not seen.
func (r *runner) heldSource(backup, source string) state.BackupData {
	for _, repo := range r.seen.Repositories {
		at := slices.IndexFunc(repo.Backups, func(b state.Backup) bool { return b.ID == backup })
		if at < 0 {
			continue
		}
		for _, d := range repo.Backups[at].Data {
			if state.SourceKey(d.ID()) == state.SourceKey(source) {
				return d
			}
		}
		for _, s := range r.plan.Steps {
			if d := s.DataRestore; d != nil && d.Inside != nil && sourceOf(s) == source {
				return r.heldSource(backup, d.Inside.OuterID()).Narrowed(d.Name, *d.Inside)
			}
		}
	}
	return state.BackupData{}
}

// heldAs is heldSource as a source that is restored.
func (r *runner) heldAs(backup, source string) restoredSource {
	d := r.heldSource(backup, source)
	if d.Found && d.Kind == state.DataVolume {
		d.Volume = d.RestoredSubject()
	}
	return restoredSource{from: state.Home(d.NodeID), volume: d.Volume, oneOfSeveral: strings.Contains(d.Name, "@"), isDump: d.Dump != nil}
}

// homeNode is the node of a home, nil where the swarm does not have it.
func (r *runner) homeNode(home state.Home) *state.SwarmNode {
	return lists.Pointer(r.seen.Swarm.Nodes, home.Is)
}

// untie frees services whose tasks run again where their data are, and records which do not.
func (t *task) untie(ctx context.Context, names []string, complain func(text string) error) error {
	tied := func(name string) bool {
		s := t.seen.Swarm.Service(name)
		return s != nil && s.Home != ""
	}
	if t.seen.Swarm == nil || len(t.services.homes) == 0 && !slices.ContainsFunc(names, tied) || t.look(ctx) != nil || t.seen.Swarm == nil {
		return ctx.Err()
	}
	for _, name := range names {
		if !tied(name) {
			continue
		}
		s := t.seen.Swarm.Service(name)
		if s.Unplaced > 0 && len(s.RunsOn) == 0 {
			if err := complain(t.whyDown(name, s.Home)); err != nil {
				return err
			}
			continue
		}
		if !s.ScaledBack { // another run has brought it to rest since
			continue
		}
		call, cancel := context.WithTimeout(ctx, callTimeout)
		err := t.Data.ResumeService(call, t.serviceShape(name))
		cancel()
		if err != nil {
			t.note(t.step, "%s stays tied to its node until the next plan: %v", name, err)
		}
	}
	return t.tellStrayed(complain)
}

// whyDown says why a service has no task that is tied to the node that has its data, and what to type.
func (t *task) whyDown(name string, home state.Home) string {
	text, n := "the service "+name+" has no task, because ", t.homeNode(home)
	switch {
	case n == nil && !home.Comes():
		return text + "the node that has its data is not in the swarm any more. To see how it gets them: requeen plan"
	case n == nil:
		return text + home.Hostname() + " has its data and is not in the swarm yet. It starts there once it is."
	case !n.Ready():
		return text + n.Hostname + " has its data and is down. It starts there once " + n.Hostname + " is back."
	case !n.TakesTasks():
		return text + fmt.Sprintf("%s has its data and takes no tasks (to change that: docker node update --availability active %[1]s)", n.Hostname)
	}
	return text + fmt.Sprintf("the swarm can't start it on %s, which has its data (to see why: docker service ps %s)", n.Hostname, name)
}

// complain records what makes the run end as a failure once every step is done.
func (t *task) complain(text string) error {
	return t.record(journal.Record{Type: journal.Complain, Text: text})
}

// mention only says it.
func (r *runner) mention(text string) error {
	r.emit(Event{Type: Note, Text: text})
	return nil
}

// untiePatience is how long the end of a run waits for services that nobody has waited for.
const untiePatience = time.Minute

// untieLater unties the services that nobody has waited for, as after a recovery. Where that can't be yet,
// since their node is still to join, or where others may act on the cluster again, the next plan does it.
func (r *runner) untieLater(ctx context.Context) error {
	for _, tie := range cmp.Or(r.plan.Recovery, &plan.Recovery{}).Ties {
		r.services.tied = lists.AppendNew(r.services.tied, tie.Service)
	}
	if len(r.services.tied) == 0 || r.seen.Swarm == nil || !r.ownsCluster() {
		return nil
	}
	t := r.task(plan.Step{Kind: plan.Resume, Data: &plan.DataWork{Services: r.services.tied}})
	late := r.Clock.Now().Add(untiePatience)
	for _, name := range r.services.tied {
		if r.seen.Swarm == nil {
			return nil // no manager answers any more
		}
		s := r.seen.Swarm.Service(name)
		if s == nil || s.Home == "" {
			continue
		}
		if n := t.homeNode(s.Home); n != nil && n.Ready() && !r.services.awaited {
			t.comesUp(ctx, name, "it is tied to the node that has its data", late)
		}
	}
	if r.services.complain != nil {
		return t.untie(ctx, r.services.tied, r.services.complain)
	}
	return t.untie(ctx, r.services.tied, t.mention)
}

// tellStrayed records which services have started on another node than the one that has their data, as the
// swarm was seen last.
func (t *task) tellStrayed(complain func(text string) error) error {
	homes := t.services.homes
	for _, name := range slices.Sorted(maps.Keys(homes)) {
		s, home, sw := t.seen.Swarm.Service(name), t.homeNode(homes[name]), t.seen.Swarm
		if s == nil || home == nil {
			continue
		}
		on := cluster.LoneNode(s)
		if on == "" || on == home.ID {
			continue
		}
		if n := t.listed(on); n != nil && homes[name].Is(n) { // its old entry has that hostname, too
			continue
		} else if n != nil {
			on = n.Hostname
		}
		text := fmt.Sprintf("the service %s works on %s now, without its data: %s %s on %s (to bring it back to them: docker service update --constraint-add %s %s)",
			name, on, words.List(s.OwnVolumes), words.Plural(len(s.OwnVolumes), "is", "are"), home.Hostname, sw.Tie(home), name)
		if err := complain(text); err != nil {
			return err
		}
	}
	return nil
}
