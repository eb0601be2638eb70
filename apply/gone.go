package apply

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// What a backup that was cut still needs may be gone for good since: its manager's host, or
// the repository that it goes into. Then nothing waits for it. The journal is closed, and a
// new plan goes on from what the hosts show: an engine that is down is started by its own
// host, and a copy that is whole becomes a backup wherever one can be stored.

// stays tells whether an error of cutRun is one of this try, and not of a host that gives no
// answer.
func (t *task) stays(ctx context.Context, err error) bool {
	return ctx.Err() != nil || isA[*LockLostError](err)
}

// unseen is why a host gives no answer.
func (t *task) unseen(err error) string {
	if t.lastErr != nil {
		err = t.lastErr
	}
	return oneText(err)
}

// hostGone ends a run that was cut on a host which gives no answer.
func (t *task) hostGone(err error) error {
	t.sequence.Lost = true
	return &StaleError{Step: t.step.ID, Node: t.step.Node, Closed: true, Begun: true, Changes: []plan.Change{
		change(plan.HostGone, t.step.Node, "The run %s was cut on %s, which can't be looked at now: %s", t.sequence.ID, t.step.Node, t.unseen(err))}}
}

// foundAnew tells whether a step that was begun is about nothing but what a plan finds by
// itself: a schedule, or what an earlier run left on a host that can't be looked at any more.
func (r *runner) foundAnew(step int, changes []plan.Change) bool {
	q := r.ByStep[step]
	gone := slices.ContainsFunc(changes, func(c plan.Change) bool { return c.Kind == plan.HostGone && c.Node == q.First().Node })
	return q.First().Schedules() || gone && !q.Own && slices.Contains(r.Backups, q)
}

// needsRepository ends a run of which nothing is left but what a new plan finds by itself once the
// repository is back.
func needsRepository(name string, err error) *StaleError {
	return &StaleError{Closed: true, Begun: true, Changes: []plan.Change{
		change(plan.RepositoryGone, "", "What is left to do needs repository %s, which can't be used now: %s", name, oneText(err))}}
}

// swarmLost tells whether no manager answers for the swarm of a run that was cut, which neither
// caused that nor mends it: one that stops no manager, or one of several at a time. It can't be
// finished before the swarm is back.
func (r *runner) swarmLost() bool {
	managers := len(r.plan.Fingerprint.Managers)
	if !r.result.Resumed || r.seen.Swarm != nil || managers == 0 || managers == 1 && len(r.Backups) > 0 {
		return false
	}
	return !slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool { return s.OfRecovery() || s.Shapes() })
}

// leftToRecovery ends such a run: a new plan brings the swarm back, and a later one finds what
// is left on hosts and in the swarm.
func (r *runner) leftToRecovery() error {
	r.onFailure.skipsCleanup = true
	changes := []plan.Change{change(plan.SwarmGone, "", "No manager answers for the swarm any more, and to bring it back comes first")}
	for _, text := range r.CommandsLeft() {
		changes = append(changes, change(plan.SwarmGone, "", "%s", text))
	}
	return &StaleError{Closed: true, Begun: true, Changes: changes}
}

// copyCut ends a run that was begun more than an hour ago, and was cut while it copied a backup. A
// copy that takes longer than the run may, as that of a schedule, would begin anew with each try and
// be cut again there, and no other backup ever be made. A new plan makes what is due, and copies
// what is missing.
func (r *runner) copyCut() error {
	if !r.result.Resumed || !r.OnlyOnRepositories() || r.begunNow() {
		return nil
	}
	for _, s := range r.plan.Steps {
		if s.Kind != plan.CopyBackup || r.journal.Done(s.ID) {
			continue
		}
		id, to := cmp.Or(s.Copy.ID, r.MadeFor(s)), r.seen.Repository(s.Repository)
		if to != nil && slices.ContainsFunc(to.Backups, func(b state.Backup) bool { return b.ID == id && b.Problem == nil }) {
			continue // which is seen at once
		}
		return &StaleError{Step: s.ID, Closed: true, Begun: true, Changes: []plan.Change{
			change(plan.RunGone, "", "The run was cut while it copied a backup into repository %s. A new plan makes what is due first, and then copies what is missing", s.Repository)}}
	}
	return nil
}

