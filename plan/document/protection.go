package document

import "slices"

// ProtectionChange is a setting of a backup block that differs between the configuration and what is currently applied.
type ProtectionChange struct {
	Backup string `json:"backup"` // Backup is the label of the backup block.
	// Setting is the attribute or block that changes, such as exclude or keep. For the setting "sources", Old lists the
	// sources that are no longer backed up.
	Setting string `json:"setting"`
	// Old are the currently applied values, with the removed ones first. It is absent if there are none.
	Old []string `json:"old,omitempty"`
	// OldUnknown reports that the old values were never recorded. The setting may be unchanged.
	OldUnknown bool `json:"old_unknown,omitempty"`
	// New are the configured values, with the added ones first. It is absent if there are none.
	New []string `json:"new,omitempty"`
	// Less reports that the change reduces the protection that backups provide.
	Less bool `json:"less,omitempty"`
	// Deletes is the number of existing backups that the keep rules no longer cover, in all of the block's
	// repositories.
	Deletes int `json:"deletes,omitempty"`
	// Effect describes the consequences of the change in sentences.
	Effect string `json:"effect,omitempty"`
}

// LessensProtection reports whether the plan changes a backup setting in a way that reduces protection.
func (p *Plan) LessensProtection() bool {
	return slices.ContainsFunc(p.Protection, func(c ProtectionChange) bool { return c.Less })
}
