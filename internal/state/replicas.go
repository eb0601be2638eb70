package state

import "slices"

// Replica is a PostgreSQL server of a backup, with the ID of its source.
type Replica struct{ Name, Source string }

// Replicas returns the PostgreSQL servers that run on the same database as one of a source does, with that one. It
// returns nil where there is only one. Which of them are standbys, only the servers know.
func (b *Backup) Replicas(held BackupData) (list []Replica) {
	for _, own := range held.Instances {
		var all []Replica
		for _, d := range b.Data {
			for _, db := range d.Databases {
				if db.Kind == PostgreSQL && slices.Contains(d.Instances, Instance{Kind: db.Kind, Directory: db.Directory, Mark: own.Mark}) {
					all = append(all, Replica{db.Name, d.ID()})
				}
			}
		}
		if len(all) > 1 {
			list = append(list, all...)
		}
	}
	return list
}
