package document

import (
	"maps"
	"slices"
)

// RebootMode selects the nodes that a plan reboots. The zero value requests no new reboot.
type RebootMode string

// These are the values of the flag -reboot.
const (
	RebootAll      RebootMode = "all"
	RebootRequired RebootMode = "required" // only the nodes whose package manager asks for a reboot
	RebootCancel   RebootMode = "cancel"   // none, not even in an unfinished maintenance; nothing is installed either
)

// MaintenanceWork marks a step as part of a node's reboot or Docker upgrade. Each kind of step uses only some fields.
type MaintenanceWork struct {
	// BootID identifies the boot that a reboot step ends. A host with another boot ID is not rebooted.
	BootID string `json:"boot_id,omitempty"`
	// EngineVersion is the Docker version that an install step installs, and that the next start step expects.
	EngineVersion string `json:"engine_version,omitempty"`
	// OldEngineVersion is the Docker version that an install step replaces.
	OldEngineVersion string `json:"old_engine_version,omitempty"`
	// NeedsDrain reports that an install or reboot step may run only while its node is drained.
	NeedsDrain bool `json:"needs_drain,omitempty"`
	// Paths are the host paths whose mount points an enter-maintenance step records.
	Paths []string `json:"paths,omitempty"`
	// Unconstrained are the services with mounts that a drain may stop without a constraint, because they can't start
	// without their data. Any other service with mounts on the node must be constrained to it.
	Unconstrained []string `json:"unconstrained,omitempty"`
	// IsLast reports that a leave-maintenance step ends the whole maintenance.
	IsLast bool `json:"is_last,omitempty"`
}

// Maintains reports whether the step belongs to a node's reboot or Docker upgrade.
func (s Step) Maintains() bool { return s.Maintenance != nil }

// Maintains reports whether the plan reboots or upgrades nodes, or finishes such work.
func (p *Plan) Maintains() bool { return slices.ContainsFunc(p.Steps, Step.Maintains) }

// Boots maps the name of each node that the plan reboots, or that an earlier run of the same maintenance has rebooted, to
// its boot ID from before. It returns nil if there is no such node.
func (p *Plan) Boots() (boots map[string]string) {
	if p.Request != nil {
		boots = maps.Clone(p.Request.EndedBoots)
	}
	for _, s := range p.Steps {
		if s.Kind != Reboot || !s.Maintains() {
			continue
		}
		if boots == nil {
			boots = map[string]string{}
		}
		boots[s.Node] = s.Maintenance.BootID
	}
	return boots
}
