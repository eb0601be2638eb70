package swarmobjects

import (
	"github.com/requeen/requeen/internal/base/sensitive"
	"github.com/requeen/requeen/internal/state"
)

// addRedactedLabelFields adds an object's labels to the spec's fields, under the prefix path. It hides values that look like
// secrets, because reverse proxies read their users' passwords from labels.
func (s *spec) addRedactedLabelFields(path string, labels map[string]string) {
	for key, value := range labels {
		s.Fields[path+"."+key] = redactedLabelField(s.Kind, key, value)
	}
}

// redactedLabelField returns the spec field for a label of an object of the given kind. It hides the value if the value or the
// key suggests a secret. For a node's label only the value counts, because placement constraints refer to node labels.
func redactedLabelField(kind, key, value string) state.SpecField {
	if sensitive.IsSecretValue(value) {
		return hidden([]byte(value))
	}
	if kind != "node" && sensitive.IsSecretLabel(key, value) {
		return hidden([]byte(value))
	}
	return state.SpecField{Value: value}
}
