package initialize

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Observe observes more nodes by calling look, and adds the result to the input. ids maps their names to their node
// IDs. A node that does not answer on the port of From is also tried on ssh's default port, because the port of From
// may be forwarded.
func (in *Input) Observe(
	nodes []schema.Node, ids map[string]string, look func([]schema.Node) (*state.State, error),
) error {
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
	observed.Hosts = slices.DeleteFunc(observed.Hosts, func(h state.Host) bool {
		return !SecondAttemptGotFurther(h, in.Hosts[ids[h.Name]])
	})
	for _, h := range observed.Hosts {
		in.usesDefaultPort = append(in.usesDefaultPort, ids[h.Name])
	}
	in.Add(observed, ids)
	return nil
}

// SecondAttemptGotFurther reports whether a second attempt to reach a host, on another port, got further than the first.
func SecondAttemptGotFurther(second, first state.Host) bool {
	if first.Looked == state.Present {
		return false
	}
	return second.Looked == state.Present || second.Answers && !first.Answers
}

// sshLoginCommand returns the ssh command that logs in to a target.
func sshLoginCommand(t schema.Target) string {
	if t.Port == 0 {
		return "ssh " + t.String()
	}
	return fmt.Sprintf("ssh -p %d %s", t.Port, strings.TrimPrefix(t.User+"@"+t.Host, "@"))
}
