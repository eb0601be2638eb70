package engine

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
)

// TestNoUpdateIsCutShort: while the swarm brings a new release to the tasks of a service, neither a
// backup nor a rebalance changes the service. The old tasks would be gone, and nothing would go back
// where the new ones fail. An update that only waits for a node, and serves nobody, keeps nothing.
func TestNoUpdateIsCutShort(t *testing.T) {
	const task = `{"ID": "t1", "ServiceID": "s1", "NodeID": "n1", "DesiredState": %q, "Status": {"State": %q, "Err": %q}}`
	for name, test := range map[string]struct {
		tasks   string
		changes bool
	}{
		"the new task prepares, and the old one ends": {fmt.Sprintf(task+", "+task, "ready", "preparing", "", "shutdown", "running", ""), false},
		"the new task runs, and is watched":           {fmt.Sprintf(task, "running", "running", ""), false},
		"no node is found, and an old task serves":    {fmt.Sprintf(task+", "+task, "running", "pending", "no suitable node", "running", "running", ""), false},
		"no node is found":                            {fmt.Sprintf(task+", "+task, "running", "pending", "no suitable node", "shutdown", "shutdown", ""), true},
	} {
		for does, change := range map[string]func(*Client, context.Context) error{
			"quiesce":   func(c *Client, ctx context.Context) error { _, err := c.QuiesceService(ctx, "web", ""); return err },
			"rebalance": func(c *Client, ctx context.Context) error { return c.ForceService(ctx, "web", "m") },
		} {
			r := newReplay(t, "1.51", map[string]answer{
				"GET /services": servicesAt(33, "", replicated, `, "UpdateStatus": {"State": "updating", "Message": "update in progress"}`),
				"GET /tasks":    {body: "[" + test.tasks + "]"}, "GET /nodes": {body: `[]`}, "POST /services/s1/update": {body: `{}`},
			})
			err := change(r.client(), t.Context())
			if changed := len(r.sent("POST /services/s1/update")) > 0; changed != test.changes || errors.Is(err, ErrUpdating) == test.changes {
				t.Errorf("%s, %s: changed %v: %v", name, does, changed, err)
			}
		}
	}
}

// TestNoStoppedUpdateGoesOn: a service of which the swarm has stopped an update, while tasks of
// before serve, is neither brought to rest nor spread anew. Each change would bring the tasks
// that fail everywhere.
func TestNoStoppedUpdateGoesOn(t *testing.T) {
	const task = `[{"ID": "t1", "ServiceID": "s1", "DesiredState": "running", "Status": {"State": "running"}, "Spec": {
		"ContainerSpec": {"Image": "nginx:%s@sha256:00", "Env": ["A=b"], "Init": false}, "Networks": [{"Target": "n1"}],
		"LogDriver": {"Name": "journald"}, "ForceUpdate": 4}}]`
	for name, test := range map[string]struct {
		update, image string
		changes       bool
	}{
		"stopped, and older tasks serve":    {"paused", "0", false},
		"a rollback that was stopped":       {"rollback_paused", "2", false},
		"stopped, and all tasks are of now": {"paused", "1", true},
		"at its end":                        {"completed", "0", true},
	} {
		for does, change := range map[string]func(*Client, context.Context) error{
			"quiesce":   func(c *Client, ctx context.Context) error { _, err := c.QuiesceService(ctx, "web", ""); return err },
			"rebalance": func(c *Client, ctx context.Context) error { return c.ForceService(ctx, "web", "m") },
		} {
			t.Run(name+", "+does, func(t *testing.T) {
				r := newReplay(t, "1.51", map[string]answer{
					"GET /services": servicesAt(33, "", replicated, fmt.Sprintf(`, "UpdateStatus": {"State": %q, "Message": "task t3 failed"}`, test.update)),
					"GET /tasks":    {body: fmt.Sprintf(task, test.image)}, "GET /nodes": {body: `[]`}, "POST /services/s1/update": {body: `{}`},
				})
				err := change(r.client(), t.Context())
				if changed := len(r.sent("POST /services/s1/update")) > 0; changed != test.changes || (err == nil) != test.changes {
					t.Errorf("changed %v: %v", changed, err)
				}
				if err != nil && !strings.Contains(err.Error(), "docker service rollback web") {
					t.Errorf("it does not say what to do: %v", err)
				}
			})
		}
	}
}
