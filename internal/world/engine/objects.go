package engine

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/rules/specdiff"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// ErrTaken: something else has the name by now.
var ErrTaken = errors.New("another object has that name")

// Wanted is an object of a backup that a swarm is to have.
type Wanted struct {
	ID      string // in the backup
	As      string // the name that it gets, "" for its own
	Version uint64 // of the living service that it replaces, 0 for none
	// Replaces is the digest of that service's state.Spec. The swarm gives a service another version as an update of it
	// goes on.
	Replaces string
	// OtherSubnet lets the swarm choose the subnet of a network, and Subnets are others than its own.
	OtherSubnet bool
	Subnets     []string
	Home        state.Home // the node on which a service starts, "" for any
	Constraints []string   // the placement constraints that a service gets, nil for its own
	Image       string     // the reference that a service gets, "" for its own
}

// atOnce is how many objects are made side by side.
const atOnce = 8

// BringBack gives the swarm objects of one kind out of a backup. What it has with the same content
// is left alone.
func (c *Client) BringBack(ctx context.Context, held *swarmobjects.Objects, kind string, list []Wanted) error {
	now, err := c.Objects(ctx)
	if err != nil {
		return err
	}
	var waiting []string // they get their hostnames when they are released
	for _, s := range now.Services {
		if s.Spec.Labels[state.ScaleWaitsLabel] != "" {
			waiting = append(waiting, s.Spec.Name)
		}
	}
	now.Awake()
	held.NoSwap = !c.knowsSwap()
	starting := lists.Filter(held.Services, func(s swarm.Service) bool {
		isWanted := slices.ContainsFunc(list, func(w Wanted) bool { return w.ID == s.ID })
		return isWanted && !slices.Contains(waiting, s.Spec.Name)
	})
	if c.Hostnames, err = c.Hostnames.withSearchResults(ctx, lists.Map(starting, mountsToSearchForHostnames)...); err != nil {
		return err
	}
	bring := map[string]func(context.Context, *swarmobjects.Objects, *swarmobjects.Objects, Wanted) error{
		"network": c.bringNetwork, "config": c.bringConfig, "secret": c.bringSecret, "service": c.bringService,
	}[kind]
	if bring == nil {
		return fmt.Errorf("a %s can't be restored on its own", kind)
	}
	own, others := OwnFirst(held, kind, list)
	for _, turn := range [][]Wanted{own, others} {
		if err := sideBySide(ctx, turn, func(w Wanted) error { return bring(ctx, held, now, w) }); err != nil {
			return err
		}
	}
	return nil
}

// OwnFirst parts what is made first from what comes after it. A swarm that chooses a subnet or a port takes the first
// free one, which may be that of a network or a service still to be made.
func OwnFirst(held *swarmobjects.Objects, kind string, list []Wanted) (own, others []Wanted) {
	for _, w := range list {
		if w.OtherSubnet || kind == "service" && slices.ContainsFunc(held.Services, func(s swarm.Service) bool { return s.ID == w.ID && getsPort(&s.Spec) }) {
			others = append(others, w)
		} else {
			own = append(own, w)
		}
	}
	return own, others
}

// getsPort tells whether a swarm chooses a port for a service.
func getsPort(spec *swarm.ServiceSpec) bool {
	return spec.EndpointSpec != nil && slices.ContainsFunc(spec.EndpointSpec.Ports, func(p swarm.PortConfig) bool {
		return p.PublishedPort == 0 && p.PublishMode != swarm.PortConfigPublishModeHost
	})
}

func sideBySide(ctx context.Context, list []Wanted, bring func(Wanted) error) error {
	return firstError(parallel.Map(list, atOnce, func(w Wanted) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		return bring(w)
	}))
}

// firstError says how many others there are: hundreds of one cause are one.
func firstError(errs []error) error {
	errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	if len(errs) > 1 {
		return fmt.Errorf("%w; and %d more could not be created", errs[0], len(errs)-1)
	}
	if len(errs) == 1 {
		return errs[0]
	}
	return nil
}

