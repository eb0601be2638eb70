package engine

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/state"
)

// QuiesceService takes every task of a service away, and records in the same update,
// in a label of the service's own, what scale it is to have: a replicated one is scaled
// to 0, a global one gets a placement constraint that no node fulfils. A service that
// carries the label already keeps what it says, whoever wrote it. A job is refused, and so
// is a service whose update was stopped halfway, or is under way (ErrUpdating). scale is what
// the label says then. known is what it was when the service was brought to rest before, "" if it was
// not: somebody may have replaced its labels since.
func (c *Client) QuiesceService(ctx context.Context, name, known string) (scale string, err error) {
	found, err := c.service(ctx, takingAway, name)
	if err == nil {
		err = c.stoppedHalfway(ctx, found)
	}
	if err == nil {
		err = c.startsAgain(ctx, found)
	}
	if err != nil {
		return "", err
	}
	return c.takeAway(ctx, name, known)
}

const takingAway = "scale a service to zero"

// takeAway is QuiesceService, however the service's last update went.
func (c *Client) takeAway(ctx context.Context, name, known string) (scale string, err error) {
	found, err := c.service(ctx, takingAway, name)
	if err != nil {
		return "", err
	}
	home := recordedHome(found)
	if home == "" {
		if home, err = c.homeOf(ctx, found); err != nil {
			return "", err
		}
	}
	err = c.updateService(ctx, takingAway, name, func(found swarm.Service) (spec swarm.ServiceSpec, err error) {
		spec = found.Spec
		if scale, err = rest(&spec, cmp.Or(recordedScale(found), known)); err == nil && home != "" {
			stayOn(&spec, home)
		}
		return spec, err
	})
	return scale, err
}

// rest keeps every task of a service away. recorded is what it is to have again by what is known, and
// scale what the spec says of that afterwards.
func rest(spec *swarm.ServiceSpec, recorded string) (scale string, err error) {
	_, labelled := spec.Labels[state.ScaleLabel]
	bare := false
	switch m := spec.Mode; {
	case m.Replicated != nil:
		var have uint64
		if m.Replicated.Replicas != nil {
			have = *m.Replicated.Replicas
		}
		if labelled && have == 0 {
			return recorded, errUnchanged
		}
		if scale = recorded; scale == "" || !isStoppedOrPartlyStarted(spec) { // somebody gave it a scale since
			scale = state.ScaleValue(have)
		}
		none := uint64(0)
		m.Replicated.Replicas = &none
	case m.Global != nil:
		if scale = state.ScaleGlobal; labelled && constrained(spec) {
			return scale, errUnchanged
		}
		if !constrained(spec) {
			if spec.TaskTemplate.Placement == nil {
				spec.TaskTemplate.Placement, bare = &swarm.Placement{}, true
			}
			p := spec.TaskTemplate.Placement
			p.Constraints = append(slices.Clone(p.Constraints), state.ScaleConstraint)
		}
	default:
		return "", fmt.Errorf("%s is a job: it has no replica count to restore", spec.Name)
	}
	if spec.Labels == nil {
		spec.Labels = map[string]string{}
	}
	spec.Labels[state.ScaleLabel] = scale
	if bare {
		spec.Labels[state.NoPlacementLabel] = "true"
	}
	return scale, nil
}

// recordedScale is the scale that a service is to have again, "" if none is recorded. The label says
// it, or else formerScale.
func recordedScale(s swarm.Service) string {
	if scale, labelled := s.Spec.Labels[state.ScaleLabel]; labelled {
		return scale
	}
	return formerScale(s)
}

// formerScale is what the spec before records of a service at rest whose labels somebody has replaced,
// "" if it has none. One that waited for its data is left to its restore, which has a record of its own.
func formerScale(s swarm.Service) string {
	_, labelled := s.Spec.Labels[state.ScaleLabel]
	former := s.PreviousSpec
	if labelled || former == nil || !resting(&s.Spec) || !resting(former) || former.Labels[state.ScaleWaitsLabel] != "" {
		return ""
	}
	return former.Labels[state.ScaleLabel]
}

// ResumeService gives a service the scale that its label records. One that is at rest and has
// lost the label gets what the spec before says, or else scale, which whoever brought it to rest
// remembers ("" if he doesn't). A scale that somebody gave the service meanwhile stays. A service
// that waits for its data is left alone: ReleaseService lets it run again.
//
// It takes three updates, since docker service rollback leads to the spec before the last
// one. The first gives the scale back and keeps the label, so that a run which is cut
// there is found by the next plan, and the second removes the label. The third changes
// nothing, and leaves no older spec in which the service is at rest.
//
// A service that is tied to the node that has its data is untied by the second, once its tasks run there.
// Until then the label stays as well: call it again when they do.
func (c *Client) ResumeService(ctx context.Context, name, scale string) error {
	found, err := c.service(ctx, scalingBack, name)
	if err != nil || found.Spec.Labels[state.ScaleWaitsLabel] != "" {
		return err
	}
	home, err := c.formerHome(ctx, found)
	if err != nil {
		return err
	}
	return c.resume(ctx, name, scale, home)
}

const scalingBack = "scale a service back up"

