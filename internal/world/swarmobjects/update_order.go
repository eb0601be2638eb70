package swarmobjects

import (
	"maps"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/state"
)

// These are the original update settings that state.StopFirstOverrideLabel can list, so that they can be restored later.
const (
	savedStartFirstLabelValue = "order=start-first"
	savedRollbackLabelValue   = "failure-action=rollback"
)

// WithStopFirst returns spec with update settings under which Swarm never starts a task while its predecessor still
// runs. isOverridden reports whether a setting had to be changed; the original settings are then saved in a label.
//
// An automatic rollback follows replacedRollback, the rollback settings of the spec that is being replaced, which an
// update can't change. If those settings are start-first, the returned spec pauses a failed update instead of rolling
// it back.
func WithStopFirst(
	spec swarm.ServiceSpec, replacedRollback *swarm.UpdateConfig,
) (_ swarm.ServiceSpec, isOverridden bool) {
	spec = WithOriginalUpdateConfig(spec)
	if spec.UpdateConfig == nil {
		return spec, false
	}
	config := *spec.UpdateConfig
	var original []string
	if startsFirst(&config) {
		config.Order = swarm.UpdateOrderStopFirst
		original = append(original, savedStartFirstLabelValue)
	}
	if config.FailureAction == swarm.UpdateFailureActionRollback && startsFirst(replacedRollback) {
		config.FailureAction = swarm.UpdateFailureActionPause
		original = append(original, savedRollbackLabelValue)
	}
	if len(original) == 0 {
		return spec, false
	}
	labels := map[string]string{state.StopFirstOverrideLabel: strings.Join(original, ",")}
	maps.Copy(labels, spec.Labels)
	spec.UpdateConfig, spec.Labels = &config, labels
	return spec, true
}

// WithOriginalUpdateConfig returns spec with the update settings that it had before WithStopFirst, and without the label
// that saved them.
func WithOriginalUpdateConfig(spec swarm.ServiceSpec) swarm.ServiceSpec {
	value, isOverridden := spec.Labels[state.StopFirstOverrideLabel]
	if !isOverridden {
		return spec
	}
	original := strings.Split(value, ",")
	spec.Labels = maps.Clone(spec.Labels)
	delete(spec.Labels, state.StopFirstOverrideLabel)
	if spec.UpdateConfig == nil {
		return spec
	}
	spec.UpdateConfig = new(*spec.UpdateConfig)
	if slices.Contains(original, savedStartFirstLabelValue) {
		spec.UpdateConfig.Order = swarm.UpdateOrderStartFirst
	}
	if slices.Contains(original, savedRollbackLabelValue) {
		spec.UpdateConfig.FailureAction = swarm.UpdateFailureActionRollback
	}
	return spec
}

func startsFirst(config *swarm.UpdateConfig) bool {
	return config != nil && config.Order == swarm.UpdateOrderStartFirst
}
