package state

// Replica identifies one server of a replicated PostgreSQL database in a backup, by the name of its service or
// container and the ID of its source.
type Replica struct{ Name, Source string }

// Replicas returns all servers of the replicated PostgreSQL databases that have a member in the given source, or nil.
// It exists only for programs written against an earlier release; new code uses ReplicatedStoresOf.
func (b *Backup) Replicas(source BackupData) (list []Replica) {
	for _, store := range b.ReplicatedStoresOf(source.ID()) {
		for _, d := range store {
			if d.AsMember().Kind == PostgreSQL {
				list = append(list, Replica{d.AsMember().Service, d.ID()})
			}
		}
	}
	return list
}
