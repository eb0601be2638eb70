package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// startTimelines makes each PostgreSQL primary in the step's restored source continue on a new timeline. A server for
// which that is impossible still has to start, so the run only reports it.
func (t *task) startTimelines(ctx context.Context) error {
	for _, server := range t.serversOnOldTimeline() {
		name := server.Database.Words()
		if !server.Database.CanStartTimeline() {
			t.noteOldTimeline(name, "its files were read while it ran, so its copy may be inconsistent")
			continue
		}
		if err := t.Locks.MayAct(); err != nil {
			return err
		}
		t.Emit(ports.Event{Type: ports.StepProgress, Text: "replaying the WAL of " + name})
		timeline, err := t.startTimeline(ctx, server)
		failure, staysOnTimeline := errors.AsType[*ports.TimelineError](err)
		_, isInUse := errors.AsType[*ports.DataUsedError](err)
		switch {
		case isInUse && t.volumeResult.Before: // it has been started since an earlier attempt
		case staysOnTimeline:
			t.noteOldTimeline(name, failure.Cause)
		case err != nil:
			return t.WrapActionError(ctx, "Starting a new timeline for "+name, err)
		case timeline.Number > 0:
			t.noteNewTimeline(name, timeline)
		}
	}
	return nil
}

// serversOnOldTimeline returns the PostgreSQL primaries in the step's restored source that have yet to get a new timeline.
func (t *task) serversOnOldTimeline() (servers []ports.RestoredServer) {
	if t.volumeResult.Kept || t.Step.DataRestore.Dump != nil {
		return nil
	}
	held := t.runner.manifestEntryForSource(t.Step.DataRestore.Backup, RestoredSourceID(t.Step))
	for _, db := range held.PostgreSQLPrimaries() {
		server := t.restoredServer(held, db)
		if server.Database.Name == "" { // nothing is known to run on these files
			continue
		}
		if slices.ContainsFunc(t.Step.Replays(), func(r document.Replay) bool { return r.Database == db.Name }) {
			continue // Its replay has started a timeline.
		}
		if t.volumeResult.Before && t.mayServiceStart(server.Database.Name) {
			continue
		}
		servers = append(servers, server)
	}
	return servers
}

// earlyTimelines returns the servers whose new timelines can start while the data that they replace are still in use.
// startTimelines repeats whatever fails there.
func (t *task) earlyTimelines() (early []ports.EarlyTimeline) {
	isInLiveSwarm := t.Plan.Recovery == nil && t.Plan.Move == nil
	if !isInLiveSwarm || t.Step.Kind != document.RestoreVolume || !t.Step.DataRestore.Replace {
		return nil
	}
	for _, server := range t.serversOnOldTimeline() {
		if t.mayHaveStandby() || !server.Database.CanStartTimeline() || server.Database.Image == "" {
			continue
		}
		key := restoredServerKey{t.Step.ID, server.Database.Directory}
		early = append(early, ports.EarlyTimeline{
			Server: server, Ended: func(started ports.StartedTimeline) { t.runner.stagedTimelines.Set(key, started) },
		})
	}
	return early
}

// mayHaveStandby reports whether the backup has a PostgreSQL standby that may follow a server in the step's source. Its
// promotion before the stop would take the same timeline.
func (t *task) mayHaveStandby() bool {
	own := t.runner.manifestEntryForSource(t.Step.DataRestore.Backup, RestoredSourceID(t.Step)).Member
	return slices.ContainsFunc(t.runner.backupOrStubByID(t.Step.DataRestore.Backup).Data, func(d state.BackupData) bool {
		areGroupsKnown := own != nil && d.Member != nil && own.Group != "" && d.Member.Group != ""
		hasStandby := len(d.PostgreSQLServers()) > len(d.PostgreSQLPrimaries())
		return hasStandby && (!areGroupsKnown || own.Group == d.Member.Group)
	})
}

// replays returns the step's replays of stored WAL, each with what is known of its server.
func (t *task) replays() (replays []ports.Replay) {
	for _, planned := range t.Step.Replays() {
		held, db := t.restoredDatabase(planned.Database)
		replays = append(replays, ports.Replay{
			Replay: planned,
			Server: t.restoredServer(held, db),
			Began: func() {
				t.Emit(ports.Event{Type: ports.StepProgress, Text: "replaying the stored WAL of " + db.Words()})
			},
			Ended: func(r ports.Replayed) {
				t.Note(t.Step, "Replayed the WAL of %s up to %s", planned.Database, words.Second(r.Until.UTC()))
				for _, name := range r.InvalidDatabases {
					t.Note(t.Step, "Database %q of %s is unusable, as it was at that time, because a DROP DATABASE had been "+
						"interrupted. To get it back, restore to a time before that command", name, planned.Database)
				}
				if r.HasUnloggedTables {
					t.Note(t.Step, "The unlogged tables of %s are empty, because the WAL lacks their rows", planned.Database)
				}
				t.notePreparedTransactions(planned.Database, r.PreparedTransactions)
				t.noteNewTimeline(db.Words(), r.StartedTimeline)
			},
		})
	}
	return replays
}

