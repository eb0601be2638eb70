package cluster

import (
	"slices"
	"strconv"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// ToRecord returns the data homes to write to the state record after this observation.
func (dh *DataHomes) ToRecord() []state.DataHome {
	swarm := dh.Observed.Swarm
	mayReturn := swarm.Move.IsOpen() && !swarm.Move.IsDecided() && swarm.Move.Phase != state.MoveReturning
	if !dh.quorum.IsSwarmUsable() || mayReturn {
		return swarm.Homes
	}
	return slices.DeleteFunc(dh.All().ToRecord(), dh.awaitsUnlistedRepository)
}

// awaitsUnlistedRepository reports whether a data home is not recorded yet, and the only backups that could confirm it
// may be in a repository that can't be listed.
func (dh *DataHomes) awaitsUnlistedRepository(h state.DataHome) bool {
	if dh.history.repositoryOfUnlistableBlock() == "" {
		return false
	}
	swarm := dh.Observed.Swarm
	isApproved := swarm.Owed != nil && state.AnyPatternMatchesID(swarm.Owed.GivenUp, h.ID)
	isRecorded := slices.ContainsFunc(swarm.Homes, func(o state.DataHome) bool {
		return o.ID == h.ID && (o.Service == h.Service || dh.workloads.ServiceByName(o.Service) == nil)
	})
	isAnyCopy := func(*state.BackupData) bool { return true }
	return !isApproved && !isRecorded && dh.history.NewestCopy(h.ID, isAnyCopy) == nil
}

// StateRecordProblem returns why the state record can't show whether the services run on their current data, or nil.
func (dh *DataHomes) StateRecordProblem() *Unmet {
	if !dh.quorum.IsSwarmUsable() {
		return nil
	}
	if info := dh.Observed.Swarm.Record; info.IsUnusable() {
		return UnmetForUnusableRecord(info)
	}
	return dh.UnconfirmedHomesProblem()
}

// UnconfirmedHomesProblem returns an unmet goal if new data homes can't be recorded because a repository can't be listed, or
// nil.
func (dh *DataHomes) UnconfirmedHomesProblem() *Unmet {
	ids := lists.Map(lists.Filter(dh.All().ToRecord(), dh.awaitsUnlistedRepository), func(h state.DataHome) string {
		return h.ID
	})
	if len(ids) == 0 {
		return nil
	}
	return &Unmet{Code: diag.RecordUnusable, About: Goal{Value: "record the homes of the services' data"},
		Reason: "Repository " + strconv.Quote(dh.history.repositoryOfUnlistableBlock()) +
			" can't be listed, and no data home is recorded for " +
			words.Few(lists.SortedUnique(ids), 4) + ". The backups may show that the data belongs on another node.",
		Remedy: "Make the repository available, and then: requeen apply"}
}

const goalReadRecord = "read the state record"

// IsUnusableStateRecord reports whether the goal is unmet because the state record is unreadable, or was written by a newer
// release.
func (u Unmet) IsUnusableStateRecord() bool { return u.About == Goal{Value: goalReadRecord} }

// UnmetForUnusableRecord returns the unmet goal for a state record that is unreadable, or was written by a newer release.
func UnmetForUnusableRecord(info state.RecordInfo) *Unmet {
	remedy := "To keep what can be read, and rebuild the rest from the backups and the running services"
	if info.CopyFrom != "" {
		remedy = "To replace the record with the copy on " + info.CopyFrom
	}
	if info.Status == state.RecordNewer {
		remedy = "Upgrade requeen. To stay on this release, and discard what only the newer release can read"
	}
	return &Unmet{Code: diag.RecordUnusable, About: Goal{Value: goalReadRecord},
		Reason: info.Reason + " Until that is resolved, only backups and recoveries may change applications.",
		Remedy: remedy + ": requeen apply " + cmdline.Approve(diag.RecordUnusable)}
}