func (c *Client) bringSecret(ctx context.Context, held, now *swarmobjects.Objects, w Wanted) error {
	i := slices.IndexFunc(held.Secrets, func(s swarm.Secret) bool { return s.ID == w.ID })
	if i < 0 {
		return notHeld("secret", w)
	}
	spec := held.Secrets[i].Spec
	if w.As != "" {
		spec.Name = w.As
	}
	if at := slices.IndexFunc(now.Secrets, func(s swarm.Secret) bool { return s.Spec.Name == spec.Name }); at >= 0 {
		same, err := c.SameSecret(ctx, now.Secrets[at], spec.Data)
		if err == nil && !same {
			err = taken("secret", spec.Name)
		}
		return err
	}
	return c.do(ctx, "create secret "+spec.Name, func(ctx context.Context) error {
		_, err := c.api.SecretCreate(ctx, spec)
		return err
	})
}

func (c *Client) bringConfig(ctx context.Context, held, now *swarmobjects.Objects, w Wanted) error {
	i := slices.IndexFunc(held.Configs, func(s swarm.Config) bool { return s.ID == w.ID })
	if i < 0 {
		return notHeld("config", w)
	}
	spec := held.Configs[i].Spec
	if w.As != "" {
		spec.Name = w.As
	}
	if at := slices.IndexFunc(now.Configs, func(s swarm.Config) bool { return s.Spec.Name == spec.Name }); at >= 0 {
		if !bytes.Equal(now.Configs[at].Spec.Data, spec.Data) {
			return taken("config", spec.Name)
		}
		return nil
	}
	return c.do(ctx, "create config "+spec.Name, func(ctx context.Context) error {
		_, err := c.api.ConfigCreate(ctx, spec)
		return err
	})
}

func (c *Client) bringNetwork(ctx context.Context, held, now *swarmobjects.Objects, w Wanted) error {
	i := slices.IndexFunc(held.Networks, func(n network.Inspect) bool { return n.ID == w.ID })
	if i < 0 {
		return notHeld("network", w)
	}
	n := held.Networks[i]
	subnets := swarmobjects.NetworkSpec(n).Subnets
	if w.OtherSubnet || len(w.Subnets) > 0 {
		subnets = w.Subnets
	}
	if at := slices.IndexFunc(now.Networks, func(o network.Inspect) bool { return o.Name == n.Name }); at >= 0 {
		if !sameNetwork(n, now.Networks[at]) || !sameSubnets(subnets, now.Networks[at]) {
			return taken("network", n.Name)
		}
		return nil
	}
	for _, o := range now.Networks { // a manager would take it, and never start what is in it
		if subnet := state.FirstOverlappingSubnet(subnets, swarmobjects.NetworkSpec(o).Subnets); subnet != "" {
			return &Error{Call: "create network " + n.Name, Kind: ErrTaken,
				Cause: fmt.Errorf("network %s was created after the plan was made, and uses the subnet %s", o.Name, subnet)}
		}
	}
	return c.do(ctx, "create network "+n.Name, func(ctx context.Context) error {
		_, err := c.api.NetworkCreate(ctx, n.Name, swarmobjects.NetworkRequest(n, subnets))
		return err
	})
}

// sameSubnets tells whether a living network has the subnets that are wanted, if any. One that the swarm has
// not allocated yet has none.
func sameSubnets(wanted []string, there network.Inspect) bool {
	is := swarmobjects.NetworkSpec(there).Subnets
	return len(wanted) == 0 || len(is) == 0 || state.SameSubnets(wanted, is)
}

