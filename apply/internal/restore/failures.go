package restore

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// FailedApplications lists the applications whose restore has failed, and that the run continues without.
type FailedApplications []journal.GivenUp

// ContainsID reports whether the source, service, container or application with the given ID belongs to a failure.
func (f FailedApplications) ContainsID(part string) bool {
	return slices.ContainsFunc(f, func(g journal.GivenUp) bool { return slices.Contains(g.Parts, part) })
}

// HasService reports whether the named service belongs to a failed application.
func (f FailedApplications) HasService(name string) bool { return f.ContainsID(ServicePrefix + name) }

// OverlapsRestore reports whether an unfinished restore covers a source, container or service of the failed
// applications.
func (f FailedApplications) OverlapsRestore(r state.RestoreRecord) bool {
	return slices.ContainsFunc(slices.Concat(r.Sources, r.Stopped), f.ContainsID) ||
		slices.ContainsFunc(slices.Collect(maps.Keys(r.Services)), f.HasService)
}

// StayingStoppedForRestore returns the failed applications that stay stopped until a later run finishes the given restore.
func (f FailedApplications) StayingStoppedForRestore(restore string) FailedApplications {
	return lists.Filter(f, func(g journal.GivenUp) bool { return g.Stopped && g.Restore == restore })
}

// LeftUntouchedAndUnstopped returns the failed applications that the run leaves alone, without stopping them.
func (f FailedApplications) LeftUntouchedAndUnstopped() FailedApplications {
	return lists.Filter(f, func(g journal.GivenUp) bool { return g.Untouched })
}

// OmitsStep reports whether the run skips a step entirely because of the failed applications.
func (f FailedApplications) OmitsStep(p *document.Plan, s document.Step) bool {
	switch {
	case len(f) == 0:
		return false
	case s.Kind == document.DeleteFormer:
		return true
	case len(SourceAndWorkloadIDs(s)) > 0:
		return f.hasAll(SourceAndWorkloadIDs(s))
	case s.IsForUndo():
		return !slices.ContainsFunc(p.Steps, func(o document.Step) bool {
			return (o.RestoresSource() || createsOrUpdatesServices(o)) && !f.OmitsStep(p, o)
		})
	case s.RestoresData(): // a restore is not begun if all of its sources have failed
		sources := BuildUnfinishedRestoreRecord(p, s.DataRestore.ID).Sources
		return f.LeftUntouchedAndUnstopped().hasAll(sources) && !slices.ContainsFunc(p.Steps, func(o document.Step) bool {
			return createsOrUpdatesServices(o) && !f.OmitsStep(p, o)
		})
	}
	// A backup would store the empty targets, and a check would fail because of them.
	return s.Purpose() == document.ForBackup || s.Purpose() == document.ForKeeping || s.Kind == document.Check
}

func (f FailedApplications) hasAll(parts []string) bool {
	return len(parts) > 0 && lists.Count(parts, f.ContainsID) == len(parts)
}

// StepWithoutFailedWorkloads returns a copy of a step without the containers and services of the failed applications.
func (f FailedApplications) StepWithoutFailedWorkloads(s document.Step) document.Step {
	if len(f) == 0 {
		return s
	}
	s.Containers = without(s.Containers, func(c document.ContainerWork) bool {
		return f.ContainsID(state.ContainerID(c.Name, s.Node))
	})
	switch {
	case createsOrUpdatesServices(s):
		objects := *s.Objects
		objects.Objects = without(objects.Objects, func(o document.ObjectBack) bool { return f.HasService(o.Name) })
		s.Objects = &objects
	case s.RestoresData() && (s.Kind == document.Quiesce || s.Kind == document.Resume):
		r := *s.DataRestore
		r.Services = without(r.Services, f.LeftUntouchedAndUnstopped().HasService)
		s.DataRestore = &r
	}
	return s
}