// notePreparedTransactions names the transactions that a replay has found prepared on a server.
func (t *task) notePreparedTransactions(server string, all []database.PreparedTransaction) {
	var pending []string
	for _, prepared := range all {
		name := fmt.Sprintf("%q in database %q", prepared.Name, prepared.Database)
		switch {
		case prepared.IsRolledBack:
			t.Note(t.Step, "Rolled back the prepared transaction %s of %s, which was committed at that time", name, server)
		case prepared.Database == "":
			pending = append(pending, "see pg_prepared_xacts")
		default:
			pending = append(pending, name)
		}
	}
	if len(pending) > 0 {
		t.Note(t.Step, "%s has prepared transactions, as it had at that time: %s. They keep their locks. Unless their "+
			"coordinator ends them, end each with COMMIT PREPARED or ROLLBACK PREPARED", server, words.List(pending))
	}
}

// restoredDatabase returns the backup's records of the step's source, and of the named PostgreSQL server in it.
func (t *task) restoredDatabase(name string) (state.BackupData, state.Database) {
	source, _ := state.SplitSourceAndRestoreTarget(RestoredSourceID(t.Step))
	held := t.runner.manifestEntryForSource(t.Step.DataRestore.Backup, source)
	if d := t.Step.DataRestore; d.Inside != nil {
		held = t.runner.manifestEntryForSource(d.Backup, d.Inside.OuterID()).Narrowed(d.Name, *d.Inside)
	}
	return held, lists.Find(held.PostgreSQLServers(), func(db state.Database) bool { return db.Name == name })
}

// replayAwaitsImage reports whether a step's replay or script may need an image that the plan has yet to load. Such a step
// can't be staged. For one that replaces data, that is assumed only if the image is known to be its server's.
func (r *Runner) replayAwaitsImage(s document.Step) bool {
	servers := append(lists.Map(r.task(s).replays(), func(o ports.Replay) ports.RestoredServer { return o.Server }),
		lists.Map(r.task(s).scripts(), func(o ports.Script) ports.RestoredServer { return o.Server })...)
	return len(servers) > 0 && slices.ContainsFunc(r.Plan.Steps, func(load document.Step) bool {
		if load.Kind != document.LoadImage {
			return false
		}
		image := r.manifestEntryForSource(load.DataRestore.Backup, RestoredSourceID(load)).Image
		isOfServer := func(o ports.RestoredServer) bool { return image != nil && image.ID == o.Database.Image }
		return s.Risk != document.Destructive || slices.ContainsFunc(servers, isOfServer)
	})
}

func (t *task) noteOldTimeline(server, cause string) {
	t.Note(t.Step, "%s stays on its old timeline, because %s. If it archives its WAL, "+
		"point archive_command at an empty archive", server, words.Clause(diag.Hide(cause)))
}

func (t *task) noteNewTimeline(server string, timeline ports.StartedTimeline) {
	if _, into := state.SplitSourceAndRestoreTarget(RestoredSourceID(t.Step)); into != "" {
		t.Note(t.Step, "The copy of %s in %s has its own timeline, %d", server, into, timeline.Number)
	} else {
		t.Note(t.Step, "%s continues on timeline %d", server, timeline.Number)
	}
	for _, m := range timeline.Unsearched {
		t.Note(t.Step, "%s could not be searched for earlier timelines of %s: %s. If its WAL archive already has "+
			"%08X.history, point archive_command at an empty archive",
			m.Source, server, words.Clause(diag.Hide(m.Cause)), timeline.Number)
	}
}

// mayServiceStart reports whether the swarm has the named service, and does not keep it stopped for the step's restore.
func (t *task) mayServiceStart(name string) bool {
	return t.LatestObservation.Swarm != nil && t.LatestObservation.Swarm.Application(name) != nil &&
		!slices.Contains(t.runner.servicesStoppedFor(t.Step.DataRestore), name)
}

