package state

import (
	"time"

	"github.com/requeen/requeen/internal/base/lists"
)

// Protection is what the configuration says about the safety of one backup block. It holds no secret.
type Protection struct {
	Backup string `json:"backup"` // the backup block's label
	// Settings lack those that do not apply, and those that are not known.
	Settings []ProtectionSetting `json:"settings"`
}

// ProtectionSetting is one attribute or block of a Protection.
type ProtectionSetting struct {
	Name   string   `json:"name"`             // such as exclude or keep
	Values []string `json:"values,omitempty"` // sorted; absent for none
	// Amounts are the numbers in the values, each higher where it protects more.
	Amounts []int64 `json:"amounts,omitempty"`
}

// Setting returns the setting with a name, or nil.
func (p *Protection) Setting(name string) *ProtectionSetting {
	return lists.Pointer(p.Settings, func(s *ProtectionSetting) bool { return s.Name == name })
}

// AppliedProtection is the record that an apply leaves on each manager.
type AppliedProtection struct {
	At     time.Time    `json:"at"`               // when it was written, UTC
	Blocks []Protection `json:"blocks,omitempty"` // sorted by Backup
}

// AppliedProtection returns the newest record that a host has, or nil.
func (s *State) AppliedProtection() (newest *AppliedProtection) {
	for _, h := range s.Hosts {
		if h.Protection != nil && (newest == nil || h.Protection.At.After(newest.At)) {
			newest = h.Protection
		}
	}
	return newest
}
