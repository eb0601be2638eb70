package state

import (
	"slices"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
)

// A database server that is stopped exits with status 0, just like a service that has finished its work. The functions
// in this file use the backups to distinguish the two.

// Servers returns the databases in the source that have a server process, which excludes embedded ones such as SQLite.
func (d BackupData) Servers() []Database {
	return lists.Filter(d.Databases, func(db Database) bool {
		return len(database.KindByName(db.Kind).RecognitionRules.ProcessNames) > 0
	})
}

// ServerNames returns the names of the services and containers that the backup knows to be database servers, whether or
// not they were running.
func (b *Backup) ServerNames() []string {
	names := slices.Clone(b.StoppedServers)
	add := func(d *BackupData) {
		for _, db := range d.Servers() {
			names = lists.AppendIfAbsent(names, db.Name)
		}
		if d.Dump != nil {
			names = lists.AppendIfAbsent(names, d.Dump.Service)
		}
	}
	for i := range b.Data {
		add(&b.Data[i])
	}
	add(&BackupData{Databases: b.Homeless})
	return names
}

// ServerNames returns the names of the services and containers that any backup knows to be database servers.
func (s *State) ServerNames() (names []string) {
	for _, r := range s.Repositories {
		names = lists.AppendIfAbsent(names, databaseServerNames(r.Backups)...)
	}
	return names
}

func databaseServerNames(backups []Backup) (names []string) {
	for i := range backups {
		names = lists.AppendIfAbsent(names, backups[i].ServerNames()...)
	}
	return names
}

// DatabaseServersNotFoundRunning returns the names of the services that are database servers, but were not found
// running on any of a new backup's copies. A service counts as a server if an earlier backup says so, or if it is the
// only writer of a source with a database's files.
func DatabaseServersNotFoundRunning(services []Application, copies []BackupData, earlier []Backup) (names []string) {
	known := databaseServerNames(earlier)
	running := (&Backup{Data: copies}).ServerNames()
	for _, d := range copies {
		if name := d.SoleWriterOfIdleDatabaseFiles(services); name != "" && len(d.Containers) == 0 {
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

// SoleWriterOfIdleDatabaseFiles returns the name of the only service or container that writes to the source, if the source has a
// database's files but no server was found running on them. Otherwise it returns "".
func (d BackupData) SoleWriterOfIdleDatabaseFiles(services []Application) string {
	if len(d.Instances) == 0 || len(d.Servers()) > 0 {
		return ""
	}
	writers := lists.Filter(services, func(a Application) bool { return a.hasExactWritableMountOf(d) })
	names := append(lists.Map(writers, func(a Application) string { return a.Name }), d.Containers...)
	if len(names) != 1 {
		return ""
	}
	return names[0]
}

// MayBeMountedBy reports whether the named service or container mounts the source of a new copy, or a directory inside or
// around it. The containers of a source that the configuration declares are not recorded, so every container counts as
// its user.
func (d BackupData) MayBeMountedBy(name string, services []Application) bool {
	a := FindApplication(services, name)
	if a == nil {
		return !d.Found || slices.Contains(d.Containers, name)
	}
	return a.hasExactWritableMountOf(d) || slices.ContainsFunc(a.Mounts, func(m DataMount) bool {
		dir := m.Directory()
		if dir == "" || d.Path == "" {
			return false
		}
		return IsPathWithin(dir, d.Path) || IsPathWithin(d.Path, dir)
	})
}

// hasExactWritableMountOf reports whether the service has a writable mount of exactly the volume or path of source d.
func (a *Application) hasExactWritableMountOf(d BackupData) bool {
	return slices.ContainsFunc(a.Mounts, func(m DataMount) bool {
		if m.ReadOnly {
			return false
		}
		if m.Type == MountVolume && MountSourceMatches(m.Source, d.Volume) {
			return true
		}
		return d.Path != "" && MountSourceMatches(m.Directory(), d.Path)
	})
}

// MarkEndedDatabaseServersStopped marks ended database servers as stopped, not finished, because a server never
// completes its work. servers holds the names of the services that are database servers. The services are changed in
// place, and jobs are skipped.
func MarkEndedDatabaseServersStopped(services []Application, servers []string) {
	for i := range services {
		a := &services[i]
		if a.IsJob() || !slices.Contains(servers, a.Name) {
			continue
		}
		a.StoppedServer = a.StoppedServer || a.HasEnded()
		a.Finished, a.Ended = false, false
		a.Completed = 0
		for j := range a.Tasks {
			a.Tasks[j].IsBetweenRuns = false
		}
	}
}
