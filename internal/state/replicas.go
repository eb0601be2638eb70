package state

// Replica is a PostgreSQL server of a backup, with the ID of its source.
type Replica struct{ Name, Source string }

// Replicas returns the members of the PostgreSQL stores of a source, nil for none. It is for programs that were written
// against an earlier release.
func (b *Backup) Replicas(held BackupData) (list []Replica) {
	for _, store := range b.ReplicatedStoresOf(held.ID()) {
		for _, d := range store {
			if d.AsMember().Kind == PostgreSQL {
				list = append(list, Replica{d.AsMember().Service, d.ID()})
			}
		}
	}
	return list
}
