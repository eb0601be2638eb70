package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/outcome"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// report ends a run that went well, and returns the result of any run.
func (r *runner) report(ctx context.Context, err error) Result {
	if err == nil {
		r.services.ReleaseHolders(ctx, true)
		routine := new(ports.Routine)
		text := r.doneText(routine)
		r.Emit(ports.Event{Type: ports.RunDone, Digest: r.Request.Digest, Text: text, Routine: routine, LeftOut: r.Result.LeftOut})
	}
	r.Result.HasBegunStep = r.Journal.EverActed
	r.Result.RestoredSteps = r.finishedStepsOf(document.RestoreVolume, document.RestoreFiles)
	r.Result.LacksData = r.restores.HasFoundMissingData() || len(r.restores.FailedApplications()) > 0
	r.Result.IsRolledBack = r.Plan.Rollback != nil && (err == nil || r.restores.IsHalfRolledBack())
	continuesEarlierRestore := r.Plan.Finishes != nil || r.Plan.StepOf(document.StoreChanges).Completes != ""
	if r.Result.IsRolledBack || r.hasReplacedAnything() || continuesEarlierRestore {
		r.Result.Undo = r.undoCommand()
	}
	return r.Result
}

// sayLeftOut says what a backup lacks, in a sentence without a full stop for each node and reason.
func sayLeftOut(backup string, list []ports.LeftOut) (texts []string) {
	for _, group := range words.GroupBy(list, func(l ports.LeftOut) string { return l.Node + " " + l.LastBackup + " " + l.Reason }) {
		names := lists.Map(group, func(l ports.LeftOut) string { return l.Source })
		l, it := group[0], words.Plural(len(group), "it", "them")
		last := "no backup contains " + it
		if l.LastBackup != "" {
			last = fmt.Sprintf("the newest backup that contains %s is %s, taken %s", it, l.LastBackup, words.Time(l.LastAt))
		}
		texts = append(texts, fmt.Sprintf("Backup %s was made without %s on %s (%s); %s", backup, words.Few(names, 8),
			l.Node, strings.TrimSuffix(l.Reason, "."), last))
	}
	return texts
}

// failedSources is the error of a run whose backups lack a source that no block allows to be omitted.
func (r *runner) failedSources() error {
	var texts []string
	for _, b := range r.Result.Backups {
		mayBeMissing := func(l ports.LeftOut) bool {
			d := b.Source(l.Source)
			return d == nil ||
				!outcome.MissingSource{
					IsDiscovered: d.Found, IsDisposable: d.Durability.IsDisposable(), IsRepositoryFull: d.NoRoomIn != "",
					IsAwaited: r.LatestObservation != nil && cluster.IsExcludedAndAwaited(r.LatestObservation, d.ID()),
				}.FailsApply()
		}
		for _, text := range sayLeftOut(b.ID, slices.DeleteFunc(slices.Clone(r.Result.LeftOut[b.ID]), mayBeMissing)) {
			texts = append(texts, text+".")
		}
		if missing := lists.Filter(b.Containers, func(c state.BackupContainer) bool { return c.Missing }); len(missing) > 0 {
			texts = append(texts, fmt.Sprintf("Backup %s does not contain %s, because Docker did not answer or a "+
				"restore is unfinished.", b.ID, words.Few(lists.Map(missing, state.BackupContainer.ID), 8)))
		}
		for _, d := range b.Data {
			texts = append(texts, lists.Map(d.MissedWrites, func(mount string) string { return missedWritesText(b.ID, d, mount) })...)
			for _, db := range d.Databases {
				if db.IsFlawedOrCorrupt() && !d.Durability.IsDisposable() {
					has, remedy := db.Flaw(d.ID())
					texts = append(texts, fmt.Sprintf("Backup %s has %s. %s.", b.ID, has, remedy))
				}
			}
		}
	}
	if r.Request.Unprotected != nil {
		texts = append(texts, r.Request.Unprotected(r.Result)...)
	}
	if len(texts) == 0 {
		return nil
	}
	err := r.failedAtEnd(diag.SourcesFailed, texts)
	if nodes := r.startedNodesWithOmittedData(); len(nodes) > 0 {
		err.Diag.Remedy = "This run has started Docker on " + words.Few(nodes, 8) +
			". To back up the missing data: requeen apply -backup"
	}
	lackedRoom := func(b state.Backup) bool {
		return slices.ContainsFunc(b.Data, func(d state.BackupData) bool { return d.NoRoomIn != "" })
	}
	if slices.ContainsFunc(r.Result.Backups, lackedRoom) {
		err.Diag.Remedy = "Free some space in the repository. Until you do, a backup block with copies uses its " +
			"next repository. Back up again: requeen apply -backup"
	}
	return err
}