func (c *Client) bringService(ctx context.Context, held, now *swarmobjects.Objects, w Wanted) error {
	i := slices.IndexFunc(held.Services, func(s swarm.Service) bool { return s.ID == w.ID })
	if i < 0 || held.Unreadable[w.ID] != "" {
		return notHeld("service", w)
	}
	was := withImage(held.Services[i], w.Image)
	if len(w.Constraints) > 0 {
		setConstraints(&was.Spec, w.Constraints)
	}
	restored := *was
	if held.Finished[was.Spec.Name] && was.Spec.Mode.Replicated != nil { // a new task would do its work a second time
		restored.Spec.Mode.Replicated = &swarm.ReplicatedService{Replicas: new(uint64)}
	}
	spec, err := held.For(now, &restored)
	if err != nil {
		return &Error{Call: "create service " + was.Spec.Name, Cause: err}
	}
	c.Hostnames.setServiceHostnameFromData(spec)
	if w.Home != "" {
		setConstraints(spec, state.WithHome(placedBy(spec), w.Home))
	}
	at := slices.IndexFunc(now.Services, func(s swarm.Service) bool { return s.Spec.Name == spec.Name })
	switch {
	case at < 0 && w.Version != 0:
		return &Error{Call: "update service " + spec.Name, Kind: ErrTaken,
			Cause: errors.New("it was removed in the meantime")}
	case at < 0:
		return c.createService(ctx, spec, held.Swap[was.ID], held.RegistryAuth[was.ID])
	case sameService(held, was, now, &now.Services[at]), sameService(held, &restored, now, &now.Services[at]):
		return nil
	case w.Replaces == state.AnySpec:
	case w.Version != now.Services[at].Version.Index && (w.Replaces == "" || now.ServiceSpec(&now.Services[at]).Digest() != w.Replaces):
		return taken("service", spec.Name)
	}
	there, err := c.service(ctx, "update service "+spec.Name, spec.Name) // as it is, also where it is to wake up
	if err != nil {
		return err
	}
	if there.Version != now.Services[at].Version {
		return &Error{Call: "update service " + spec.Name, Kind: ErrVersionConflict,
			Cause: errors.New("it has just been changed")}
	}
	return c.replaceService(ctx, there, spec, held.Swap[was.ID], loginFor(repositoryOf(spec), repositoryOf(&there.Spec), held.RegistryAuth[was.ID]))
}

// setConstraints gives a spec other constraints, in a copy of its placement.
func setConstraints(spec *swarm.ServiceSpec, constraints []string) {
	changed := *cmp.Or(spec.TaskTemplate.Placement, &swarm.Placement{})
	changed.Constraints, spec.TaskTemplate.Placement = slices.Clone(constraints), &changed
}

// withImage returns a copy of a service with another image, or for "" with its own.
func withImage(s swarm.Service, image string) *swarm.Service {
	if own := s.Spec.TaskTemplate.ContainerSpec; own != nil && image != "" {
		container := *own
		container.Image, s.Spec.TaskTemplate.ContainerSpec = image, &container
	}
	return &s
}

// nobody is a login without a name. A registry refuses the one of another registry, also where it asks for none.
const nobody = "e30="

// loginFor is the login that a service gets with an image of one repository in the place of another's, "" to keep its own.
func loginFor(repository, now, held string) string {
	switch {
	case repository == now:
		return ""
	case held == "" && state.ImageRegistry(repository) != state.ImageRegistry(now):
		return nobody
	}
	return held
}

// repositoryOf is the name of a service's image without its tag and digest.
func repositoryOf(spec *swarm.ServiceSpec) string {
	if spec.TaskTemplate.ContainerSpec == nil {
		return ""
	}
	return state.ImageRepository(spec.TaskTemplate.ContainerSpec.Image)
}

// sameService compares two services as a plan does.
func sameService(held *swarmobjects.Objects, a *swarm.Service, now *swarmobjects.Objects, b *swarm.Service) bool {
	was, is := held.ServiceSpec(a), now.ServiceSpec(b)
	return len(is.DanglingSince(was)) == 0 && same(was, is, func(path string) bool { return path != "force-update" })
}