// RestoreRecordWithoutUntouched returns the swarm's record of a restore, without the failed applications that the run
// leaves untouched.
func (f FailedApplications) RestoreRecordWithoutUntouched(p *document.Plan, id string) state.RestoreRecord {
	r, isUntouched := BuildUnfinishedRestoreRecord(p, id), f.LeftUntouchedAndUnstopped().ContainsID
	if f.LeftUntouchedAndUnstopped().hasAll(r.Sources) && p.Rollback != nil {
		r.Repository, r.Sources = serviceIDsWithRestoredSpecs(p)
	}
	r.Sources = without(r.Sources, isUntouched)
	r.Gone = without(r.Gone, isUntouched)
	r.Stopped = without(r.Stopped, isUntouched)
	maps.DeleteFunc(r.Targets, func(source, _ string) bool { return isUntouched(source) })
	return r
}

func without[T any](list []T, match func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), match)
}

// RetryFlags returns the -only and -exclude flags that repeat the restore for just the failed applications.
func (f FailedApplications) RetryFlags(p *document.Plan) (flags []string) {
	if back := p.Rollback; back != nil {
		for _, name := range back.Applications {
			if f.ContainsID(ApplicationPrefix + name) {
				flags = append(flags, "-only="+ApplicationPrefix+name)
			}
		}
		return lists.AppendIfAbsent(flags, lists.Filter(back.Parts, func(flag string) bool {
			part, isOnly := strings.CutPrefix(flag, "-only=")
			return !isOnly || f.ContainsID(part)
		})...)
	}
	var parts []string
	for _, s := range p.Steps {
		if len(s.Containers) > 0 {
			parts = append(parts, lists.Map(s.Containers, func(c document.ContainerWork) string { return c.Source })...)
		} else {
			parts = append(parts, SourceAndWorkloadIDs(s)...)
		}
	}
	return []string{"-only=" + strings.Join(lists.SortedUnique(lists.Filter(parts, f.ContainsID)), ",")}
}

// restoreArgument returns the value of -restore that repeats some steps of a restore from a backup, with their WAL.
func restoreArgument(backup string, steps ...document.Step) string {
	for _, s := range steps {
		for _, replay := range s.Replays() {
			if !replay.Target.IsZero() { // A restore has only one target.
				return state.TimeArgument(replay.Target)
			}
			backup = cmdline.WithWAL(backup)
		}
	}
	return backup
}

// CauseAndRetryMessages returns one message for each failed application, with the cause and the command that retries its restore.
func (f FailedApplications) CauseAndRetryMessages(p *document.Plan) (lines []string) {
	names := slices.Concat(lists.Map(f, failedApplicationNames)...)
	for _, name := range lists.SortedUnique(names) {
		own := lists.Filter(f, func(g journal.GivenUp) bool { return slices.Contains(failedApplicationNames(g), name) })
		g, fate := own[0], "is not restored"
		again := FailedApplications{g}
		if g.Stopped {
			fate, again = "stays stopped", f.StayingStoppedForRestore(g.Restore) // the swarm has one record for all of them
		} else if g.Untouched {
			fate = "was not touched"
		}
		command := "requeen apply"
		isAllRecorded := g.Stopped && p.Rollback == nil && !slices.ContainsFunc(p.Steps, createsOrUpdatesServices)
		if !isAllRecorded {
			steps := lists.Filter(p.Steps, func(s document.Step) bool { return again.hasAll(SourceAndWorkloadIDs(s)) })
			command = cmdline.ApplyRestore(restoreArgument(backupIDOf(p, g.Restore), steps...)).
				WithStoredParts(again.RetryFlags(p)).String()
		}
		causes := lists.Map(own, func(g journal.GivenUp) string { return g.Cause })
		lines = append(lines,
			fmt.Sprintf("%s %s. %s Once that is fixed: %s", name, fate, strings.Join(causes, " "), command))
	}
	return lines
}

// failedApplicationNames returns the names of a failure's applications, or the IDs of its parts if they belong to no
// application.
func failedApplicationNames(g journal.GivenUp) []string {
	if names := FilterAndTrimPrefix(g.Parts, ApplicationPrefix); len(names) > 0 {
		return names
	}
	return g.Parts
}

func backupIDOf(p *document.Plan, restore string) string {
	if s := lists.Find(p.Steps, document.Step.BringsObjects); s.Objects != nil {
		return s.Objects.Backup
	}
	return BuildUnfinishedRestoreRecord(p, restore).Backup
}
