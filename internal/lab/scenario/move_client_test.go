//go:build lab && torture

package scenario

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// moveClient writes a numbered row, a file of a service and a file of a container, again and again, on whichever
// node takes all three.
type moveClient struct {
	s    *swarm
	stop func()

	mu           sync.Mutex
	nodes        []string
	acknowledged map[string][]int // by node
	last         string           // the node of the newest write
}

const (
	inMovedDatabase = "docker exec -i $(docker ps -q --filter name=data_postgres)"
	inMovedService  = "docker exec -i $(docker ps -q --filter name=data_web)"
	inMovedNotes    = "docker exec -i notes-1"
)

func (s *swarm) writesNumbers(nodes ...string) *moveClient {
	ctx, cancel := context.WithCancel(s.ctx)
	var writing sync.WaitGroup
	c := &moveClient{s: s, nodes: nodes, acknowledged: map[string][]int{}, stop: func() { cancel(); writing.Wait() }}
	writing.Go(func() {
		for n, tick := 1, time.Tick(500*time.Millisecond); ctx.Err() == nil; n++ {
			c.write(ctx, n)
			<-tick
		}
	})
	s.t.Cleanup(c.stop)
	return c
}

func (c *moveClient) write(ctx context.Context, n int) {
	script := fmt.Sprintf("systemctl is-active -q docker.service && %s /sql 'insert into written values (%d)' </dev/null && %s touch /files/%[2]d </dev/null && %[4]s touch /files/%[2]d </dev/null",
		inMovedDatabase, n, inMovedService, inMovedNotes)
	for _, node := range c.nodes {
		if _, err := c.s.lab.Run(ctx, node, script); err == nil {
			c.mu.Lock()
			c.acknowledged[node], c.last = append(c.acknowledged[node], n), node
			c.mu.Unlock()
		}
	}
}

// forgets drops the writes on a side that was given up.
func (c *moveClient) forgets(node string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.acknowledged, node)
}

// servedBy waits for a write on a node, and then requires that it has all acknowledged ones, and that no other node
// runs the applications.
func (c *moveClient) servedBy(node string) {
	c.s.t.Helper()
	c.mu.Lock()
	c.last = ""
	c.mu.Unlock()
	var all []int
	c.s.eventually(2*time.Minute, "a write on "+node, func() (bool, error) {
		c.mu.Lock()
		defer c.mu.Unlock()
		all = nil
		for _, numbers := range c.acknowledged {
			all = append(all, numbers...)
		}
		return c.last == node, nil
	})
	for _, list := range []string{inMovedDatabase + " /sql 'select n from written'", inMovedService + " ls /files", inMovedNotes + " ls /files"} {
		listed := strings.Fields(c.s.on(node, list+" </dev/null"))
		if at := slices.IndexFunc(all, func(n int) bool { return !slices.Contains(listed, strconv.Itoa(n)) }); at >= 0 {
			c.s.t.Fatalf("the acknowledged write %d of %d is lost on %s: %s", all[at], len(all), node, list)
		}
	}
	for _, other := range c.nodes {
		if running := c.s.on(other, "docker ps --format '{{.Names}}' --filter name=data_ --filter name=notes | sed /^requeen-holder/d"); other != node && running != "" {
			c.s.t.Fatalf("%s serves, and %s runs %s", node, other, running)
		}
	}
}
