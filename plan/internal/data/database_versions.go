package data

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/selection"
)

// RefuseFilesOfOtherMajorVersion returns a refusal if r gives a PostgreSQL server the files of another major version,
// on which it can't start. isRedefined reports whether the plan gives a service its definition from the backup. If
// either version is unknown, warnOfChangedDatabaseImage applies instead.
func (p *Planner) RefuseFilesOfOtherMajorVersion(goal cluster.Goal, r Restore, isRedefined func(service string) bool) *cluster.Unmet {
	for _, d := range r.fileSources() {
		if keepsCurrentData := d.OnlyIfMissing && !d.IsDestinationEmpty(); keepsCurrentData {
			continue
		}
		holder := p.Places.LendingBackupByID(r.From, d.BackupRecord.Earlier).Backup
		for _, db := range d.BackupRecord.Databases {
			isRecreated := slices.ContainsFunc(r.Containers, func(c Container) bool { return c.BackupRecord.Name == db.Name })
			if db.Kind != state.PostgreSQL || isRecreated || isRedefined(db.Name) {
				continue
			}
			image := p.imageOfServerOn(d, db.Name)
			running := p.runningPostgreSQLServer(db.Name, image)
			was := cmp.Or(db.MajorVersion, state.PostgreSQLMajorVersion(db.Program, holder.ImageOfServer(db, image)))
			now := cmp.Or(running.MajorVersion, state.PostgreSQLMajorVersion(running.Program, image))
			isUpgradedByImage := was < now && state.StartsOnOlderPostgreSQLFiles(image)
			if was == 0 || now == 0 || was == now || isUpgradedByImage {
				continue
			}
			application := cmp.Or(p.Cluster.Workloads.ApplicationOf(db.Name), d.BackupRecord.Application)
			return &cluster.Unmet{Code: diag.OtherMajorVersion, About: goal, Node: d.Destination.Node,
				Reason: fmt.Sprintf("%s in backup %s has the files of PostgreSQL %d, but %s runs PostgreSQL %d (%s), "+
					"which can't start on them.", d.BackupRecord.ID(), holder.ID, was, db.Name, now, image),
				Remedy: "Restore the files together with their image, by rolling back the whole application: " +
					p.OfferParts(p.argumentForSameState(r, d), p.onlyWithApplication(d, application)...)}
		}
	}
	return nil
}

// imageOfServerOn returns the image of the named service or standalone container, or "" unless it mounts the
// destination of d.
func (p *Planner) imageOfServerOn(d RestoredSource, name string) string {
	if a := p.Cluster.Workloads.ServiceByName(name); a != nil && ServiceMountsSource(a, &d.Destination) {
		return a.Image
	}
	for _, c := range selection.LiveStandaloneContainers(p.Cluster.Membership) {
		if c.Name == name && c.Node == d.Node && anyMountUses(c.Mounts, &d.Destination) {
			return c.Image
		}
	}
	return ""
}

// runningPostgreSQLServer returns the server that a service or container runs from an image, or the zero value. A task of
// another image does not count, since its service is being updated.
func (p *Planner) runningPostgreSQLServer(name, image string) state.LocalDatabase {
	for _, h := range lists.Filter(p.Cluster.Observed.Hosts, func(h state.Host) bool { return h.Storage != nil }) {
		for _, server := range h.Storage.Databases {
			c := lists.Find(h.Storage.Containers, func(c state.LocalContainer) bool { return c.ID == server.Container })
			if server.Kind == state.PostgreSQL && cmp.Or(c.Service, c.Name) == name && image != "" && c.Image == image {
				return server
			}
		}
	}
	return state.LocalDatabase{}
}

// argumentForSameState returns the value of -restore that gives a source the same state as r does, including its WAL.
func (p *Planner) argumentForSameState(r Restore, d RestoredSource) string {
	backup := backupActuallyStoringSource(r.From.Backup, d.BackupRecord).ID
	switch replays := p.replaysFor(r, d); {
	case len(replays) == 0:
		return backup
	case replays[0].Target.IsZero():
		return cmdline.WithWAL(backup)
	default:
		return state.TimeArgument(replays[0].Target)
	}
}

// onlyWithApplication returns the data that -only names, with an application in place of its source d.
func (p *Planner) onlyWithApplication(d RestoredSource, application string) []string {
	others := lists.Filter(p.In.Only, func(part string) bool {
		return part != d.BackupRecord.ID() && !selection.SelectsSwarmObjects(part)
	})
	return append([]string{selection.ApplicationPrefix + application}, others...)
}
