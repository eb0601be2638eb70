package swarmobjects

import (
	"github.com/requeen/requeen/internal/base/sensitive"
	"github.com/requeen/requeen/internal/state"
)

// labels tells what somebody has written on an object. Reverse proxies take the passwords of their
// users from there.
func (s *spec) labels(path string, labels map[string]string) {
	for key, value := range labels {
		s.Fields[path+"."+key] = labelField(s.Kind, key, value)
	}
}

// labelField hides a value that looks like a secret. Services are placed by the labels of nodes, so that
// the name of one of these hides nothing.
func labelField(kind, key, value string) state.SpecField {
	if sensitive.IsValue(value) || kind != "node" && sensitive.IsLabel(key, value) {
		return hidden([]byte(value))
	}
	return state.SpecField{Value: value}
}
