package state

import (
	"slices"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
)

// A database server that is stopped exits with status 0, like a service that has done its work. Only the backups know
// which of the two a service is.

// Servers returns the database servers that ran on a source.
func (d BackupData) Servers() []Database {
	return lists.Filter(d.Databases, func(db Database) bool { return len(database.Named(db.Kind).Server.Processes) > 0 })
}

// ServerNames returns the names of the database servers that a backup knows, whether or not they ran.
func (b *Backup) ServerNames() []string {
	names := slices.Clone(b.StoppedServers)
	for _, d := range append(slices.Clip(b.Data), BackupData{Databases: b.Homeless}) {
		for _, db := range d.Servers() {
			names = lists.AppendNew(names, db.Name)
		}
		if d.Dump != nil {
			names = lists.AppendNew(names, d.Dump.Service)
		}
	}
	return names
}

// ServerNames returns the names of the database servers that any backup knows.
func (s *State) ServerNames() (names []string) {
	for _, r := range s.Repositories {
		names = lists.AppendNew(names, serverNames(r.Backups)...)
	}
	return names
}

func serverNames(backups []Backup) (names []string) {
	for i := range backups {
		names = lists.AppendNew(names, backups[i].ServerNames()...)
	}
	return names
}

// StoppedServers returns the services that are database servers, and ran on none of the copies of a new backup. An earlier
// backup knows such a server, or it is the only one that writes to a source with a database's files.
func StoppedServers(services []Application, copies []BackupData, earlier []Backup) (names []string) {
	known, running := serverNames(earlier), (&Backup{Data: copies}).ServerNames()
	for _, d := range copies {
		if name := d.PresumedServer(services); name != "" && len(d.Containers) == 0 {
			known = append(known, name)
		}
	}
	for _, a := range services {
		if slices.Contains(known, a.Name) && !slices.Contains(running, a.Name) {
			names = append(names, a.Name)
		}
	}
	return names
}

// PresumedServer returns the only service or container that writes to a source with a database's files, if no server
// was found running on them. Otherwise it returns "".
func (d BackupData) PresumedServer(services []Application) string {
	writers := lists.Filter(services, func(a Application) bool { return a.writesTo(d) })
	names := append(lists.Map(writers, func(a Application) string { return a.Name }), d.Containers...)
	if len(d.Instances) == 0 || len(d.Servers()) > 0 || len(names) != 1 {
		return ""
	}
	return names[0]
}

// IsUsedBy reports whether a service or container mounts a new copy's source, or a directory inside or around it.
// The containers of a declared source are not recorded, so each of them counts.
func (d BackupData) IsUsedBy(name string, services []Application) bool {
	a := FindApplication(services, name)
	if a == nil {
		return !d.Found || slices.Contains(d.Containers, name)
	}
	return a.writesTo(d) || slices.ContainsFunc(a.Mounts, func(m DataMount) bool {
		dir := m.Directory()
		return dir != "" && d.Path != "" && (Within(dir, d.Path) || Within(d.Path, dir))
	})
}

// writesTo reports whether the service mounts a source itself, and may write to it.
func (a *Application) writesTo(d BackupData) bool {
	return slices.ContainsFunc(a.Mounts, func(m DataMount) bool {
		isVolume := m.Type == MountVolume && SourceMatches(m.Source, d.Volume)
		return !m.ReadOnly && (isVolume || d.Path != "" && SourceMatches(m.Directory(), d.Path))
	})
}

// MarkServers corrects the services that are database servers: one whose tasks have ended is down, and has not finished.
func MarkServers(services []Application, servers []string) {
	for i := range services {
		if a := &services[i]; !a.IsJob() && slices.Contains(servers, a.Name) {
			a.StoppedServer = a.StoppedServer || a.HasEnded()
			a.Finished, a.Ended, a.Completed = false, false, 0
			for j := range a.Tasks {
				a.Tasks[j].IsBetweenRuns = false
			}
		}
	}
}
