package restore

import (
	"strconv"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// ServiceInBackup returns a service as it is defined in a backup. It returns nil if the backup has not been decrypted, or
// has no such service.
func (p *Planner) ServiceInBackup(backup, name string) *state.Application {
	parts := lists.Find(p.Cluster.Observed.Parts, func(p state.Parts) bool { return p.Backup == backup })
	spec := lists.FindPointer(parts.Held, func(s *state.Spec) bool { return s.Kind == "service" && s.Name == name })
	if spec == nil {
		return nil
	}
	a := serviceFromSpec(*spec)
	a.Replicas = uint64(len(a.Tasks))
	if replicas, err := strconv.ParseUint(spec.Fields["replicas"].Value, 10, 64); err == nil {
		a.Replicas = replicas
	}
	return a
}
