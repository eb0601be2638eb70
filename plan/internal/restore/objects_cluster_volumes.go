package restore

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// clusterVolumes warns of services whose cluster volume was removed since the backup. The swarm accepts
// them, and finds no node.
func (b *objectsBack) clusterVolumes() {
	has := func(list []state.Spec, source string) bool {
		return slices.ContainsFunc(list, func(v state.Spec) bool {
			return v.Kind == state.KindClusterVolume && (v.Name == source || "group:"+v.Fields["group"].Value == source)
		})
	}
	var gone alike
	for _, s := range slices.Concat(b.made, b.updated) {
		for _, source := range s.ClusterVolumes {
			if has(b.parts.Held, source) && !has(b.parts.Live, source) {
				gone.add(source, s.Name)
			}
		}
	}
	for _, source := range gone.what {
		b.plan.Hazards = append(b.plan.Hazards, document.Hazard{Code: diag.NotAsItWas,
			Text:   fmt.Sprintf("%s will not start: the swarm no longer has the cluster volume %s.", Services(gone.names[source]), source),
			Remedy: "No backup has its data. Create it on a manager: docker volume create --driver PLUGIN NAME"})
	}
}
