package swarmobjects

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/swarm"
)

// others are the fields of a spec that have no words of their own.
func (s *spec) others(rest *swarm.ServiceSpec) {
	text, err := json.Marshal(rest)
	var tree any
	if err == nil {
		err = json.Unmarshal(text, &tree)
	}
	if err != nil {
		s.set(Unread, err.Error())
		return
	}
	s.flatten("", tree, false)
}

// asTyped are the objects whose keys are a person's own words.
var asTyped = regexp.MustCompile(`(^|\.)(labels|sysctls|options|driver-opts)$`)

// inner are the parts of a path that say nothing to a reader.
var inner = strings.NewReplacer("task-template.", "", "container-spec.", "")

// flatten takes a decoded value apart; secret says that what is below is not shown. What is
// empty counts as not set: engines differ in what of that they tell.
func (s *spec) flatten(path string, value any, secret bool) {
	switch v := value.(type) {
	case map[string]any:
		typed := asTyped.MatchString(path)
		for k, below := range v {
			name := k
			if !typed {
				name = dashed(k)
			}
			text, written := below.(string)
			label := written && strings.HasSuffix(path, "labels") && redactedLabelField(s.Kind, k, text).SHA256 != ""
			s.flatten(strings.TrimPrefix(path+"."+name, "."), below, secret || label || name == "options" || name == "driver-opts")
		}
	case []any:
		for i, below := range v {
			s.flatten(fmt.Sprintf("%s[%d]", path, i), below, secret)
		}
	case string:
		s.told(path, v, secret)
	case float64:
		if v != 0 {
			s.told(path, strconv.FormatFloat(v, 'f', -1, 64), secret)
		}
	case bool:
		if v {
			s.told(path, "yes", secret)
		}
	}
}

func (s *spec) told(path, value string, secret bool) {
	path = inner.Replace(path)
	if secret && value != "" {
		s.Fields[path] = hidden([]byte(value))
		return
	}
	s.set(path, value)
}

var (
	wordEnds     = regexp.MustCompile(`([a-z0-9])([A-Z])`)
	initialsEnds = regexp.MustCompile(`([A-Z])([A-Z][a-z])`)
)

// dashed writes StopGracePeriod as stop-grace-period.
func dashed(name string) string {
	name = initialsEnds.ReplaceAllString(wordEnds.ReplaceAllString(name, "$1-$2"), "$1-$2")
	return strings.ToLower(name)
}
