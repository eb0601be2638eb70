package swarmobjects

import (
	"maps"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/state"
)

// The settings that state.StopFirstLabel can list.
const (
	hadStartFirst = "order=start-first"
	hadRollback   = "failure-action=rollback"
)

// WithStopFirst returns a spec under which Swarm starts no task beside its predecessor, and whether that took an
// override. An automatic rollback follows the rollback settings of the replaced spec, which an update can't change.
// If those start first, a failed update pauses instead.
func WithStopFirst(spec swarm.ServiceSpec, replacedRollback *swarm.UpdateConfig) (_ swarm.ServiceSpec, isOverridden bool) {
	spec = WithOwnUpdateConfig(spec)
	if spec.UpdateConfig == nil {
		return spec, false
	}
	config := *spec.UpdateConfig
	var own []string
	if startsFirst(&config) {
		config.Order, own = swarm.UpdateOrderStopFirst, append(own, hadStartFirst)
	}
	if config.FailureAction == swarm.UpdateFailureActionRollback && startsFirst(replacedRollback) {
		config.FailureAction, own = swarm.UpdateFailureActionPause, append(own, hadRollback)
	}
	if len(own) == 0 {
		return spec, false
	}
	labels := map[string]string{state.StopFirstLabel: strings.Join(own, ",")}
	maps.Copy(labels, spec.Labels)
	spec.UpdateConfig, spec.Labels = &config, labels
	return spec, true
}

// WithOwnUpdateConfig undoes WithStopFirst.
func WithOwnUpdateConfig(spec swarm.ServiceSpec) swarm.ServiceSpec {
	value, isOverridden := spec.Labels[state.StopFirstLabel]
	if !isOverridden {
		return spec
	}
	own := strings.Split(value, ",")
	spec.Labels = maps.Clone(spec.Labels)
	delete(spec.Labels, state.StopFirstLabel)
	if spec.UpdateConfig == nil {
		return spec
	}
	spec.UpdateConfig = new(*spec.UpdateConfig)
	if slices.Contains(own, hadStartFirst) {
		spec.UpdateConfig.Order = swarm.UpdateOrderStartFirst
	}
	if slices.Contains(own, hadRollback) {
		spec.UpdateConfig.FailureAction = swarm.UpdateFailureActionRollback
	}
	return spec
}

func startsFirst(config *swarm.UpdateConfig) bool {
	return config != nil && config.Order == swarm.UpdateOrderStartFirst
}
