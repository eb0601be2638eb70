package initialize

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Observe observes further nodes with look, and adds the result. ids are their node IDs by their names. A node that
// is not reached on the port of From is also tried on ssh's default port, because that port may be a forwarded one.
func (in *Input) Observe(nodes []schema.Node, ids map[string]string, look func([]schema.Node) (*state.State, error)) error {
	observed, err := look(nodes)
	if err != nil {
		return err
	}
	in.Add(observed, ids)
	var retries []schema.Node
	for _, n := range nodes {
		if n.Connection.SSH.Port != 0 && in.Hosts[ids[n.Name]].Looked != state.Present {
			n.Connection.SSH.Port = 0
			retries = append(retries, n)
		}
	}
	if len(retries) == 0 {
		return nil
	}
	if observed, err = look(retries); err != nil {
		return err
	}
	observed.Hosts = slices.DeleteFunc(observed.Hosts, func(h state.Host) bool { return !IsBetterPort(h, in.Hosts[ids[h.Name]]) })
	for _, h := range observed.Hosts {
		in.usesDefaultPort = append(in.usesDefaultPort, ids[h.Name])
	}
	in.Add(observed, ids)
	return nil
}

// IsBetterPort reports whether a second attempt to reach a host, on another port, got further than the first.
func IsBetterPort(second, first state.Host) bool {
	return first.Looked != state.Present && (second.Looked == state.Present || second.Answers && !first.Answers)
}

// loginCommand returns the ssh command that logs in to a target.
func loginCommand(t schema.Target) string {
	if t.Port == 0 {
		return "ssh " + t.String()
	}
	return fmt.Sprintf("ssh -p %d %s", t.Port, strings.TrimPrefix(t.User+"@"+t.Host, "@"))
}