// startedNodesWithOmittedData returns the nodes whose data the backups lack because Docker was stopped there until this
// run started it. It returns nil if the backups also lack data for another reason.
func (r *runner) startedNodesWithOmittedData() (nodes []string) {
	for _, b := range r.Result.Backups {
		for _, omitted := range r.Result.LeftOut[b.ID] {
			wasStarted := slices.ContainsFunc(r.Plan.Steps, func(s document.Step) bool {
				return s.Kind == document.Start && s.Node == omitted.Node && r.Journal.Done(s.ID)
			})
			if !wasStarted || !slices.Contains(r.Plan.NotChecked, omitted.Node) {
				return nil
			}
			nodes = lists.AppendIfAbsent(nodes, omitted.Node)
		}
	}
	return nodes
}

// failedAtEnd is the error of a run that has done all its steps.
func (r *runner) failedAtEnd(code string, texts []string) *RunError {
	row, _ := diag.Lookup(code)
	d := diag.Diagnostic{Severity: diag.Error, Code: row.ID, Summary: row.Title, Detail: strings.Join(texts, " ") + " " + row.Meaning, Remedy: row.Remedy}
	return &RunError{Step: len(r.Plan.Steps) + 1, Err: errors.New(strings.Join(texts, " ")), Diag: d}
}

// doneText returns the closing text of a successful run, which also names what its backups lack. It marks the first
// sentence as routine.
func (r *runner) doneText(routine *ports.Routine) string {
	text := "all steps are done"
	if tally := r.restores.RunningServicesSummary(); tally != "" {
		text += ", and " + tally
	}
	routine.Mark(text)
	for _, b := range r.Result.Backups {
		if added := b.IncrementWords(); added != "" {
			text += ". Backup " + b.ID + " " + added
		}
		for _, lack := range sayLeftOut(b.ID, r.Result.LeftOut[b.ID]) {
			text += ". " + lack
		}
	}
	return text
}

// slowStart is how long services that take long to start are waited for when every step is done. Where
// the engine under them was stopped for the backup, as that of an only manager is, they have begun anew.
const slowStart = 15 * time.Minute

// complaints are what failed in a run that did all the same what it was to do: they make
// it end as a failure once every step is done. A service that has its tasks by then took long to
// start, and no more.
func (r *runner) complaints(ctx context.Context) error {
	if err := r.restores.WorkloadsDownOrDataMissingError(); err != nil {
		if pending := r.recoveries.ServicesWithoutData(); pending != nil {
			return errors.Join(err, pending)
		}
		return err
	}
	late := r.Clock.Now().Add(slowStart)
	var texts, unrevoked []string
	for _, s := range r.Plan.Steps {
		if r.Plan.LetsBack(s) || s.Kind == document.StoreChanges {
			continue
		}
		if s.Kind == document.Revoke {
			for _, c := range r.Journal.Complaints[s.ID] {
				unrevoked = append(unrevoked, words.Sentence(words.Capital(c.Text)))
			}
			continue
		}
		for _, c := range r.Journal.Complaints[s.ID] {
			if c.Service == "" || !r.services.ForStep(r.NewTask(s)).AwaitServiceRunningOrRemoved(ctx, c.Service, "all steps are done", late) {
				texts = append(texts, words.Sentence(words.Capital(c.Text)))
			}
		}
	}
	if len(texts) == 0 {
		err := cmp.Or(r.notBack(), r.failedSources(), r.recoveries.ServicesWithoutData(), r.unstoredChangesError())
		if len(unrevoked) > 0 {
			return errors.Join(err, r.failedAtEnd(diag.KeyNotRevoked, unrevoked))
		}
		return err
	}
	texts = append(texts, unrevoked...)
	for _, name := range r.Progress.Behind() {
		texts = append(texts, r.Progress.WhyBehind(name)+". A later plan brings this node back.")
	}
	return r.failedAtEnd(diag.CommandAfterFailed, texts)
}

