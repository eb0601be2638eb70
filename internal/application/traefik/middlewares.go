// Package traefik merges files of Traefik's dynamic configuration. It is pure.
package traefik

import (
	"bytes"
	"errors"
	"maps"
	"strings"

	"gopkg.in/yaml.v3"
)

// document is a file of Traefik's dynamic configuration.
type document struct {
	HTTP map[string]map[string]yaml.Node `yaml:"http"`
	Rest map[string]yaml.Node            `yaml:",inline"`
}

// MissingMiddlewares returns the middlewares that a route file names, and that neither it nor the current shared file defines.
func MissingMiddlewares(route, current []byte) (names []string) {
	var own, shared document
	if yaml.Unmarshal(route, &own) != nil || yaml.Unmarshal(current, &shared) != nil { // Traefik can't read it either
		return nil
	}
	for _, node := range own.HTTP["routers"] {
		var router struct{ Middlewares []string }
		_ = node.Decode(&router)
		for _, name := range router.Middlewares {
			name = strings.TrimSuffix(name, "@file")
			if isDefined := own.HTTP["middlewares"][name].Kind != 0 || shared.HTTP["middlewares"][name].Kind != 0; !isDefined {
				names = append(names, name)
			}
		}
	}
	return names
}

// WithMiddlewares returns the current shared file with some entries of an old one. All other entries stay.
func WithMiddlewares(current, old []byte, names []string) ([]byte, error) {
	from, to := document{}, document{}
	if yaml.Unmarshal(old, &from) != nil || yaml.Unmarshal(current, &to) != nil { // the error could quote a password
		return nil, errors.New("the file of middlewares is not a valid configuration of Traefik")
	}
	added := map[string]yaml.Node{}
	for _, name := range names {
		if entry, isHeld := from.HTTP["middlewares"][name]; isHeld {
			added[name] = entry
		}
	}
	if len(added) == 0 {
		return current, nil
	}
	maps.Copy(added, to.HTTP["middlewares"])
	if to.HTTP == nil {
		to.HTTP = map[string]map[string]yaml.Node{}
	}
	to.HTTP["middlewares"] = added
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	if err := errors.Join(encoder.Encode(to), encoder.Close()); err != nil {
		return nil, err
	}
	return out.Bytes(), yaml.Unmarshal(out.Bytes(), new(document)) // an alias may have lost its anchor
}
