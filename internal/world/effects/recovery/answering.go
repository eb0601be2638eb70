package recovery

import (
	"context"
	"fmt"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// hearTimeout is how long a node may take to tell whom it hears: a connection that
// nobody answers takes five seconds. A swarm is down meanwhile, so that one slow worker
// of hundreds must not hold its recovery up.
const hearTimeout = 8 * time.Second

// Answering connects from every node's host to the managers' port of every manager that
// is only said to be dead.
func (room *Room) Answering(ctx context.Context, ops []ports.Operation) []ports.Hearing {
	return hear(ctx, ops, hearTimeout, func(ctx context.Context, op ports.Operation) ([]string, error) {
		h, err := room.Reach.Host(op.Node)
		if err != nil {
			return nil, err
		}
		answers, err := h.DialAll(ctx, op.Unfenced)
		open := lists.Filter(op.Unfenced, func(addr string) bool { return answers[addr] == ssh.TCPOpen })
		return open, err
	})
}

// hear asks all at once. It waits for the first whatever that takes, and for the others
// until limit has passed.
func hear(ctx context.Context, ops []ports.Operation, limit time.Duration, ask func(context.Context, ports.Operation) ([]string, error)) []ports.Hearing {
	others, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("it did not tell within %s", limit))
	defer cancel()
	told := make([]chan ports.Hearing, len(ops))
	for i, op := range ops {
		own := others
		if i == 0 {
			own = ctx
		}
		told[i] = make(chan ports.Hearing, 1)
		go func() {
			answers, err := ask(own, op)
			told[i] <- ports.Hearing{Node: op.Node, Answers: answers, Err: err}
		}()
	}
	list := make([]ports.Hearing, len(ops))
	for i, op := range ops {
		own := others
		if i == 0 {
			own = ctx
		}
		select {
		case list[i] = <-told[i]:
		case <-own.Done():
			select {
			case list[i] = <-told[i]: // it told in time, while another was waited for
			default:
				list[i] = ports.Hearing{Node: op.Node, Err: context.Cause(own)}
			}
		}
	}
	return list
}
