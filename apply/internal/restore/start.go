package restore

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/apply/restoring"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

func releaseServices(ctx context.Context, t *task) error {
	t.ReuseObservation(nil)
	t.forgetLeft(ctx)
	if err := t.startStopped(ctx); err != nil {
		return err
	}
	t.sendToData()
	if starter := t.Optional.EarlyStarter; starter != nil && len(t.stayStopped()) > 0 {
		return t.releaseOthers(ctx, starter)
	}
	return t.dataTell(ctx, "Scaling the services back", t.room.Recoverer.Release)
}

// stayStopped returns the failed applications that the step's restore does not start.
func (t *task) stayStopped() Failures {
	if t.GivesUp {
		return nil
	}
	return t.room.Failures().Stopped(t.Step.DataRestore.ID)
}

// releasedServices returns the services that the step's restore starts.
func (t *task) releasedServices() []string {
	return slices.DeleteFunc(t.room.waitFor(t.Step.DataRestore), t.stayStopped().HasService)
}

// releaseOthers ends the restore for all applications but those that stay stopped.
func (t *task) releaseOthers(ctx context.Context, starter ports.EarlyStarter) error {
	stopped := t.stayStopped()
	record := lists.Find(t.Answered.Restores, func(r state.RestoreRecord) bool { return r.ID == t.Step.DataRestore.ID })
	services := lists.AppendNew(t.releasedServices(), slices.DeleteFunc(slices.Sorted(maps.Keys(record.Services)), stopped.HasService)...)
	return t.dataTell(ctx, "Scaling the services back", func(ctx context.Context, d ports.DataRestore) error {
		if d.Services = services; d.Record.Rollback != nil {
			d.Record.Rollback.Parts = stopped.Flags(t.Plan)
		}
		return starter.ReleaseEarly(ctx, d, slices.DeleteFunc(slices.Concat(record.Sources, record.Stopped), stopped.Has))
	})
}

// startContainers complains of each container that does not start.
func (t *task) startContainers(ctx context.Context, node string, names []string) error {
	s := t.Shape()
	s.Node, s.Host = node, t.Host(node)
	before, unseen := t.room.Containers.ContainerStates(ctx, node, names)
	problems, err := t.room.Containers.StartContainers(ctx, s, names)
	if err != nil {
		return err
	}
	for _, name := range lists.Set(names) {
		_, wasThere := before[name]
		wasRemoved, remedy := unseen == nil && !wasThere, ". Once that is fixed, type there: docker start "+name
		if wasRemoved {
			remedy = ". To bring it back: requeen apply -restore=" + t.Step.DataRestore.Backup + " -only=" + state.ContainerID(name, node)
		}
		if problems[name] != "" {
			if err := t.Record(downComplaint(name, node, words.Clause(problems[name])+t.room.unlessMoving(remedy))); err != nil {
				return err
			}
		} else if wasRemoved {
			t.Note(t.Step, "the container %s was removed while it was stopped, and is made again. Files outside its volumes are lost", name)
		}
	}
	return nil
}

// unlessMoving returns the remedy for a container, or "" on the new side of a move: the move returns, and removes it.
func (r *Runner) unlessMoving(remedy string) string {
	if r.Plan.Move != nil && r.Plan.Move.Stage != plan.StageReturn {
		return ""
	}
	return remedy
}

