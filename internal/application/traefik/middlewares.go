// Package traefik merges middlewares from a backup into Traefik's dynamic configuration. It does no I/O.
package traefik

import (
	"bytes"
	"errors"
	"maps"
	"strings"

	"gopkg.in/yaml.v3"
)

// dynamicConfig is a file of Traefik's dynamic configuration.
type dynamicConfig struct {
	HTTP map[string]map[string]yaml.Node `yaml:"http"`
	Rest map[string]yaml.Node            `yaml:",inline"`
}

// MissingMiddlewares returns the middlewares that a route file uses, but that neither the route file nor the current
// shared middlewares file defines. It returns nil if either file is invalid.
func MissingMiddlewares(route, current []byte) (names []string) {
	var own, shared dynamicConfig
	if yaml.Unmarshal(route, &own) != nil || yaml.Unmarshal(current, &shared) != nil {
		// Traefik can't read an invalid file either.
		return nil
	}
	for _, node := range own.HTTP["routers"] {
		var router struct{ Middlewares []string }
		_ = node.Decode(&router)
		for _, name := range router.Middlewares {
			name = strings.TrimSuffix(name, "@file")
			isDefined := own.HTTP["middlewares"][name].Kind != 0 || shared.HTTP["middlewares"][name].Kind != 0
			if !isDefined {
				names = append(names, name)
			}
		}
	}
	return names
}

// MergeMiddlewares returns the current shared middlewares file with the named middlewares added from an old version of
// the file. All current entries stay as they are.
func MergeMiddlewares(current, old []byte, names []string) ([]byte, error) {
	from, to := dynamicConfig{}, dynamicConfig{}
	if yaml.Unmarshal(old, &from) != nil || yaml.Unmarshal(current, &to) != nil {
		// The parser's error is not returned, because it could quote a password.
		return nil, errors.New("the middlewares file is not a valid Traefik configuration")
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
	// Parse the result, as an alias may have lost its anchor.
	return out.Bytes(), yaml.Unmarshal(out.Bytes(), new(dynamicConfig))
}
