// Package asked tells what a run that was cut has to do with what somebody asks for now: whether it is the same
// thing, whether it is still to be gone on with, and what of it is done then. It is pure: it reads no journal
// and carries nothing out.
package asked

import (
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// Latest asks for the newest backup.
const Latest = "latest"

// Wish is what somebody asks for beside what is declared.
type Wish struct {
	Backup  bool
	Restore string // a backup's ID, a time, or Latest; "" asks for no restore
	Onto    string // the node to restore onto, "" for any
	// Only and Exclude name parts of a backup, as the command line does.
	Only, Exclude []string
	Files         []string // the paths that are asked for of the one source in Only
	Digest        string   // of the plan that he has approved, if any
}

// Cut is a run that was begun and has not finished.
type Cut struct {
	apply.Journal
	Plan *document.Plan
}

// Restores tells whether the run brings back a swarm, data or objects, whatever else it does.
func (c Cut) Restores() bool {
	return c.Plan.Recovery != nil || slices.ContainsFunc(c.Plan.Steps, func(s document.Step) bool { return s.RestoresData() || s.BringsObjects() })
}

// Fate is what becomes of a run that was cut.
type Fate int

// The fates of a run.
const (
	GoesOn  Fate = iota // if its plan still fits, and with an approval if it needs one
	Closed              // a new plan begins from what the hosts and the swarm show, as on another machine
	GivenUp             // it is undone, or closed where it has gone too far for that
)

// Fate tells what becomes of a run, now that this is asked for. What has begun to replace something is finished first,
// whatever comes after it, with four exceptions: a swarm that still answers, which stands tells, keeps its managers; a
// swarm that is wanted on another manager, since the first may be broken; data of which all parts are wanted
// from another backup; and an unfinished replay of WAL whose data are wanted as of another time.
func (w Wish) Fate(c Cut, stands func() (bool, error)) (Fate, error) {
	replaced, data := c.Plan.Replaced(c.Intended), c.Plan.Recovery == nil && c.Restores()
	switch {
	case c.Running || w.Restore == "" || w.Digest != "" && w.Digest == c.Digest || w.Same(c):
		return GoesOn, nil
	case data && w.covers(c), replaced && w.supersedes(c):
		return Closed, nil
	case !replaced: // also a backup: it would be the latest, and a prune may remove what is asked for
		return GivenUp, nil
	}
	if c.Plan.Recovery != nil {
		if answers, err := stands(); err != nil || answers {
			return GivenUp, err
		}
	}
	if w.elsewhere(c.Plan) {
		return Closed, nil
	}
	return GoesOn, nil
}

// rollsBackAgain reports whether all applications of a rollback are asked for in another way, as by its undo.
func (w Wish) rollsBackAgain(c Cut) bool {
	return c.Plan.Rollback != nil && w.names(lists.Map(c.Plan.Rollback.Applications, func(name string) string { return "application." + name }))
}

// supersedes reports whether this request takes the place of a run that has begun to replace data.
func (w Wish) supersedes(c Cut) bool { return w.rollsBackAgain(c) || w.replacesReplay(c) }

// replacesReplay reports whether a run has stopped at a replay of WAL, and that step's data are asked for by name. To
// finish the run first would repeat a replay that may fail again, and whose result is not wanted.
func (w Wish) replacesReplay(c Cut) bool {
	if len(w.Files) > 0 || c.Plan.Rollback != nil || c.Plan.Move != nil {
		return false
	}
	return slices.ContainsFunc(c.Plan.Steps, func(s document.Step) bool {
		if len(s.Replays()) == 0 || !slices.Contains(c.Tried, s.ID) || slices.Contains(c.Done, s.ID) {
			return false
		}
		names := []string{part(s)}
		for _, replay := range s.Replays() {
			names = append(names, state.DatabaseIDPrefix+"."+replay.Database)
		}
		if s.Origin != nil && s.Origin.Application != "" {
			names = append(names, "application."+s.Origin.Application)
		}
		return slices.ContainsFunc(names, func(name string) bool { return w.names([]string{name}) })
	})
}

// Same tells whether a run restores what is asked for: the same parts of the same backup, onto the same node.
// What has to be approved and has replaced nothing is not the same for Latest: a code that is typed now may be
// meant for another backup.
func (w Wish) Same(c Cut) bool {
	if w.elsewhere(c.Plan) {
		return false
	}
	if of, parts := split(c.Plan.Asked); of != "" || len(w.Files) > 0 {
		_, wanted := split(plan.AskedBy(w.Restore, w.Only, w.Exclude))
		if !slices.Equal(parts, append(wanted, plan.AskedFiles(w.Files)...)) {
			return false
		}
		if of == w.Restore {
			backup, _ := cmdline.CutWAL(of)
			return backup != Latest || c.Plan.Replaced(c.Intended) || len(document.CodesNeedingApproval(c.Plan)) == 0
		}
		return w.ofBackup(c.Plan)
	}
	return w.ofBackup(c.Plan) && w.ofParts(c.Plan)
}

// elsewhere tells whether a swarm is asked for on another manager than the one onto which a plan restores it.
func (w Wish) elsewhere(p *document.Plan) bool {
	return p.Recovery != nil && w.Onto != "" && w.Onto != p.Recovery.Node
}

// split takes the flags apart that asked for a plan: the backup, and the parts of it.
func split(flags []string) (backup string, parts []string) {
	for _, flag := range flags {
		if id, is := strings.CutPrefix(flag, cmdline.StoredBackupPrefix); is {
			backup = id
		} else {
			parts = append(parts, flag)
		}
	}
	return backup, parts
}

// ofBackup tells whether all that a plan restores is of the backup that is asked for. Latest may be another one by now.
// A backup's ID asks for no WAL.
func (w Wish) ofBackup(p *document.Plan) bool {
	if slices.ContainsFunc(p.Steps, func(s document.Step) bool { return len(s.Replays()) > 0 }) {
		return false
	}
	backups, _ := restored(p)
	return len(backups) > 0 && !slices.ContainsFunc(backups, func(id string) bool { return !state.NamesBackup(w.Restore, id) })
}

// ofParts tells whether a plan restores the parts that are asked for. It is for plans that do not say what they were asked.
func (w Wish) ofParts(p *document.Plan) bool {
	_, parts := restored(p)
	if len(w.Only) == 0 {
		return p.Recovery != nil && len(w.Exclude) == 0
	}
	return p.Recovery == nil && w.names(parts) && !slices.ContainsFunc(w.Only, func(only string) bool {
		return !slices.ContainsFunc(parts, func(part string) bool { return plan.NamedBy([]string{only}, part) })
	})
}

// names tells whether all parts are asked for by their names.
func (w Wish) names(parts []string) bool {
	return !slices.ContainsFunc(parts, func(part string) bool { return plan.NamedBy(w.Exclude, part) || !plan.NamedBy(w.Only, part) })
}

// covers tells whether the restore that is asked for names all data that a run was to bring, so that nothing of
// the run is still wanted.
func (w Wish) covers(c Cut) bool {
	_, parts := restored(c.Plan)
	namesAll := len(parts) > 0 && len(w.Files) == 0 && w.names(parts)
	return namesAll && !slices.ContainsFunc(c.Plan.Steps, func(s document.Step) bool { return s.BringsObjects() || s.Shapes() })
}

// restored are the backups from which a plan restores, and the parts.
func restored(p *document.Plan) (backups, parts []string) {
	for _, s := range p.Steps {
		switch {
		case s.RestoresSource():
			backups, parts = append(backups, s.DataRestore.Backup), append(parts, part(s))
		case s.BringsObjects():
			backups = append(backups, s.Objects.Backup)
			for _, o := range s.Objects.Objects {
				parts = append(parts, s.Objects.Kind+"."+o.Name)
			}
		}
	}
	if p.Recovery != nil && p.Recovery.Backup != "" {
		backups = append(backups, p.Recovery.Backup)
	}
	return backups, parts
}

// part names what a restore-volume step brings back.
func part(s document.Step) string { return s.DataRestore.Kind + "." + s.DataRestore.Name }

// LeavesOut tells whether a restore of data would still bring some that are not wanted any more. Its services wait, and the
// swarm says so: a new plan ends that, or goes on with the rest. A recovery goes on without them.
func (w Wish) LeavesOut(c Cut) bool {
	return c.Plan.Recovery == nil && !c.Running && slices.ContainsFunc(c.Plan.Steps, func(s document.Step) bool {
		return s.RestoresSource() && plan.NamedBy(w.Exclude, part(s))
	})
}

// stillMeant is how long the command of a restore means the one that was cut, once the restored swarm or service
// runs: after that it is typed for what has happened since.
const stillMeant = time.Hour

// RestoredBy tells whether finishing a run has restored what is asked for, now that this is typed again.
func (w Wish) RestoredBy(c Cut, now time.Time) bool {
	return w.Restore != "" && (w.Same(c) || c.Plan.Replaced(c.Intended) && w.ofSwarm(c.Plan)) && (!c.atEnd() || now.Sub(c.LastAt) < stillMeant)
}

// FinishedElsewhere tells whether somebody else has finished the restore that was cut, and that is asked for again.
func (w Wish) FinishedElsewhere(c Cut, st *state.State, now time.Time) bool {
	if w.Restore == "" || !w.Same(c) || now.Sub(c.LastAt) >= stillMeant || st.Swarm == nil || c.Plan.Recovery != nil && st.Swarm.Epoch != c.Plan.Recovery.ID {
		return false
	}
	return c.Restores() && !slices.ContainsFunc(c.Plan.Steps, func(s document.Step) bool {
		if s.Kind != document.RestoreVolume {
			return s.BringsObjects() || s.Kind == document.RestoreFiles && len(s.DataRestore.Routes) == 0
		}
		h := st.Host(s.Node)
		if h == nil {
			return true
		}
		r := h.Restore(s.DataRestore.ID, part(s))
		return r == nil || r.Phase != state.RestoreDone
	})
}

// ofSwarm tells whether a recovery brings back the swarm that is asked for, with no less data than that. While there was
// no swarm, nobody could make a later backup.
func (w Wish) ofSwarm(p *document.Plan) bool {
	if p.Recovery == nil || p.Recovery.Backup == "" || w.elsewhere(p) || !w.wants(plan.PartSwarm) {
		return false
	}
	of, flags := split(p.Asked)
	for _, flag := range flags {
		if left, is := strings.CutPrefix(flag, "-exclude="); !is || w.wants(left) {
			return false
		}
	}
	if wanted, _ := cmdline.CutWAL(w.Restore); wanted == Latest { // A recovery of the latest backup replays all WAL anyway.
		of, _ = cmdline.CutWAL(of)
		return of == "" || of == Latest
	}
	return of == w.Restore || state.NamesBackup(w.Restore, p.Recovery.Backup)
}

// wants tells whether a part is asked for, if only since nothing says otherwise.
func (w Wish) wants(part string) bool {
	return !plan.NamedBy(w.Exclude, part) && (len(w.Only) == 0 || plan.NamedBy(w.Only, part))
}

// Unwanted are the parts that a plan would still restore and that are to be left out, by their names: those that are excluded,
// and those that are not named beside a whole swarm. A restore of data alone leaves out nothing by not naming it: an
// application has all of its data from one backup.
func (w Wish) Unwanted(p *document.Plan) (parts []string) {
	swarm := p.Recovery != nil && w.Restore != "" && w.wants(plan.PartSwarm)
	isUnwanted := func(part string) bool { return plan.NamedBy(w.Exclude, part) || swarm && !w.wants(part) }
	for _, s := range p.Steps {
		if s.RestoresSource() && isUnwanted(part(s)) {
			parts = append(parts, part(s))
		}
	}
	return parts
}

// Wanted are the parts of a plan that are asked for by a restore, by their names.
func (w Wish) Wanted(p *document.Plan) (parts []string) {
	for _, s := range p.Steps {
		if w.Restore != "" && s.RestoresSource() && w.wants(part(s)) {
			parts = append(parts, part(s))
		}
	}
	return parts
}

// atEnd tells whether all was replaced, and its services were let go, when a run was cut.
func (c Cut) atEnd() bool {
	last := -1
	for i, s := range c.Plan.Steps {
		followsStart := s.Kind == document.AwaitServices || s.DataRestore != nil && len(s.DataRestore.Routes) > 0
		if restores := s.Replaces() || s.RestoresData() || s.BringsObjects(); restores && !followsStart {
			last = i
		}
	}
	for i, s := range c.Plan.Steps {
		if (i > last || i == last && s.Kind == document.Resume) && slices.Contains(c.Tried, s.ID) {
			return true
		}
	}
	return false
}

// BackedUpBy are the backup blocks of which finishing a run has made a backup whole since a moment, out of all that it
// has. What had been read before the run was cut may lack what was written since, and so may what others have stored.
func (w Wish) BackedUpBy(c Cut, has []state.Backup, since time.Time) (blocks []string) {
	if !w.Backup {
		return nil
	}
	old := map[string]bool{}
	for _, s := range c.Plan.Steps {
		if s.Kind == document.Archive || s.Kind == document.ArchiveData {
			old[s.Backup] = old[s.Backup] || s.Run != "" || slices.Contains(c.Intended, s.ID)
		}
	}
	for _, b := range has {
		if b.Kind != state.KindQuick && !old[b.Backup] && !b.TakenAt.Before(since) && !slices.Contains(blocks, b.Backup) {
			blocks = append(blocks, b.Backup)
		}
	}
	return blocks
}