// resume gives a service its scale back. Its tasks start on the node home, "" for any.
func (c *Client) resume(ctx context.Context, name, scale string, home state.Home) error {
	home, err := c.whereNow(ctx, home)
	if err != nil {
		return err
	}
	began := false
	err = c.updateService(ctx, scalingBack, name, func(found swarm.Service) (swarm.ServiceSpec, error) {
		spec := found.Spec
		if had := cmp.Or(recordedScale(found), scale); had != "" && had != state.ScaleValue(0) && isStoppedOrPartlyStarted(&spec) {
			if spec.Labels == nil {
				spec.Labels = map[string]string{}
			}
			spec.Labels[state.ScaleLabel] = had
		}
		err := scaleBack(&spec)
		if err == nil {
			began = true
			stayOn(&spec, home)
		}
		return spec, err
	})
	if err != nil {
		return err
	}
	if home != "" {
		if back, err := c.backHome(ctx, name, began); err != nil {
			return err
		} else if !back { // the scale is its owner's again, who may set another one
			return c.rescale(ctx, scalingBack, name, func(spec *swarm.ServiceSpec) error {
				if _, there := spec.Labels[state.ScaleLabel]; !there {
					return errUnchanged
				}
				delete(spec.Labels, state.ScaleLabel)
				return nil
			})
		}
	}
	return c.dropLabel(ctx, scalingBack, name, state.ScaleLabel)
}

func scaleBack(spec *swarm.ServiceSpec) error {
	value, recorded := spec.Labels[state.ScaleLabel]
	if !recorded || !isStoppedOrPartlyStarted(spec) {
		return errUnchanged
	}
	replicas, _, ok := state.ParseScale(value)
	if !ok {
		return fmt.Errorf("the label %s of %s is %q, which is not a valid scale: "+
			"set the right replica count (docker service scale), and remove the label", state.ScaleLabel, spec.Name, value)
	}
	if m := spec.Mode.Replicated; m != nil {
		m.Replicas = &replicas
	}
	if p := spec.TaskTemplate.Placement; p != nil {
		p.Constraints = slices.DeleteFunc(slices.Clone(p.Constraints), func(s string) bool { return s == state.ScaleConstraint || state.IsSlotConstraint(s) })
		if spec.Labels[state.NoPlacementLabel] != "" && len(p.Constraints) == 0 {
			spec.TaskTemplate.Placement = nil
		}
	}
	delete(spec.Labels, state.NoPlacementLabel)
	delete(spec.Labels, state.ScaleWaitsLabel)
	return nil
}

// dropLabel removes a label of requeen's from a service, and then from the spec to which
// docker service rollback leads, by an update that changes nothing. Overridden update settings go with the label.
func (c *Client) dropLabel(ctx context.Context, what, name, label string) error {
	err := c.rescale(ctx, what, name, func(spec *swarm.ServiceSpec) error {
		if _, there := spec.Labels[label]; !there && (label != state.ScaleLabel || homeIn(spec) == "") {
			return errUnchanged
		}
		delete(spec.Labels, label)
		if label == state.ScaleLabel {
			stayOn(spec, "")
		}
		return nil
	})
	if err == nil {
		err = c.undoStopFirstOverrideIfSettled(ctx, name)
	}
	if err != nil {
		return err
	}
	return c.updateService(ctx, what, name, func(found swarm.Service) (swarm.ServiceSpec, error) {
		if !formerAtRest(found) {
			return found.Spec, errUnchanged
		}
		return found.Spec, nil
	})
}

// resting tells whether a spec keeps every task of its service away.
func resting(spec *swarm.ServiceSpec) bool {
	if m := spec.Mode.Replicated; m != nil {
		return m.Replicas == nil || *m.Replicas == 0
	}
	return constrained(spec)
}

// marked tells whether a spec has anything in it that requeen puts there while a service
// is at rest or its tasks are replaced.
func marked(spec *swarm.ServiceSpec) bool {
	_, scale := spec.Labels[state.ScaleLabel]
	_, waits := spec.Labels[state.ScaleWaitsLabel]
	return scale || waits || homeIn(spec) != "" || constrained(spec) || hasStopFirstOverride(spec)
}

// formerAtRest tells whether docker service rollback would bring a rest back that is over.
func formerAtRest(s swarm.Service) bool {
	return s.PreviousSpec != nil && marked(s.PreviousSpec) && !marked(&s.Spec)
}

func constrained(spec *swarm.ServiceSpec) bool {
	p := spec.TaskTemplate.Placement
	return p != nil && slices.Contains(p.Constraints, state.ScaleConstraint)
}

// rescale reads a service, changes its spec and writes it.
func (c *Client) rescale(ctx context.Context, what, name string, change func(*swarm.ServiceSpec) error) error {
	return c.updateService(ctx, what, name, func(found swarm.Service) (swarm.ServiceSpec, error) {
		spec := found.Spec
		err := change(&spec)
		return spec, err
	})
}

// updateService reads a service and writes the spec that is made of it; errUnchanged
// leaves it alone.
func (c *Client) updateService(ctx context.Context, what, name string, next func(swarm.Service) (swarm.ServiceSpec, error)) error {
	return twice(func() error {
		found, err := c.wholeService(ctx, what, name)
		if err != nil {
			return err
		}
		current := found.known
		current.Spec = swarm.ServiceSpec{} // decoded again, since next changes the other copy in place
		if err := json.Unmarshal(found.spec, &current.Spec); err != nil {
			return &Error{Call: what, Cause: err}
		}
		spec, err := next(found.known)
		if errors.Is(err, errUnchanged) {
			return nil
		} else if err != nil {
			return &Error{Call: what, Cause: err}
		}
		text, err := carry(found.spec, spec)
		if err != nil {
			return &Error{Call: what, Cause: err}
		}
		return c.updateServiceInSafeOrder(ctx, what, current, spec, text, "")
	})
}