// neverCame are the hosts that a recovery was to let back and went on without, where its plan is
// applied once more after it has ended: all of its steps count as done then.
func (r *runner) neverCame() (names []string) {
	for _, s := range r.Plan.Steps {
		if s.Kind != document.Join || !s.OfRecovery() || !r.Plan.LetsBack(s) || !r.Progress.ByStep[s.ID].Met {
			continue
		}
		if h := r.LatestObservation.Host(s.Node); h == nil || h.Looked != state.Present || !h.Engine.Active() {
			names = append(names, s.Node)
		}
	}
	return names
}

// notBack is the end of a run that has done all but let hosts back.
func (r *runner) notBack() error {
	names := r.Progress.Behind()
	if len(names) == 0 {
		names = r.neverCame()
	}
	if len(names) == 0 {
		return nil
	}
	who, why := strings.Join(names, ", "), make([]string, len(names))
	for i, name := range names {
		why[i] = words.Sentence(cmp.Or(r.Progress.WhyBehind(name),
			name+" is not in a swarm, although this recovery has finished"))
	}
	return &RunError{Step: len(r.Plan.Steps) + 1, Err: errors.New(strings.Join(why, " ")), Diag: diag.Diagnostic{Severity: diag.Error, Code: diag.ManagerGone, Node: names[0],
		Summary: "The swarm is back, but without " + who,
		Detail:  strings.Join(why, " ") + " All other steps are done.",
		Remedy: fmt.Sprintf("Once that is fixed, requeen apply brings %s back. If a host is permanently lost, "+
			"declare another node in its place.", who)}}
}

// syncTimeout is how long a host may take to write out its cache.
const syncTimeout = 10 * time.Minute

// syncDisks makes the work of the engines survive a power cut: they don't sync all files of containers, volumes and
// pulled images. It comes last, when the applications run.
func (r *runner) syncDisks(ctx context.Context) error {
	var nodes []string
	for _, s := range r.Plan.Steps {
		changesEngine := s.OfRecovery() || s.RestoresData() || s.BringsObjects() || s.Kind == document.Join || s.Kind == document.Init
		if changesEngine && r.Journal.Intended(s.ID) && !r.Progress.LeftBehind(s) {
			nodes = append(append(nodes, s.Node), s.With...)
		}
	}
	for _, image := range r.Plan.Images {
		nodes = append(nodes, image.Nodes...)
	}
	nodes = lists.Filter(lists.SortedUnique(nodes), func(node string) bool { return !r.IsUnreachable(node) })
	if len(nodes) == 0 {
		return nil
	}
	call, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	err := r.ports.Recoverer.SyncDisks(call, lists.Map(nodes, r.LastObservedHost))
	if err == nil || errors.Is(err, ports.ErrDisk) || ctx.Err() != nil {
		return err
	}
	return fmt.Errorf("the sync of the disks of %s is not confirmed, so the result may not survive a power cut: %w", words.Some(nodes), err)
}

func missedWritesText(backup string, d state.BackupData, mount string) string {
	name, target, _ := strings.Cut(mount, ":")
	return fmt.Sprintf("Backup %s is missing the files that container %s on %s wrote to %s, because that path of %s "+
		"was replaced after the container started. "+
		"Save those files on that node (cp -a /proc/$(docker inspect -f '{{.State.Pid}}' %[2]s)/root%[6]s saved), "+
		"then stop and start every container that uses the path.", backup, name, d.Node, target, d.ID(),
		words.Argument(target))
}
