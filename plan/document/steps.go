package document

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/state"
)

// Purpose returns what the step is for. The plan file does not store the purpose: it is derived from the step's kind,
// and from the backup, recovery or restore to which the step belongs.
func (s Step) Purpose() Purpose {
	possible := kinds[s.Kind].purposes
	switch {
	case s.Kind == HoldClients || s.Kind == CheckRows:
		return ForDrill
	case s.Maintains():
		return ForMaintenance
	case s.RestoresData():
		return ForData
	case s.OfRecovery():
		return ForRecovery
	case s.Objects != nil && slices.Contains(possible, ForObjects):
		return ForObjects
	case len(possible) == 1, s.Kind == Check:
		return possible[0]
	case s.Backup == "" && s.Run == "" && slices.Contains(possible, ForShape):
		return ForShape
	}
	return ForBackup
}

// OfRecovery reports whether the step belongs to the plan's recovery, whatever its purpose. That includes the steps of
// a backup at the end of the recovery.
func (s Step) OfRecovery() bool { return s.Recovery != "" }

// RestoresData reports whether the step belongs to a restore of application data.
func (s Step) RestoresData() bool { return s.DataRestore != nil }

// RestoresWhole reports whether the step gives a source the backup's data, instead of keeping what may be there.
func (s Step) RestoresWhole(sourceID string) bool {
	d := s.DataRestore
	return s.Kind == RestoreVolume && d.Kind+"."+d.Name == sourceID && (d.Replace || d.Gone)
}

// RestoresSource reports whether the step restores a volume, directory, dump or image.
func (s Step) RestoresSource() bool { return s.Kind == RestoreVolume || s.Kind == LoadImage }

// Shapes reports whether the step changes the cluster's nodes or settings to match the configuration, or brings a
// declared node back up. That includes the steps of a maintenance.
func (s Step) Shapes() bool { return s.Purpose() == ForShape || s.Maintains() }

// ChangesPlacement reports whether the step changes the nodes on which services may run.
func (s Step) ChangesPlacement() bool {
	if s.Purpose() != ForShape || s.BringsBack() {
		return false
	}
	return s.Kind != UpdateSwarm && !s.Kind.Judges()
}

// Schedules reports whether the step manages a backup schedule on a host. Such a step does not change the swarm.
func (s Step) Schedules() bool { return s.Purpose() == ForSchedule }

// BringsObjects reports whether the step restores individual swarm objects, such as services or secrets, from a backup.
func (s Step) BringsObjects() bool { return s.Purpose() == ForObjects }

// OnRepository reports whether the step acts only on a repository, and not on a node.
func (s Step) OnRepository() bool { return s.Purpose() == ForKeeping }

// GivesScaleBack reports whether the step restores the replica counts of services that an interrupted run scaled to 0.
func (s Step) GivesScaleBack() bool { return s.Kind == Resume && s.Data != nil && s.Backup == "" }

// BeginsBackup reports whether the step is the first one of a new backup of the swarm's state on a manager.
func (s Step) BeginsBackup() bool {
	if s.Run != "" {
		return false
	}
	return s.Kind == Stop || s.Kind == Archive && s.Live
}

// Writes reports whether the step needs the lock of its repository. That is so if it stores or deletes there, prepares
// for that, or removes from a host what another run may be storing. Steps that only read a backup or restart Docker
// need no lock.
func (s Step) Writes() bool { return s.Repository != "" && kinds[s.Kind].writes }

// MayRunUnreviewed reports whether a scheduled run may execute the step although nobody has reviewed the plan. That
// applies to non-destructive steps that a declared backup of the swarm or of application data needs.
func (s Step) MayRunUnreviewed() bool {
	isForBackups := s.Purpose() == ForBackup || s.Purpose() == ForKeeping || s.Purpose() == ForWAL
	return isForBackups && s.Risk != Destructive && kinds[s.Kind].unreviewed
}

// affectsQuorum reports whether the step affects the managers' quorum. Such steps run one at a time. The join of a
// worker does not affect the quorum.
func (s Step) affectsQuorum() bool {
	return kinds[s.Kind].quorum && (s.Kind.Effect() != NodeJoins || s.Role() != state.RoleWorker)
}

// Destroys reports whether the step replaces or removes something that could be missed, and so needs an explicit
// approval. A restore that may replace data counts even if its destination is empty now, because it may have data when
// the step runs.
func (s Step) Destroys() bool {
	if s.Risk == Destructive {
		return true
	}
	return s.Kind == RestoreVolume && s.DataRestore != nil && s.DataRestore.Replace
}

// Replaces reports whether the step is a point of no return, after whose start the run can only be continued. That
// applies to destructive steps, and to recovery steps that set state aside, swap a directory, create the new cluster or
// join a host. The preparations of a recovery before those steps can be undone.
func (s Step) Replaces() bool {
	return s.Destroys() || s.OfRecovery() && kinds[s.Kind].replaces
}

// Replaced reports whether a run of the plan has begun to replace or destroy anything. intended lists the IDs of the
// steps that the run's journal records as begun. Until then, the approval, the plan's age and changes to the cluster
// are judged as if no step had run.
func (p *Plan) Replaced(intended []int) bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Replaces() && slices.Contains(intended, s.ID) })
}

// KeepsSwarm reports whether a run has begun a requested restore of the swarm, but has at most stopped managers so far.
// The existing swarm can still be kept while its other managers form a quorum. intended lists the IDs of the begun
// steps.
func (p *Plan) KeepsSwarm(intended []int) bool {
	if p.Recovery == nil || !p.Recovery.Asked || !p.Replaced(intended) {
		return false
	}
	return !slices.ContainsFunc(p.Steps, func(s Step) bool {
		return s.OfRecovery() && (s.Kind == Restore || s.Kind == Init) && slices.Contains(intended, s.ID)
	})
}

// Creates reports whether the plan creates a new swarm from empty hosts. Such a plan has no SwarmID.
func (p *Plan) Creates() bool {
	return len(p.Steps) > 0 && p.Steps[0].Kind == Init && !p.Steps[0].OfRecovery()
}

// Opened reports whether the recovery or data restore with the given ID was started by this plan, as opposed to an
// interrupted one that the plan continues. The ID begins with the time of the plan that started it.
func (p *Plan) Opened(id string) bool {
	return strings.HasPrefix(id, p.PlannedAt.UTC().Format(state.IDTime))
}