// startStopped starts the containers that the step's restore has stopped, also in an earlier run. It comes before the
// swarm forgets the restore. A node that is away keeps no service waiting.
func (t *task) startStopped(ctx context.Context) error {
	r := t.Step.DataRestore
	ids := StoppedContainers(t.Plan, r.ID)
	if t.Answered != nil {
		for _, record := range t.Answered.Restores {
			if record.ID == r.ID || slices.Contains(r.InPlaceOf, record.ID) {
				ids = lists.AppendNew(ids, record.Stopped...)
			}
		}
	}
	byNode := map[string][]string{}
	for _, id := range ids {
		name, node := state.SplitContainerID(id)
		hasRestored := func(s plan.Step) bool {
			return s.Kind == plan.RestoreContainers && s.Node == node && t.Journal.Done(s.ID) &&
				slices.Contains(append(ContainerNames(s.Containers), StartedAlong(t.Plan, s)...), name)
		}
		starts := !t.room.staysStopped(name, node) && (!slices.ContainsFunc(t.Plan.Steps, hasRestored) || state.NamedBy(t.Request.LeaveOut, id))
		if t.room.Failures().Has(id) {
			starts = !t.stayStopped().Has(id) && !t.room.Failures().Untouched().Has(id)
		}
		if starts {
			byNode[node] = append(byNode[node], name)
		}
	}
	for _, node := range slices.Sorted(maps.Keys(byNode)) {
		err := ErrNoContainers
		if t.room.Containers != nil {
			err = t.startContainers(ctx, node, byNode[node])
		}
		if err != nil && !t.Ends(ctx, err) {
			names := strings.Join(byNode[node], " ")
			err = t.Record(downComplaint(names, node, words.Clause(runerr.WhatHappened(err))+t.room.unlessMoving(". Type there: docker start "+names)))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

var ErrNoContainers = errors.New("nothing here can start or stop containers")

// staysStopped reports whether a rollback has stopped a container for good.
func (r *Runner) staysStopped(name, node string) bool {
	return r.Plan.Rollback != nil && slices.ContainsFunc(r.Plan.Steps, func(s plan.Step) bool {
		return LeavesStopped(s, name, node) && r.Journal.Done(s.ID)
	})
}

// waitReleased waits until the services have their scale back. It also waits for those that no later step waits for.
func waitReleased(ctx context.Context, t *task) (seen string, err error) {
	t.room.Services.ReleaseHoldersLater(t.Step.DataRestore.Services...)
	if len(t.stayStopped()) == 0 {
		seen, err = t.dataPoll(ctx, "the services have their scale back", t.room.Recoverer.Released)
	}
	if err != nil || t.room.Services.Data == nil || t.GivesUp {
		return seen, err
	}
	t.room.Services.Tied = append(t.room.Services.Tied, t.releasedServices()...)
	if t.Plan.Recovery == nil {
		t.room.Services.Complain = t.Complain
	}
	if names := Unawaited(t.Plan, t.Step); len(names) > 0 {
		defer t.BoundWaits(t.Request.ServiceTimeout)()
		t.Step.Await = &plan.ServiceWait{Services: names}
		return awaitAll(ctx, t)
	}
	return seen, nil
}

// startEarly lets the applications of a recovery run whose data are back, before a step restores those of others.
// A restore into a living swarm starts none early: it can be given up as a whole.
func (t *task) startEarly(ctx context.Context) error {
	starter := t.Optional.EarlyStarter
	if starter == nil || !t.Opens(t.Step.DataRestore.ID) || t.awaitsDatabase() {
		return nil
	}
	standing, directories := t.restoreStanding()
	services, sources := standing.Startable()
	if dirs := standing.Directories(); len(services) > 0 && len(directories) > 0 && len(dirs) > 0 {
		call, cancel := context.WithTimeout(ctx, runstate.CallTimeout)
		defer cancel()
		var err error
		if standing.Aliases, err = starter.Aliases(call, directories, dirs); err != nil {
			t.Note(t.Step, "no service starts early, since it is not known which directories are the same: %s", runerr.OneText(err))
			return ctx.Err()
		}
		services, sources = standing.Startable()
	}
	if len(services) == 0 {
		return nil
	}
	t.sendToData()
	err := t.dataTell(ctx, "Starting "+words.Some(services), func(ctx context.Context, d ports.DataRestore) error {
		d.Services = services
		return starter.ReleaseEarly(ctx, d, sources)
	})
	switch {
	case err == nil:
		t.room.Services.Tied = append(t.room.Services.Tied, services...)
		t.Note(t.Step, "starts the services whose data are back: %s", words.Some(services))
	case t.Ends(ctx, err):
		return err
	default: // the other data need not wait for that, and the resume step tries again
		t.Note(t.Step, "%s could not be started early: %s", words.Some(services), runerr.WhatHappened(err))
	}
	return nil
}

// awaitsDatabase reports whether the step's restore has still to bring a database back. Nothing shows which
// applications use one. A dump's server runs while it is fed, so a restore with a dump counts until its end.
func (t *task) awaitsDatabase() bool {
	return slices.ContainsFunc(t.Plan.Steps, func(s plan.Step) bool {
		if !s.RestoresSource() || s.DataRestore.ID != t.Step.DataRestore.ID || t.room.isGivenUp(s) {
			return false
		}
		isBack := t.Journal.Done(s.ID) && !t.Journal.Outcomes[s.ID].LeftOut
		isServer := func(db state.Database) bool { return db.Kind != state.SQLite }
		return s.DataRestore.Dump != nil || !isBack && slices.ContainsFunc(t.room.heldSource(s.DataRestore.Backup, Source(s)).Databases, isServer)
	})
}

// restoreStanding returns how far the step's restore has come, and its directories. A source that was left out counts
// as pending: the resume step clears its place first.
func (t *task) restoreStanding() (s restoring.Standing, directories []ports.DataRestore) {
	id := t.Step.DataRestore.ID
	s.Services, s.Waiting = t.Seen.Swarm.Applications, slices.DeleteFunc(t.room.waitFor(&plan.DataRestore{ID: id}), t.room.Failures().HasService)
	for _, step := range t.Plan.Steps {
		if !step.RestoresSource() || step.DataRestore.ID != id {
			continue
		}
		if t.Journal.Done(step.ID) && !t.Journal.Outcomes[step.ID].LeftOut {
			s.Back = append(s.Back, step.DataRestore)
		} else {
			s.Pending = append(s.Pending, step.DataRestore)
		}
		if step.DataRestore.Kind == state.DataDirectory {
			directories = append(directories, ports.DataRestore{Shape: ports.Shape{Node: step.Node, Host: t.Host(step.Node)}, Path: step.DataRestore.Path})
		}
	}
	return s, directories
}

// sendToData lets the services that start next do so on the nodes with their data.
func (t *task) sendToData() {
	t.room.Services.Homes, t.room.Services.OnlyDisposable = t.restoredHomes(t.Step.DataRestore.ID)
	t.room.Services.SendSlotsToVolumes()
}

// restoredHomes are the nodes on which services start once their data are back, by their names, as the
// swarm was seen last. onlyDisposable has the services that follow no durable data.
func (t *task) restoredHomes(restore string) (homes map[string]state.Home, onlyDisposable map[string]bool) {
	homes, onlyDisposable = map[string]state.Home{}, map[string]bool{}
	if t.Seen.Swarm == nil {
		return homes, onlyDisposable
	}
	sources := slices.DeleteFunc(t.restoredSources(restore), func(b restoredSource) bool { return b.isDump })
	// What comes later wins: a volume before a directory, and the copy in use before one that was left behind.
	slices.SortStableFunc(sources, func(a, b restoredSource) int { return a.weight() - b.weight() })
	for _, b := range sources {
		home := state.Home(b.host.Engine.NodeID)
		if t.room.Services.HomeNode(home) == nil { // it joins once the swarm lives, and gets another ID then
			home = t.Seen.ComingHome(b.host.Name, b.host.Hostname)
		}
		if b.host.Hostname == "" && home.Comes() {
			continue
		}
		for _, name := range t.room.followers(b, home) {
			homes[name], onlyDisposable[name] = home, b.isDisposable
		}
	}
	return homes, onlyDisposable
}

// followers returns the services that start where a source was restored.
func (r *Runner) followers(b restoredSource, home state.Home) (names []string) {
	workedThere := func(v *state.ServiceScale) bool { return v.Home != "" && (v.Home == b.from || v.Home == home) }
	if b.volume != "" {
		for _, v := range cluster.UsersOf(r.Seen.Swarm, b.services, b.volume, home, b.from) {
			if !b.oneOfSeveral || workedThere(v) {
				names = append(names, v.Name)
			}
		}
		return names
	}
	for _, name := range b.services { // one with volumes stays with them, as long as their node is there
		v := r.Seen.Swarm.Service(name)
		// The directory may come from a newer backup than the swarm's state, in which the service ran elsewhere.
		isOnlyHome := func(h state.DataHome) bool { return h.Service == name && h.ID == b.id && len(h.Hosts) == 1 }
		if v == nil || !workedThere(v) && !slices.ContainsFunc(r.Seen.Swarm.Homes, isOnlyHome) {
			continue
		}
		if was := r.Services.HomeNode(v.Home); len(v.OwnVolumes) == 0 || was == nil || !was.Ready() {
			names = append(names, name)
		}
	}
	return names
}

func (b restoredSource) weight() int {
	switch {
	case b.isDisposable: // a service follows its durable data
		return -1
	case b.volume == "":
		return 0
	case b.oneOfSeveral:
		return 1
	}
	return 2
}

// restoredSource is a volume or directory that a restore has put in its place.
type restoredSource struct {
	id       string
	host     *state.Host
	volume   string     // "" of a directory
	from     state.Home // where it was read, "" where the backup does not tell
	services []string   // that have waited
	// oneOfSeveral reports that the backup has copies of that name from several nodes.
	oneOfSeveral bool
	isDump       bool // it lies on no node
	isDisposable bool
}

// restoredSources are the data of a restore that are in their places: those that this run has restored, and those that
// an interrupted one had restored before, which the hosts remember.
func (t *task) restoredSources(restore string) (list []restoredSource) {
	waited, planned := t.room.waitFor(t.Step.DataRestore), map[string]bool{}
	for _, s := range t.Plan.Steps {
		if h := t.Seen.Host(s.Node); s.Kind == plan.RestoreVolume && s.DataRestore.ID == restore && h != nil && t.Journal.Done(s.ID) && !t.Journal.Outcomes[s.ID].LeftOut {
			source := s.DataRestore.Kind + "." + s.DataRestore.Name
			b := t.room.heldAs(s.DataRestore.Backup, source)
			b.host, b.volume, b.services = h, s.DataRestore.Volume, t.room.waitFor(s.DataRestore)
			list, planned[state.SourceKey(source)] = append(list, b), true
		}
	}
	for i := range t.Seen.Hosts {
		h := &t.Seen.Hosts[i]
		for _, r := range h.DataRestores {
			if source, of := strings.CutPrefix(r.ID, restore+"."); of && r.Phase == state.RestoreDone && !planned[source] {
				b := t.room.heldAs(t.Step.DataRestore.Backup, source)
				b.host, b.services = h, waited
				list = append(list, b)
			}
		}
	}
	return list
}

// waitFor are the services that rest for a restore: those that it names, and others that a recovery has
// found to use its data.
func (r *Runner) waitFor(d *plan.DataRestore) []string {
	names := slices.Clone(d.Services)
	if r.Seen.Swarm == nil {
		return names
	}
	for _, s := range r.Seen.Swarm.Services {
		if waits, _ := state.ParsePendingRestore(s.Waits); waits.ID == d.ID && !slices.Contains(names, s.Name) {
			names = append(names, s.Name)
		}
	}
	return names
}

// heldSource returns what a backup says of a source, which may be named as a host knows it. It is empty where
// the backup is not seen.
func (r *Runner) heldSource(backup, source string) state.BackupData {
	for _, repo := range r.Seen.Repositories {
		at := slices.IndexFunc(repo.Backups, func(b state.Backup) bool { return b.ID == backup })
		if at < 0 {
			continue
		}
		for _, d := range repo.Backups[at].Data {
			if state.SourceKey(d.ID()) == state.SourceKey(source) {
				return d
			}
		}
		for _, s := range r.Plan.Steps {
			if d := s.DataRestore; d != nil && d.Inside != nil && Source(s) == source {
				return r.heldSource(backup, d.Inside.OuterID()).Narrowed(d.Name, *d.Inside)
			}
		}
	}
	return state.BackupData{}
}

// heldAs is heldSource as a source that is restored.
func (r *Runner) heldAs(backup, source string) restoredSource {
	d := r.heldSource(backup, source)
	if d.Found && d.Kind == state.DataVolume {
		d.Volume = d.RestoredSubject()
	}
	return restoredSource{id: d.ID(), from: state.Home(d.NodeID), volume: d.Volume, oneOfSeveral: strings.Contains(d.Name, "@"), isDump: d.Dump != nil,
		isDisposable: d.Durability.IsDisposable()}
}
