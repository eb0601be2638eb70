package document

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// StoreReturn describes a replicated database of which some members start with the data of a backup, or empty.
type StoreReturn struct {
	Store string `json:"store"` // Store describes the replicated database for people, such as "Redis of shop".
	// Kind is the kind of database, such as redis. It is absent if only a label identifies the database.
	Kind        string `json:"kind,omitempty"`
	Application string `json:"application,omitempty"` // Application is the application of the first member in Returning.
	Backup      string `json:"backup"`                // Backup is the ID of the backup that lists the members.
	// Returning are the members that start with older data, or with none.
	Returning []StoreMember `json:"returning"`
	// Living are the members that keep running with their current data, and that the returning members may affect.
	Living []StoreMember `json:"living,omitempty"`
	// Unaffected are the running members that the returning members can't change. The run only queries their state.
	Unaffected []StoreMember `json:"unaffected,omitempty"`
	// ReloadsReplicas reports that the run loads the restored MariaDB replicas from their primary.
	ReloadsReplicas bool `json:"reloads_replicas,omitempty"`
	// BackupBlock is the backup block with which the running members are backed up before the first step. It is absent
	// if they are not backed up.
	BackupBlock string `json:"backup_block,omitempty"`
}

// Members returns the returning, living and unaffected members. The run queries the state of all of them.
func (s StoreReturn) Members() []StoreMember {
	return slices.Concat(s.Returning, s.Living, s.Unaffected)
}

// UncertainServices returns the members' services that may fail the run, because they may not replicate afterwards.
func (s StoreReturn) UncertainServices() []string {
	switch {
	case database.SecondariesMayDivergeSilently(s.Kind):
		return MemberServices(lists.Filter(s.Members(), func(m StoreMember) bool { return m.Member.Role != database.Primary }))
	case database.RestoreRebuildsSecondaries(s.Kind):
		return MemberServices(s.Living)
	case len(s.Living) > 0:
		return MemberServices(s.Returning)
	}
	return nil
}

// StoreMember is one member of a replicated database, together with its data.
type StoreMember struct {
	Member state.Membership `json:"member"` // Member is the member's service and role at the time of the backup.
	Source string           `json:"source"` // Source is the ID of the member's volume or directory.
	Node   string           `json:"node"`   // Node is the node that has or gets the member's data.
	// Application is the application to which the member's service belongs.
	Application string `json:"application,omitempty"`
}

// MemberServices returns the sorted names of the members' services, without duplicates.
func MemberServices(members []StoreMember) []string {
	return lists.SortedUnique(lists.Map(members, func(m StoreMember) string { return m.Member.Service }))
}

// CopyIn returns the member's data in the later backup b, or nil if b does not hold it. The source's ID may name a
// different node in b.
func (m StoreMember) CopyIn(b *state.Backup) *state.BackupData {
	name, _, _ := strings.Cut(m.Source, "@")
	return lists.FindPointer(b.Data, func(d *state.BackupData) bool {
		return !d.Missing && d.Node == m.Node && state.AnyPatternMatchesID([]string{name}, d.ID())
	})
}
