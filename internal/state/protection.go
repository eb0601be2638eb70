package state

import (
	"time"

	"github.com/requeen/requeen/internal/base/lists"
)

// Protection summarises the settings that determine how well one backup block protects the data, so that a plan can
// detect a change which weakens them. It holds no secrets.
type Protection struct {
	Backup string `json:"backup"` // the backup block's label
	// Settings are the block's settings, except for those that do not apply or whose values are unknown.
	Settings []ProtectionSetting `json:"settings"`
}

// ProtectionSetting is one configuration attribute or block that affects how well backups protect the data.
type ProtectionSetting struct {
	Name   string   `json:"name"`             // the setting's name, such as exclude or keep
	Values []string `json:"values,omitempty"` // the setting's values, sorted; absent if it has none
	// Amounts are the numbers in the values, expressed so that a higher number always means more protection.
	Amounts []int64 `json:"amounts,omitempty"`
}

// Setting returns the setting with the given name, or nil if there is none.
func (p *Protection) Setting(name string) *ProtectionSetting {
	return lists.FindPointer(p.Settings, func(s *ProtectionSetting) bool { return s.Name == name })
}

// AppliedProtection is the record of the backup settings that an apply stores on each manager, for comparison with
// later configurations.
type AppliedProtection struct {
	At     time.Time    `json:"at"`               // when the record was written, UTC
	Blocks []Protection `json:"blocks,omitempty"` // the settings of each backup block, sorted by its label
}

// AppliedProtection returns the newest record of applied backup settings on any host, or nil if no host has one.
func (s *State) AppliedProtection() (newest *AppliedProtection) {
	for _, h := range s.Hosts {
		if h.Protection == nil {
			continue
		}
		if newest == nil || h.Protection.At.After(newest.At) {
			newest = h.Protection
		}
	}
	return newest
}
