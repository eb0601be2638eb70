package document

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/state"
)

// Purpose returns what the step is for. The plan file does not say it: it follows from the
// kind, and from what the step belongs to.
func (s Step) Purpose() Purpose {
	possible := kinds[s.Kind].purposes
	switch {
	case s.Kind == HoldClients || s.Kind == CheckRows:
		return ForDrill
	case s.RestoresData():
		return ForData
	case s.OfRecovery():
		return ForRecovery
	case s.Objects != nil && slices.Contains(possible, ForObjects):
		return ForObjects
	case len(possible) == 1:
		return possible[0]
	case s.Backup == "" && s.Run == "" && slices.Contains(possible, ForShape):
		return ForShape
	}
	return ForBackup
}

// OfRecovery reports whether the step belongs to the plan's recovery, whatever it is for: one that makes
// a backup at its end does.
func (s Step) OfRecovery() bool { return s.Recovery != "" }

// RestoresData reports whether the step is a part of putting applications' data back.
func (s Step) RestoresData() bool { return s.DataRestore != nil }

// RestoresSource reports whether the step brings a volume, a directory or an image back.
func (s Step) RestoresSource() bool { return s.Kind == RestoreVolume || s.Kind == LoadImage }

// Shapes reports whether the step is for the cluster's shape: it changes it, or has what
// is declared up again.
func (s Step) Shapes() bool { return s.Purpose() == ForShape }

// ChangesPlacement reports whether the step changes on which nodes services may run.
func (s Step) ChangesPlacement() bool {
	return s.Shapes() && !s.BringsBack() && s.Kind != UpdateSwarm && !s.Kind.Judges()
}

// Schedules reports whether the step is for a schedule on a host. It changes nothing of
// the swarm.
func (s Step) Schedules() bool { return s.Purpose() == ForSchedule }

// BringsObjects reports whether the step brings single objects of a backup back.
func (s Step) BringsObjects() bool { return s.Purpose() == ForObjects }

// OnRepository reports whether the step is on a repository, and on no node.
func (s Step) OnRepository() bool { return s.Purpose() == ForKeeping }

// GivesScaleBack reports whether the step gives services the scale that an interrupted run has taken.
func (s Step) GivesScaleBack() bool { return s.Kind == Resume && s.Data != nil && s.Backup == "" }

// BeginsBackup reports whether a new backup of the swarm begins on a host with the step.
func (s Step) BeginsBackup() bool {
	return s.Run == "" && (s.Kind == Stop || s.Kind == Archive && s.Live)
}

// Writes reports whether the step needs the lock of its repository: it stores or removes
// there, leads to that, or removes from a host what another run may be storing. What only
// reads a backup, or brings an engine back, does not.
func (s Step) Writes() bool { return s.Repository != "" && kinds[s.Kind].writes }

// MayRunUnreviewed reports whether a schedule may run the step, though nobody has read
// the plan: a declared backup needs it, of the swarm or of its applications' data.
func (s Step) MayRunUnreviewed() bool {
	return (s.Purpose() == ForBackup || s.Purpose() == ForKeeping) && s.Risk != Destructive && kinds[s.Kind].unreviewed
}

// touchesQuorum reports whether the step runs in turn with all others that touch the
// quorum. A worker that joins is no part of it.
func (s Step) touchesQuorum() bool {
	return kinds[s.Kind].quorum && (s.Kind.Effect() != NodeJoins || s.Role() != state.RoleWorker)
}

// Destroys tells whether a step needs more than that nobody minds it: what it replaces
// or removes can be missed. Data that are put into a place count also where nothing is
// there now: something may be when the step runs.
func (s Step) Destroys() bool {
	return s.Risk == Destructive || s.Kind == RestoreVolume && s.DataRestore != nil && s.DataRestore.Replace
}

// Replaces tells whether something is another one once the step has begun, so that the
// only way is on: a recovery sets state aside, swaps a directory, makes the new cluster
// or lets a host join. What a recovery prepares, holds and saves before can be undone.
func (s Step) Replaces() bool {
	return s.Destroys() || s.OfRecovery() && kinds[s.Kind].replaces
}

// Replaced tells whether a run of the plan has begun to replace or destroy anything,
// going by the steps that its journal says were intended. Until then an approval, the
// plan's age and what has changed since count as for a plan of which nothing ran.
func (p *Plan) Replaced(intended []int) bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Replaces() && slices.Contains(intended, s.ID) })
}

// KeepsSwarm tells whether a run has begun to replace a swarm by a restore that was asked for, and has
// stopped managers at most: while the others are a quorum that swarm can be kept.
func (p *Plan) KeepsSwarm(intended []int) bool {
	return p.Recovery != nil && p.Recovery.Asked && p.Replaced(intended) && !slices.ContainsFunc(p.Steps, func(s Step) bool {
		return s.OfRecovery() && (s.Kind == Restore || s.Kind == Init) && slices.Contains(intended, s.ID)
	})
}

// Creates reports whether the plan makes a new swarm of empty hosts. It has no SwarmID then.
func (p *Plan) Creates() bool {
	return len(p.Steps) > 0 && p.Steps[0].Kind == Init && !p.Steps[0].OfRecovery()
}

// Opened tells whether a recovery or restore of data is the plan's own, and not one that
// was cut before and that the plan goes on with: its ID begins with when it was planned.
func (p *Plan) Opened(id string) bool {
	return strings.HasPrefix(id, p.PlannedAt.UTC().Format(state.IDTime))
}
