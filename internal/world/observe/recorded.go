package observe

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/base/sensitive"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Recorded is a look as a file has it, which is attached to tickets and lies among the results of pipelines:
// without the passwords and keys that somebody has put into a label or into the options of a volume. Of a
// node's label it has a digest instead, so that Declared knows the value again where somebody declares it. The
// look stays as it is.
func Recorded(seen *state.State) *state.State {
	st := *seen
	st.Hosts = slices.Clone(seen.Hosts)
	for i := range st.Hosts {
		h := &st.Hosts[i]
		h.Volumes, h.Engine.Description = slices.Clone(h.Volumes), shownDescription(h.Engine.Description)
		for k := range h.Volumes {
			v := &h.Volumes[k]
			v.Labels = sensitive.Labels(v.Labels)
			v.Options = masked(v.Options) // as everywhere: a share has its password there
		}
	}
	if seen.Swarm == nil {
		return &st
	}
	swarm, d := *seen.Swarm, digests{}
	swarm.Nodes = slices.Clone(swarm.Nodes)
	for i := range swarm.Nodes {
		n := &swarm.Nodes[i]
		n.Description = shownDescription(n.Description)
		hidden := map[string]string{}
		for key, value := range n.Labels {
			if sensitive.IsLabel(key, value) {
				hidden[key] = d.of(swarm.ID, key, value)
			}
		}
		if len(hidden) > 0 {
			n.HiddenLabels, n.Labels = hidden, maps.Clone(n.Labels)
			maps.DeleteFunc(n.Labels, func(key, _ string) bool { _, is := hidden[key]; return is })
		}
	}
	st.Swarm = &swarm
	return &st
}

// shownDescription hides the passwords and keys in the labels of an engine. d may be nil.
func shownDescription(d *state.NodeDescription) *state.NodeDescription {
	if d == nil {
		return nil
	}
	shown := *d
	shown.EngineLabels = sensitive.Labels(d.EngineLabels)
	return &shown
}

// masked hides every value.
func masked(values map[string]string) map[string]string {
	values = maps.Clone(values)
	for key, value := range values {
		if value != "" {
			values[key] = state.HiddenLabel
		}
	}
	return values
}

// knownAgain gives nodes the labels back that a file has hidden, and whose values the configuration declares or a
// service is placed by. Any other one is there with a value that nobody declares: so a change stays one.
func knownAgain(cfg *schema.Config, seen *state.Swarm) *state.Swarm {
	if seen == nil || !slices.ContainsFunc(seen.Nodes, func(n state.SwarmNode) bool { return len(n.HiddenLabels) > 0 }) {
		return seen
	}
	values := map[string][]string{} // by the label's name
	for _, n := range cfg.Nodes {
		for key, value := range n.Labels {
			values[key] = append(values[key], value)
		}
	}
	var constraints []string
	for _, s := range seen.Services { // older observations have no Applications
		constraints = append(constraints, s.Constraints...)
	}
	for _, a := range seen.Applications {
		constraints = append(constraints, a.Constraints...)
	}
	for _, text := range constraints {
		if c := placement.Parse(text); c.Label() != "" {
			values[c.Label()] = append(values[c.Label()], c.Value)
		}
	}
	swarm, d := *seen, digests{}
	swarm.Nodes = slices.Clone(seen.Nodes)
	for i := range swarm.Nodes {
		n := &swarm.Nodes[i]
		if len(n.HiddenLabels) == 0 {
			continue
		}
		labels, unknown := map[string]string{}, map[string]string{}
		maps.Copy(labels, n.Labels)
		for key, digest := range n.HiddenLabels {
			at := slices.IndexFunc(values[key], func(value string) bool { return digest != "" && d.of(swarm.ID, key, value) == digest })
			if at < 0 {
				labels[key], unknown[key] = state.HiddenLabel, digest
				continue
			}
			labels[key] = values[key][at]
		}
		if n.Labels, n.HiddenLabels = labels, unknown; len(unknown) == 0 {
			n.HiddenLabels = nil
		}
	}
	return &swarm
}

// digests are those of labels' values, each made once: that takes long, so that nobody finds a short password by
// trying all.
type digests map[[2]string]string

// triesCost is what it takes to try one value.
const triesCost = 100_000

func (d digests) of(swarmID, key, value string) string {
	at := [2]string{key, value}
	if d[at] == "" {
		sum, err := pbkdf2.Key(sha256.New, value, []byte("label of a node of "+swarmID+": "+key), triesCost, sha256.Size)
		if err != nil {
			return "" // the value is hidden all the same, and nobody knows it again
		}
		d[at] = "pbkdf2-sha256:" + hex.EncodeToString(sum)
	}
	return d[at]
}