// sameNetwork compares a network of a backup with a living one as a plan does.
func sameNetwork(held, there network.Inspect) bool {
	if there.Driver != "overlay" && len(there.Options) == 0 { // a swarm tells none of a network that it has not allocated yet, or that each node allocates
		there.Options = held.Options
	}
	there.Driver = cmp.Or(there.Driver, held.Driver)
	return same(swarmobjects.NetworkSpec(held), swarmobjects.NetworkSpec(there), func(path string) bool { return !strings.HasPrefix(path, "labels.") })
}

// same tells whether nothing differs that counts.
func same(a, b state.Spec, counts func(path string) bool) bool {
	return !slices.ContainsFunc(specdiff.Compare([]state.Spec{a}, []state.Spec{b}), func(o specdiff.Object) bool {
		return slices.ContainsFunc(o.Fields, func(f specdiff.Field) bool { return counts(f.Path) })
	})
}

func notHeld(kind string, w Wanted) error {
	return fmt.Errorf("the backup has no %s %s", kind, w.ID)
}

func taken(kind, name string) error {
	return &Error{Call: "create " + kind + " " + name, Kind: ErrTaken,
		Cause: fmt.Errorf("a %s %s with different content was created or changed after the plan was made", kind, name)}
}

// What an engine says of an update that it refuses: of a secret's value, and of its version.
const (
	otherValue   = "only updates to labels are allowed"
	otherVersion = "update out of sequence"
)

// SameSecret tells whether a living secret has a value. No engine tells a value, but each refuses to
// change one: it is asked for an update of a version that no object has, which changes nothing, and
// says first what is wrong with the value.
func (c *Client) SameSecret(ctx context.Context, s swarm.Secret, value []byte) (bool, error) {
	if len(value) == 0 { // of a driver's
		return true, nil
	}
	err := c.do(ctx, "compare secret "+s.Spec.Name, func(ctx context.Context) error {
		return c.api.SecretUpdate(ctx, s.ID, swarm.Version{}, swarm.SecretSpec{Annotations: s.Spec.Annotations, Data: value})
	})
	switch {
	case err == nil:
		return true, nil
	case strings.Contains(strings.ToLower(err.Error()), otherValue):
		return false, nil
	case strings.Contains(strings.ToLower(err.Error()), otherVersion):
		return true, nil
	}
	return false, err
}

// Compared tells what the swarm holds beside what a backup does. The values of secrets are compared for
// those of the backup that secrets names, each with the living one that it gives; of a value nothing is
// in what it tells.
func (c *Client) Compared(ctx context.Context, held *swarmobjects.Objects, secrets func(held, live []state.Spec) map[string]string) (was, is []state.Spec, err error) {
	now, err := c.Objects(ctx)
	if err != nil {
		return nil, nil, err
	}
	if len(held.ClusterVolumes) > 0 {
		if now.ClusterVolumes, err = c.clusterVolumes(ctx); err != nil {
			return nil, nil, err
		}
	}
	held.NoSwap = !c.knowsSwap()
	was, is = held.Specs(), now.Awake().Specs()
	if err := c.ownNetworks(ctx, is); err != nil {
		return nil, nil, err
	}
	names := secrets(was, is)
	other := map[string]bool{} // by ID
	for _, old := range held.Secrets {
		at := slices.IndexFunc(now.Secrets, func(s swarm.Secret) bool { return s.Spec.Name == names[old.Spec.Name] })
		if at < 0 || now.Secrets[at].ID == old.ID {
			continue // one can't be changed: the same ID is the same value
		}
		same, err := c.SameSecret(ctx, now.Secrets[at], old.Spec.Data)
		if err != nil {
			return nil, nil, err
		}
		other[old.ID], other[now.Secrets[at].ID] = !same, !same
	}
	for _, list := range [][]state.Spec{was, is} {
		for _, s := range list {
			if s.Kind == "secret" {
				delete(s.Fields, "data")
				if other[s.ID] {
					s.Fields["data"] = state.SpecField{SHA256: s.ID}
				}
			}
		}
	}
	return was, is, nil
}
