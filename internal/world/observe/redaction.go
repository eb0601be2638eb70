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

// RedactSecrets returns a copy of an observation that is safe to write to a file, which may be attached to a ticket or kept
// as a CI artifact. It removes passwords and keys from labels and volume options. A sensitive node label is replaced by
// a digest, so that Declared can recover the value if the configuration declares it. The original observation is not
// changed.
func RedactSecrets(seen *state.State) *state.State {
	st := *seen
	st.Hosts = slices.Clone(seen.Hosts)
	for i := range st.Hosts {
		h := &st.Hosts[i]
		h.Volumes = slices.Clone(h.Volumes)
		h.Engine.Description = redactEngineLabels(h.Engine.Description)
		for k := range h.Volumes {
			v := &h.Volumes[k]
			v.Labels = sensitive.MaskSecretLabels(v.Labels)
			v.Options = maskValues(v.Options) // Options are always hidden, because they hold a network share's password.
		}
	}
	if seen.Swarm == nil {
		return &st
	}
	swarm := *seen.Swarm
	d := labelDigestCache{}
	swarm.Nodes = slices.Clone(swarm.Nodes)
	for i := range swarm.Nodes {
		n := &swarm.Nodes[i]
		n.Description = redactEngineLabels(n.Description)
		hidden := map[string]string{}
		for key, value := range n.Labels {
			if sensitive.IsSecretLabel(key, value) {
				hidden[key] = d.digest(swarm.ID, key, value)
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

// redactEngineLabels returns a copy of d with the passwords and keys in its engine labels hidden. It returns nil for
// nil.
func redactEngineLabels(d *state.NodeDescription) *state.NodeDescription {
	if d == nil {
		return nil
	}
	shown := *d
	shown.EngineLabels = sensitive.MaskSecretLabels(d.EngineLabels)
	return &shown
}

// maskValues returns a copy of values in which every non-empty value is replaced by a placeholder.
func maskValues(values map[string]string) map[string]string {
	values = maps.Clone(values)
	for key, value := range values {
		if value != "" {
			values[key] = state.HiddenLabel
		}
	}
	return values
}

// recoverRedactedNodeLabels returns the swarm with the node labels restored that a saved observation has replaced by digests.
// It recovers a value if the configuration declares it or a placement constraint uses it. Any other hidden label gets a
// placeholder that matches no declared value, so that a changed label still shows as a change.
func recoverRedactedNodeLabels(cfg *schema.Config, seen *state.Swarm) *state.Swarm {
	hasHiddenLabels := func(n state.SwarmNode) bool { return len(n.HiddenLabels) > 0 }
	if seen == nil || !slices.ContainsFunc(seen.Nodes, hasHiddenLabels) {
		return seen
	}
	values := map[string][]string{} // The candidate values are grouped by the label's key.
	for _, n := range cfg.Nodes {
		for key, value := range n.Labels {
			values[key] = append(values[key], value)
		}
	}
	var constraints []string
	for _, s := range seen.Services { // Older observations have no Applications.
		constraints = append(constraints, s.Constraints...)
	}
	for _, a := range seen.Applications {
		constraints = append(constraints, a.Constraints...)
	}
	for _, text := range constraints {
		if c := placement.Parse(text); c.NodeLabelKey() != "" {
			values[c.NodeLabelKey()] = append(values[c.NodeLabelKey()], c.Value)
		}
	}
	swarm := *seen
	d := labelDigestCache{}
	swarm.Nodes = slices.Clone(seen.Nodes)
	for i := range swarm.Nodes {
		n := &swarm.Nodes[i]
		if len(n.HiddenLabels) == 0 {
			continue
		}
		labels, unknown := map[string]string{}, map[string]string{}
		maps.Copy(labels, n.Labels)
		for key, digest := range n.HiddenLabels {
			at := slices.IndexFunc(values[key], func(value string) bool {
				return digest != "" && d.digest(swarm.ID, key, value) == digest
			})
			if at < 0 {
				labels[key], unknown[key] = state.HiddenLabel, digest
				continue
			}
			labels[key] = values[key][at]
		}
		n.Labels, n.HiddenLabels = labels, unknown
		if len(unknown) == 0 {
			n.HiddenLabels = nil
		}
	}
	return &swarm
}

// labelDigestCache caches the digests of node labels, by key and value. Computing one is deliberately slow, so that a
// short password can't be found by brute force.
type labelDigestCache map[[2]string]string

// labelDigestIterations is the number of PBKDF2 iterations for a label's digest, which sets the cost of each guess at
// the value.
const labelDigestIterations = 100_000

// digest returns the digest of a node label's value, salted with the swarm's ID and the label's key. It returns "" if
// the digest can't be computed.
func (d labelDigestCache) digest(swarmID, key, value string) string {
	at := [2]string{key, value}
	if d[at] == "" {
		salt := []byte("label of a node of " + swarmID + ": " + key)
		sum, err := pbkdf2.Key(sha256.New, value, salt, labelDigestIterations, sha256.Size)
		if err != nil {
			return "" // The value is still hidden, but it can't be recovered.
		}
		d[at] = "pbkdf2-sha256:" + hex.EncodeToString(sum)
	}
	return d[at]
}