// startRemainingTimelines runs startTimelines for the sources that an interrupted run has put in place, since it may
// have ended before that. A second new timeline does no harm. A node's failure keeps no service waiting.
func (t *task) startRemainingTimelines(ctx context.Context) error {
	restore := t.Step.DataRestore
	for _, h := range t.LatestObservation.Hosts {
		for _, r := range h.DataRestores {
			key, isOfRestore := strings.CutPrefix(r.ID, restore.ID+".")
			isFinishedStep := func(s document.Step) bool {
				return s.Kind == document.RestoreVolume && state.SourceKeyOnHost(RestoredSourceID(s)) == key && t.Journal.Done(s.ID)
			}
			if !isOfRestore || r.Phase != state.RestoreDone || r.IsPartial || slices.ContainsFunc(t.Plan.Steps, isFinishedStep) {
				continue
			}
			held := t.runner.manifestEntryForSource(restore.Backup, key)
			if len(held.PostgreSQLPrimaries()) == 0 {
				continue
			}
			s := t.Step
			s.Node, s.DataRestore = h.Name, new(*restore)
			s.DataRestore.Kind, s.DataRestore.Name, s.DataRestore.Path = held.Kind, held.Name, r.Place
			if held.Kind == state.DataVolume {
				s.DataRestore.Volume, s.DataRestore.Path = held.RestoredSubject(), ""
			}
			earlier := t.runner.task(s)
			earlier.volumeResult.Before = true
			for _, aside := range lists.Filter(h.SetAsides, func(a state.SetAside) bool { return a.Restore == r.ID }) {
				earlier.volumeResult.Asides = append(earlier.volumeResult.Asides, aside.Path)
			}
			if err := earlier.startTimelines(ctx); err != nil && t.MustEndRun(ctx, err) {
				return err
			} else if err != nil {
				t.Note(t.Step, "the PostgreSQL in %s may stay on its old timeline: %s", held.ID(), runerr.WhatHappened(err))
			}
		}
	}
	return nil
}

// restoredServer collects what the backups and the swarm know about the server of a restored data directory.
func (t *task) restoredServer(held state.BackupData, db state.Database) ports.RestoredServer {
	var services []state.Application
	if swarm := t.LatestObservation.Swarm; swarm != nil {
		services = swarm.Applications
	}
	s := ports.RestoredServer{Database: db, Asides: t.volumeResult.Asides}
	for _, r := range t.LatestObservation.PostgreSQLRecords(held, db.Directory) {
		s.HighestTimeline = max(s.HighestTimeline, r.Timeline)
	}
	if db.Name == "" { // the server was stopped during the backup
		running := t.LatestObservation.PostgreSQLAsOf(t.Step.DataRestore.Backup, held.ID(), db.Directory)
		target := held
		target.Volume, target.Path = t.Step.DataRestore.Volume, t.Step.DataRestore.Path
		s.Database.Name = cmp.Or(target.SoleWriterOfIdleDatabaseFiles(services), running.Name)
		s.Database.Image, s.Database.Program = running.Image, running.Program
	}
	name := s.Database.Name
	planned := t.Plan.ImageOf(name)
	current := ""
	if a := state.FindApplication(services, name); a != nil {
		current, s.Mounts = a.Image, a.Mounts
	} else if c := t.backedUpContainer(held.Node, name); c != nil {
		current, s.Mounts = c.Image, c.Mounts
	}
	references := slices.Concat([]string{s.Database.Image, planned.Pin, planned.Pull},
		t.namesOfLoadedImage(cmp.Or(planned.Reference, current)), []string{current, planned.Reference})
	for _, reference := range lists.AppendIfAbsent(nil, references...) {
		if reference != "" {
			s.Images = append(s.Images, ports.RegistryImage{Node: t.Step.Node, Reference: reference, Service: name,
				Repository: t.Step.Repository, Backup: t.Step.DataRestore.Backup})
		}
	}
	return s
}

// namesOfLoadedImage returns the IDs and tags under which the plan loads the backup's image for a reference.
func (t *task) namesOfLoadedImage(reference string) (names []string) {
	for _, l := range t.runner.loadedImages {
		if l.node == t.Step.Node && l.reference == reference {
			names = append(names, l.id)
		}
	}
	for _, s := range lists.Filter(t.Plan.Steps, func(s document.Step) bool { return s.Kind == document.LoadImage }) {
		image := t.runner.manifestEntryForSource(s.DataRestore.Backup, RestoredSourceID(s)).Image
		if image != nil && image.Reference == reference {
			names = append(names, s.DataRestore.Tag)
		}
	}
	return names
}

// backedUpContainer returns the record of a standalone container in the step's backup, or nil.
func (t *task) backedUpContainer(node, name string) *state.BackupContainer {
	containers := t.runner.backupOrStubByID(t.Step.DataRestore.Backup).Containers
	at := slices.IndexFunc(containers, func(c state.BackupContainer) bool { return c.Name == name && c.Node == node })
	if at < 0 {
		return nil
	}
	return &containers[at]
}
