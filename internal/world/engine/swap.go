package engine

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/api/types/versions"

	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// swapVersion is the first API version in which a service says what it may use of swap.
const swapVersion = "1.52"

// knowsSwap tells it of the engine that was asked last.
func (c *Client) knowsSwap() bool { return versions.GreaterThanOrEqualTo(c.newest, swapVersion) }

// swapOf reads a service's swap settings out of its spec, as the engine told it.
func swapOf(spec json.RawMessage) (swarmobjects.Swap, error) {
	var told struct {
		TaskTemplate struct{ Resources swarmobjects.Swap }
	}
	if len(spec) == 0 {
		return swarmobjects.Swap{}, nil
	}
	err := json.Unmarshal(spec, &told)
	return told.TaskTemplate.Resources, err
}

// withSwap is the text of a spec with the settings that the vendor's types lack.
func (c *Client) withSwap(spec *swarm.ServiceSpec, swap swarmobjects.Swap) (json.RawMessage, error) {
	text, err := json.Marshal(spec)
	if err != nil || swap == (swarmobjects.Swap{}) || !c.knowsSwap() {
		return text, err
	}
	type resources struct {
		*swarm.ResourceRequirements
		swarmobjects.Swap
	}
	changed, err := json.Marshal(resources{spec.TaskTemplate.Resources, swap})
	if err != nil {
		return nil, err
	}
	whole := fieldsOf(text)
	task := fieldsOf(whole["TaskTemplate"])
	task["Resources"] = changed
	if whole["TaskTemplate"], err = json.Marshal(task); err != nil {
		return nil, err
	}
	return json.Marshal(whole)
}

// createService makes a service as the engine's newest version takes it.
func (c *Client) createService(ctx context.Context, spec *swarm.ServiceSpec, swap swarmobjects.Swap, login string) error {
	text, err := c.withSwap(spec, swap)
	if err != nil {
		return &Error{Call: "create service " + spec.Name, Cause: err}
	}
	return c.do(ctx, "create service "+spec.Name, func(ctx context.Context) error {
		_, err := c.askWith(ctx, withLogin(login), http.MethodPost, "/services/create", nil, text)
		return err
	})
}

// withLogin are the headers that give a service its login to the registry, none for "".
func withLogin(login string) http.Header {
	header := http.Header{}
	if login != "" {
		header.Set(registry.AuthHeader, login)
	}
	return header
}

// replaceService gives a living service another spec. Without a login to the registry it keeps its own. The spec has a
// placement, though an empty one: a manager crashes if there is none, the tasks were made with one, and
// nothing else of them changes. So does each manager that leads next. How often it was updated with force
// stays as it is: another number would replace every container.
func (c *Client) replaceService(ctx context.Context, there swarm.Service, spec *swarm.ServiceSpec, swap swarmobjects.Swap, login string) error {
	if spec.TaskTemplate.Placement == nil {
		spec.TaskTemplate.Placement = &swarm.Placement{}
	}
	spec.TaskTemplate.ForceUpdate = there.Spec.TaskTemplate.ForceUpdate
	if len(there.Spec.TaskTemplate.Networks) > 0 {
		// The old field counts for nothing then, and a manager refuses an update that changes it alone.
		spec.Networks = there.Spec.Networks //nolint:staticcheck // older services have it
	}
	if err := c.keepHome(ctx, spec, &there.Spec); err != nil {
		return err
	}
	if err := keepStoppedIfAwaitingRestore(spec, &there.Spec); err != nil {
		return &Error{Call: "update service " + spec.Name, Cause: err}
	}
	text, err := c.withSwap(spec, swap)
	if err != nil {
		return &Error{Call: "update service " + spec.Name, Cause: err}
	}
	return c.updateServiceInSafeOrder(ctx, "update service "+spec.Name, there, *spec, text, login)
}
