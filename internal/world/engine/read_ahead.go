package engine

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/keepalive"
)

// Stopping or starting a service consults its spec and the nodes several times, and each time is a round trip. One change of
// the swarm can share those reads. An outdated spec does no harm: its update is refused for its version, and is repeated with
// a new read.

// sharedReads holds the services and the nodes that one change of the swarm has read. Its methods accept nil.
type sharedReads struct {
	nodes []state.SwarmNode

	mu sync.Mutex
	// services holds each service as JSON, by name, until it is updated. Callers change what they have decoded.
	services       map[string]sharedService
	hasAllServices bool
}

type sharedService struct {
	id   string
	text json.RawMessage
}

type sharedReadsKey struct{}

// ReadAhead reads the nodes and the named services at once, or all services if none is named. Calls with the returned
// context share what it has read, so that context must not be used to wait for a change.
func (c *Client) ReadAhead(ctx context.Context, services ...string) (context.Context, error) {
	shared := &sharedReads{services: map[string]sharedService{}, hasAllServices: len(services) == 0}
	err := keepalive.Pipeline(ctx,
		func(ctx context.Context) error {
			_, err := c.readServices(ctx, "list services", shared, services...)
			return err
		},
		func(ctx context.Context) (err error) {
			shared.nodes, err = c.Nodes(ctx)
			return err
		})
	return context.WithValue(ctx, sharedReadsKey{}, shared), err
}

func sharedReadsOf(ctx context.Context) *sharedReads {
	shared, _ := ctx.Value(sharedReadsKey{}).(*sharedReads)
	return shared
}

// readServices returns the services whose names begin with one of some prefixes, or all services. It adds them to shared.
func (c *Client) readServices(
	ctx context.Context, what string, shared *sharedReads, prefixes ...string,
) ([]whole[swarm.Service], error) {
	byName := filters.NewArgs()
	for _, prefix := range prefixes {
		byName.Add("name", prefix)
	}
	filter, err := filters.ToJSON(byName)
	if err != nil {
		return nil, &Error{Call: what, Cause: err}
	}
	texts, err := read[[]json.RawMessage](ctx, c, what, "/services", url.Values{"filters": {filter}, "status": {"true"}})
	if err != nil {
		return nil, err
	}
	list := make([]whole[swarm.Service], len(texts))
	for i, text := range texts {
		if err := json.Unmarshal(text, &list[i]); err != nil {
			return nil, &Error{Call: what, Cause: err}
		}
		// The others may be in the middle of an update by another goroutine.
		if s := list[i].known; shared != nil && (len(prefixes) == 0 || slices.Contains(prefixes, s.Spec.Name)) {
			shared.mu.Lock()
			shared.services[s.Spec.Name] = sharedService{s.ID, text}
			shared.mu.Unlock()
		}
	}
	return list, nil
}

// service returns a service that has not been updated since it was read.
func (r *sharedReads) service(name string) (s whole[swarm.Service], isKnown bool) {
	if r == nil {
		return s, false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	known, isKnown := r.services[name]
	return s, isKnown && json.Unmarshal(known.text, &s) == nil
}

// forgetUpdated forgets the service that a request with a path is about to update.
func (r *sharedReads) forgetUpdated(path string) {
	if r == nil || !strings.HasPrefix(path, "/services/") {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hasAllServices = false
	maps.DeleteFunc(r.services, func(_ string, s sharedService) bool { return strings.Contains(path, s.id) })
}

// sharedServiceList returns at least the services that match some options. If any are named, it may return only those.
func (c *Client) sharedServiceList(
	ctx context.Context, what string, options swarm.ServiceListOptions, needed ...string,
) ([]swarm.Service, error) {
	if list, isKnown := sharedReadsOf(ctx).list(needed); isKnown {
		return list, nil
	}
	return callWith(ctx, c, what, c.api.ServiceList, options)
}

// list returns the known services, unless one is missing that is needed. Without names all are.
func (r *sharedReads) list(needed []string) (list []swarm.Service, isKnown bool) {
	if r == nil {
		return nil, false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	isMissing := func(name string) bool { return r.services[name].id == "" }
	if !r.hasAllServices && (len(needed) == 0 || slices.ContainsFunc(needed, isMissing)) {
		return nil, false
	}
	var err error
	list = make([]swarm.Service, len(r.services))
	for i, name := range slices.Sorted(maps.Keys(r.services)) {
		err = errors.Join(err, json.Unmarshal(r.services[name].text, &list[i]))
	}
	return list, err == nil
}
