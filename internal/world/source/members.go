package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// memberStatusQueryTimeout limits how long one member of a replicated store may take to report its status.
const memberStatusQueryTimeout = 20 * time.Second

// detectReplicatedStoreMembership returns a source's membership in a replicated store, such as an etcd cluster, judging by the
// source's databases and marker files. It returns nil if the source can't be a member.
func (r *Reader) detectReplicatedStoreMembership(
	ctx context.Context, req ports.DataRequest, list []foundDatabase, markers []string,
) *state.Membership {
	if req.Member == nil {
		return nil
	}
	m := *req.Member
	if db := lists.Find(list, func(db foundDatabase) bool { return db.IsAskedAtBackup() }); db.Kind != "" {
		m.Kind, m.Service = db.Kind, db.Name
	} else {
		isIncluded := func(file string) bool { return !host.IsExcluded(file, req.Source.Exclude) }
		m.Kind = database.ReplicatedKindFromMarkerFiles(lists.Filter(markers, isIncluded))
	}
	if m.Service == "" || m.Kind == "" && m.Label == "" {
		return nil
	}
	standing, err := r.AskMember(ctx, req.Source.Node, m)
	switch {
	case err != nil && req.MayHavePeersOnOtherNodes:
		return &m
	case err != nil:
		return nil
	}
	m.Group, m.Shard, m.Position, m.IsAlone = standing.Group, standing.Shard, standing.Position, standing.IsAlone
	if standing.Fault == "" {
		m.Role = standing.Role
	}
	return &m
}

// AskMember returns the role and replication status of one member of a replicated store. It runs the store's own client
// in the member's container.
func (r *Reader) AskMember(ctx context.Context, node string, m state.Membership) (database.Standing, error) {
	h, err := r.access.Host(node)
	if err != nil {
		return database.Standing{}, err
	}
	if m.Kind == state.PostgreSQL {
		server, _, err := r.findMemberServer(ctx, h, m)
		if err != nil {
			return database.Standing{}, err
		}
		return r.queryPostgresReplication(ctx, h, server, m.Role)
	}
	ctx, cancel := context.WithTimeout(ctx, memberStatusQueryTimeout)
	defer cancel()
	var output strings.Builder
	e := engine.ExecRequest{Stdout: &output}
	switch kind := database.KindByName(m.Kind); {
	case m.Kind == database.Etcd:
		e.Args, e.Env = database.EtcdStatusCommand()
		if said, err := r.ExecInService(ctx, node, m.Service, e); err != nil && database.IsEtcdLoginRefused(said) {
			return database.Standing{Role: database.Peer}, nil
		} else if err != nil {
			return database.Standing{}, err
		}
		return database.ParseEtcdMemberStatus(output.String())
	case kind.SupportsReplication:
		server, started, err := r.findMemberServer(ctx, h, m)
		if err != nil {
			return database.Standing{}, err
		}
		e.Args = kind.ReplicationStatusCommand()
		if kind.IsInMemory() {
			login := r.findDatabaseLogin(ctx, node, server, started)
			e.Args, e.Env = login.ReplicationStatusCommand(), login.Env
		}
		if _, err := r.execInDatabaseContainer(ctx, node, server, e); err != nil {
			return database.Standing{}, err
		}
		standing, err := database.ParseReplicationStatus(output.String())
		if h.Target().Sandbox == nil {
			return standing, err
		}
		if standing.IsAlone && m.Role == database.Secondary {
			return database.Standing{}, fmt.Errorf("%w in a drill: the copy of %s has no replication settings",
				ports.ErrNotAskable, m.Service)
		}
		isOutsideGroup := standing.Role == database.Peer && standing.Fault != ""
		if m.Kind == database.MySQL && isOutsideGroup {
			return database.Standing{}, fmt.Errorf("%w in a drill: the group of %s has to be bootstrapped by hand",
				ports.ErrNotAskable, m.Service)
		}
		return standing, err
	}
	return database.Standing{}, ports.ErrNotAskable
}

// findMemberServer finds the running server of a replicated store's member on a host, and returns it with the details
// of its container.
func (r *Reader) findMemberServer(
	ctx context.Context, h host.Machine, m state.Membership,
) (state.LocalDatabase, engine.ContainerLaunchInfo, error) {
	found, err := h.FindDatabases(ctx, "")
	for _, server := range lists.Filter(found.Servers, func(s state.LocalDatabase) bool { return s.Kind == m.Kind }) {
		var started engine.ContainerLaunchInfo
		inspect := func(ctx context.Context, c *engine.Client) (err error) {
			started, err = c.InspectLaunchInfo(ctx, server.Container)
			return err
		}
		err = errors.Join(err, r.access.WithEngineClient(ctx, h.Target().Name, engineQueryTimeout, inspect))
		if cmp.Or(started.Service, started.Name) == m.Service {
			return server, started, nil
		}
	}
	return state.LocalDatabase{}, engine.ContainerLaunchInfo{}, cmp.Or(err, ports.ErrNoServer)
}
