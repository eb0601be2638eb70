package document

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// StoreReturn says that members of a store on several nodes start with the data of a backup, or empty.
type StoreReturn struct {
	Store       string `json:"store"`                 // in words, such as Redis of shop
	Kind        string `json:"kind,omitempty"`        // such as redis; absent for a store that only its label names
	Application string `json:"application,omitempty"` // of the first member that returns
	Backup      string `json:"backup"`                // the ID of the backup that shows its members
	// Returning are the members that get older data, or none.
	Returning []StoreMember `json:"returning"`
	// Living are the members that run on with their own data.
	Living []StoreMember `json:"living,omitempty"`
	// Unaffected are the living members that the returning ones can't change. The run only asks them.
	Unaffected []StoreMember `json:"unaffected,omitempty"`
	// BackupBlock is the block by which the living members are backed up before the first step. It is absent where they are not.
	BackupBlock string `json:"backup_block,omitempty"`
}

// Members returns all members that the run asks.
func (s StoreReturn) Members() []StoreMember {
	return slices.Concat(s.Returning, s.Living, s.Unaffected)
}

// StoreMember is a member as its backup describes it, with its data.
type StoreMember struct {
	Member      state.Membership `json:"member"`                // at the time of the backup
	Source      string           `json:"source"`                // the ID of its data
	Node        string           `json:"node"`                  // that has them, or gets them
	Application string           `json:"application,omitempty"` // of its service
}

// MemberServices returns the names of the services of some members, sorted.
func MemberServices(members []StoreMember) []string {
	return lists.Set(lists.Map(members, func(m StoreMember) string { return m.Member.Service }))
}

// CopyIn returns the member's data in a later backup, nil for none. Their ID may name another node by then.
func (m StoreMember) CopyIn(b *state.Backup) *state.BackupData {
	name, _, _ := strings.Cut(m.Source, "@")
	return lists.Pointer(b.Data, func(d *state.BackupData) bool {
		return !d.Missing && d.Node == m.Node && state.NamedBy([]string{name}, d.ID())
	})
}
