package wal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
)

// Effects implements ports.WALKeeper.
type Effects struct{ Reach *reach.Reach }

// ErrNotRunning reports that all nodes have answered, and that none of them runs the database.
var ErrNotRunning = errors.New("no node runs a PostgreSQL server under that name")

const (
	// searchTimeout limits the search for a server on one node.
	searchTimeout = 30 * time.Second
	// commandTimeout limits each command in a server's container, of which the longest reads one batch.
	commandTimeout = time.Hour

	machineIDFile = "/etc/machine-id"
)

// server is a running PostgreSQL server.
type server struct {
	state.LocalDatabase
	node, machine string
}

// findServer returns the only running server of a database. It asks the expected node first, so that a usual run logs in
// to no other.
func (e *Effects) findServer(ctx context.Context, source ports.WALSource) (server, error) {
	type answer struct {
		servers []server
		err     error
	}
	ask := func(node string) (a answer) {
		a.servers, a.err = e.serversOn(ctx, node, source.Database)
		return a
	}
	var found answer
	if _, isDeclared := e.Reach.Nodes[source.Node]; isDeclared {
		found = ask(source.Node)
	}
	if len(found.servers) == 0 {
		others := lists.Filter(slices.Sorted(maps.Keys(e.Reach.Nodes)), func(node string) bool { return node != source.Node })
		for _, a := range parallel.Map(others, reach.MaxConcurrentNodes, ask) {
			found.servers, found.err = append(found.servers, a.servers...), cmp.Or(found.err, a.err)
		}
	}
	switch len(found.servers) {
	case 0:
		return server{}, cmp.Or(found.err, ErrNotRunning)
	case 1:
		return found.servers[0], nil
	}
	return server{}, fmt.Errorf("%d PostgreSQL servers run under that name", len(found.servers))
}

func (e *Effects) serversOn(ctx context.Context, node, name string) (servers []server, _ error) {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	running, err := reach.QueryEngine(ctx, e.Reach, node, searchTimeout, (*engine.Client).Running)
	running = lists.Filter(running, func(c state.Container) bool { return cmp.Or(c.ServiceName, c.Name) == name })
	if err != nil || len(running) == 0 {
		return nil, err
	}
	h, err := e.Reach.Host(node)
	if err != nil {
		return nil, err
	}
	report, err := h.FindDatabases(ctx, "")
	if err != nil {
		return nil, err
	}
	machineID := strings.TrimSpace(string(h.ReadFiles(ctx, []string{machineIDFile})[machineIDFile]))
	if machineID == "" {
		return nil, fmt.Errorf("%s: %s can't be read", node, machineIDFile)
	}
	for _, d := range report.Servers {
		isNamed := slices.ContainsFunc(running, func(c state.Container) bool { return c.ID == d.Container })
		if isNamed && d.Kind == state.PostgreSQL {
			servers = append(servers, server{d, node, state.MachineMark(machineID)})
		}
	}
	return servers, nil
}

func (e *Effects) client(ctx context.Context, s server) database.WALClient {
	return database.WALClient{Directory: s.Directory, Run: func(command []string, stdout io.Writer) error {
		return e.Reach.OnEngineFor(ctx, s.node, commandTimeout, func(ctx context.Context, c *engine.Client) error {
			return c.RunAsDatabaseUser(ctx, s.LocalDatabase, command, stdout)
		})
	}}
}

// DropSlot drops requeen's replication slot if the server has it.
func (e *Effects) DropSlot(ctx context.Context, source ports.WALSource) error {
	s, err := e.findServer(ctx, source)
	if err != nil {
		return err
	}
	return e.client(ctx, s).DropSlot()
}
