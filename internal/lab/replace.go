package lab

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
)

// The last bytes of the addresses that replaced hosts get. They lie between those of the managers and the workers.
const firstReplaced, lastReplaced = 30, 100

// Replace destroys nodes, and boots empty hosts of their names at addresses that the lab has never used. Nothing
// answers at the old ones. The lab's own configuration keeps the old addresses.
func (l *Lab) Replace(ctx context.Context, nodes ...string) error {
	for _, node := range nodes {
		if err := l.Break(ctx, node, Destroy, BreakOptions{}); err != nil {
			return err
		}
	}
	err := l.locked(ctx, func(st *state) error {
		next := firstReplaced
		for _, n := range st.Nodes {
			if last := int(netip.MustParseAddr(n.Address).As4()[3]); last >= next && last <= lastReplaced {
				next = last + 1
			}
		}
		if next+len(nodes) > lastReplaced+1 {
			return fmt.Errorf("lab %s has no unused addresses left for %d hosts; make a new lab", l.name, len(nodes))
		}
		for i, node := range nodes {
			st.find(node).Address = fmt.Sprintf("%s.%d", st.Prefix, next+i)
		}
		for _, node := range nodes {
			if err := st.upperFile(node, "etc/hosts", st.hosts(), 0o644); err != nil {
				return err
			}
		}
		return errors.Join(st.save(), st.writeSSH())
	})
	if err != nil {
		return err
	}
	return bounded(bootsAtOnce, nodes, func(node string) error { return l.Heal(ctx, node) })
}

// LimitLink lets a node send and receive at most so many bits a second, until it boots again.
func (l *Lab) LimitLink(ctx context.Context, node string, bits int) error {
	st, _, err := l.node(node)
	if err != nil {
		return err
	}
	limit := fmt.Sprintf("root tbf rate %d burst 64k latency 100ms", bits)
	if _, err := st.exec(ctx, node, "tc qdisc replace dev host0 "+limit); err != nil {
		return err
	}
	_, err = run(ctx, "nsenter", "--net="+st.switchFile(), "sh", "-c", "tc qdisc replace dev "+node+" "+limit)
	return err
}

// LimitOperatorLink lets this machine send to the lab, and receive from it, at most so many bits a second. 0 ends the limit.
func (l *Lab) LimitOperatorLink(ctx context.Context, bits int) error {
	return l.locked(ctx, func(st *state) error {
		queue := "pfifo"
		if bits > 0 {
			queue = fmt.Sprintf("tbf rate %d burst 64k latency 100ms", bits)
		}
		_, err := run(ctx, "sh", "-c", "tc qdisc replace dev "+operatorIf(st.Name)+" root "+queue)
		return errors.Join(err, st.inSwitch(ctx, "tc qdisc replace dev "+switchIf+" root "+queue))
	})
}
