package document

import "slices"

// ProtectionChange is a setting of a backup block that differs from the one in force.
type ProtectionChange struct {
	Backup string `json:"backup"` // the backup block's label
	// Setting is the attribute or block, such as exclude or keep. For sources, Old are those that leave the backup.
	Setting string `json:"setting"`
	// Old are the values in force, those that go first; absent for none.
	Old []string `json:"old,omitempty"`
	// OldUnknown reports that nothing has recorded the old values. The setting may be unchanged.
	OldUnknown bool `json:"old_unknown,omitempty"`
	// New are the configured values, the added ones first; absent for none.
	New []string `json:"new,omitempty"`
	// Less reports that the change takes some protection away.
	Less bool `json:"less,omitempty"`
	// Deletes is how many of today's backups the keep rules no longer cover, in all of the block's repositories.
	Deletes int `json:"deletes,omitempty"`
	// Effect says in sentences what follows from it.
	Effect string `json:"effect,omitempty"`
}

// LessensProtection reports whether the configuration takes some protection away.
func (p *Plan) LessensProtection() bool {
	return slices.ContainsFunc(p.Protection, func(c ProtectionChange) bool { return c.Less })
}