// outOfSight ends the try of a run that was cut where no host at all can be reached from here.
// That is this machine's network, most likely: nothing could be finished, and no plan could be
// made, so that the journal stays as it is.
func (r *runner) outOfSight() error {
	looked := func(h state.Host) bool { return h.Looked == state.Present }
	if !r.result.Resumed || len(r.seen.Hosts) == 0 || slices.ContainsFunc(r.seen.Hosts, looked) || r.OnlyOnRepositories() {
		return nil
	}
	r.onFailure.skipsCleanup = true
	why := ""
	if h := r.seen.Hosts[0]; h.Problem != nil {
		why = " " + words.Sentence(h.Name+": "+h.Problem.Text)
	}
	return &RunError{Err: errors.New("no host can be reached"), Diag: diag.Diagnostic{Severity: diag.Error, Code: diag.HostUnreachable,
		Summary: "No host can be reached from here",
		Detail:  "An interrupted run has to be finished first." + why + " Nothing was changed.",
		Remedy:  "Check the network and the ssh keys of this machine, then continue: requeen apply. If all hosts are gone for good: requeen abandon"}}
}

// dataGone ends a run that was cut once it had replaced something, where the next data can't be put
// back: their host can't be looked at, or their backup is not in its repository any more. The swarm
// keeps what is still to come, and a new plan says how the services run without it, and goes on
// with everything else.
func (r *runner) dataGone() error {
	s, left := r.Next()
	if !left || !r.result.Resumed || !r.restoresHalf() || s.Kind != plan.RestoreVolume {
		return nil
	}
	var gone plan.Change
	switch {
	case r.unreached(s.Node):
		gone = change(plan.HostGone, s.Node, "%s is to be restored on %s, which can't be reached", sourceOf(s), s.Node)
	case r.backupGone(s):
		gone = change(plan.RepositoryGone, s.Node, "%s is to be restored out of backup %s, which is not in repository %s any more", sourceOf(s), s.DataRestore.Backup, s.Repository)
	default:
		return nil
	}
	r.onFailure.skipsCleanup = true
	return &StaleError{Step: s.ID, Node: s.Node, Closed: true, Begun: true, Changes: []plan.Change{gone}}
}

// backupGone tells whether a repository that can be looked at lacks the backup of data that are
// not unpacked on their host yet.
func (r *runner) backupGone(s plan.Step) bool {
	repo := r.seen.Repository(s.Repository)
	if repo == nil || repo.Looked != state.Present || slices.ContainsFunc(repo.Backups, func(b state.Backup) bool { return b.ID == s.DataRestore.Backup }) {
		return false
	}
	was := r.seen.Host(s.Node).Restore(s.DataRestore.ID, sourceOf(s))
	return was == nil || was.Phase == state.RestoreBegun
}

// damagedData tells that the archive of data which were to be put back is damaged. No other try
// mends that: the swarm keeps what is still to come, and a new plan goes by it.
func (r *runner) damagedData(e *RunError) bool {
	return e.Diag.Code == diag.BackupDamaged && r.KindOf(e.Step) == plan.RestoreVolume
}

// restoresHalf tells whether the run has replaced something, and is at the data of the
// applications: it can't be given up, and the swarm keeps what is still to come.
func (r *runner) restoresHalf() bool {
	_, replaces := r.Replacing()
	s, left := r.Next()
	return replaces && left && s.RestoresData() && r.seen.Swarm != nil
}

// useless tells that the copy of an earlier run, which this plan was to make a backup, can't
// become one. The next plan takes a new copy.
func (r *runner) useless(e *RunError) bool {
	if e == nil || !traitsOf(e).again || r.KindOf(e.Step) != plan.Verify {
		return false
	}
	return !r.ByStep[e.Step].Own
}

// refusedFor tells whether a host did not take a backup over, and would not the next time
// either. Nothing was stopped there, and the next plan looks for another manager.
func (r *runner) refusedFor(e *RunError) bool {
	q := r.ByStep[e.Step]
	return q != nil && q.Refused && (r.result.Resumed || permanent(e.Err))
}

// oldCopyTime is for how long a swarm that is to be recovered waits until the copy of an earlier
// run is stored.
const oldCopyTime = 5 * time.Minute
