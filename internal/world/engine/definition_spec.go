package engine

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// ComparableSpec returns the container's settings for comparison, limited to those that all Docker versions report in the same
// way. The spec's ID is that of the original container, and values that may hold a password are replaced by digests. An
// empty or unreadable definition yields an empty spec.
func (d Definition) ComparableSpec(name string) state.Spec {
	c, err := d.toCreateRequest(nil)
	if err != nil {
		return state.Spec{}
	}
	s := state.Spec{Kind: state.ContainerIDPrefix, ID: c.originalContainerID, Name: name, Fields: map[string]state.SpecField{}}
	set := func(path string, values ...string) {
		if len(values) > 0 {
			digest := sha256.Sum256([]byte(strings.Join(values, "\x00")))
			s.Fields[path] = state.SpecField{SHA256: fmt.Sprintf("%x", digest)}
		}
	}
	set("image", c.imageID)
	set("command", c.config.Cmd...)
	set("entrypoint", c.config.Entrypoint...)
	for _, variable := range c.config.Env {
		key, value, _ := strings.Cut(variable, "=")
		set("env."+key, value)
	}
	for port, bindings := range c.hostConfig.PortBindings {
		var published []string
		for _, b := range bindings {
			published = append(published, b.HostPort)
		}
		set("ports."+string(port), lists.SortedUnique(published)...)
	}
	mounts := slices.Concat(c.hostConfig.Binds, c.volumesFromBinds)
	for _, m := range c.hostConfig.Mounts {
		if !anonymous.MatchString(m.Source) {
			mounts = append(mounts, fmt.Sprint(m.Source, ":", m.Target, ":", m.ReadOnly))
		}
	}
	set("mounts", lists.SortedUnique(mounts)...)
	setFlag := func(path string, isSet bool, flag string) {
		if isSet {
			s.Fields[UpdatableFieldPrefix+path] = state.SpecField{Value: flag}
		}
	}
	h := c.hostConfig
	policy := string(h.RestartPolicy.Name)
	if retries := h.RestartPolicy.MaximumRetryCount; retries > 0 {
		policy += fmt.Sprint(":", retries)
	}
	setFlag("restart", !h.RestartPolicy.IsNone(), "--restart "+policy)
	// The swap limit is Docker's default of twice the memory, because some hosts report no swap limit.
	setFlag("memory", h.Memory > 0, fmt.Sprintf("--memory %d --memory-swap %d", h.Memory, 2*h.Memory))
	setFlag("cpus", h.NanoCPUs > 0, fmt.Sprintf("--cpus %g", float64(h.NanoCPUs)/1e9))
	for network, e := range c.endpointsByNetworkName {
		if mode := container.NetworkMode(network); mode.IsUserDefined() || mode.IsBridge() {
			aliases := lists.Filter(lists.SortedUnique(e.Aliases), func(alias string) bool { return alias != name })
			s.Fields[NetworkFieldPrefix+network] = state.SpecField{Value: strings.Join(append([]string{name}, aliases...), " ")}
		}
	}
	return s
}

// NetworkFieldPrefix is the prefix of the spec fields that describe a container's networks. Each value lists the container's
// name and then its aliases on that network.
const NetworkFieldPrefix = "networks."

// UpdatableFieldPrefix is the prefix of the spec fields for settings that `docker update` can change in place. Each value is the
// flag for that command.
const UpdatableFieldPrefix = "update."
