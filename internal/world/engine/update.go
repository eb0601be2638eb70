package engine

import (
	"context"
	"errors"
	"maps"
	"net/url"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/state"
)

// JoinTokens asks a manager for the swarm's join tokens. The caller must
// neither log nor store them.
func (c *Client) JoinTokens(ctx context.Context) (worker, manager string, err error) {
	cluster, err := call(ctx, c, "get join tokens", c.api.SwarmInspect)
	if err != nil {
		return "", "", err
	}
	return cluster.JoinTokens.Worker, cluster.JoinTokens.Manager, nil
}

// RotateJoinTokens makes both join tokens anew; the old ones join nobody any
// more. ErrVersionConflict says that the swarm kept changing and nothing was
// rotated.
func (c *Client) RotateJoinTokens(ctx context.Context) error {
	flags := swarm.UpdateFlags{RotateWorkerToken: true, RotateManagerToken: true}
	return c.updateSwarm(ctx, "rotate join tokens", flags, func(*swarm.Spec) error { return nil })
}

// RotateUnlockKey makes the unlock key anew; UnlockKey tells it. A manager that
// can't be reached keeps the old one until it has heard of it. On a swarm that
// is not auto-locked it is ErrNotAutolocked: engines do nothing there and say
// that it went well.
func (c *Client) RotateUnlockKey(ctx context.Context) error {
	return c.rotateUnlockKey(ctx, func(*swarm.Spec) error { return nil })
}

// RotateUnlockKeyOnce is RotateUnlockKey, at most once for a recovery: the update
// that makes the key also labels the swarm with the recovery's ID, and a swarm
// that has it is left alone.
func (c *Client) RotateUnlockKeyOnce(ctx context.Context, recovery string) error {
	return c.rotateUnlockKey(ctx, func(spec *swarm.Spec) error {
		if strings.HasPrefix(spec.Labels[state.UnlockKeyLabel], recovery+" ") {
			return errUnchanged
		}
		if spec.Labels == nil {
			spec.Labels = make(map[string]string)
		}
		spec.Labels[state.UnlockKeyLabel] = recovery + state.KeyRotated
		return nil
	})
}

func (c *Client) rotateUnlockKey(ctx context.Context, change func(*swarm.Spec) error) error {
	flags := swarm.UpdateFlags{RotateManagerUnlockKey: true}
	const what = "rotate unlock key"
	return c.updateSwarm(ctx, what, flags, func(spec *swarm.Spec) error {
		if !spec.EncryptionConfig.AutoLockManagers {
			return &Error{Call: what, Kind: ErrNotAutolocked, Cause: errors.New("it has no unlock key to rotate")}
		}
		return change(spec)
	})
}

// UpdateSwarm changes what the change and the labels name and keeps the rest, the count of CA
// rotations and the external CAs among it. A change that changes nothing is not
// sent. ErrVersionConflict says that the swarm kept changing meanwhile and
// nothing was done.
func (c *Client) UpdateSwarm(ctx context.Context, change state.SwarmChange, labels map[string]string) error {
	return c.updateSwarm(ctx, "update swarm", swarm.UpdateFlags{}, func(spec *swarm.Spec) error {
		if !changeSwarm(spec, change, labels) {
			return errUnchanged
		}
		return nil
	})
}

// ChangeLabel changes one label of the swarm's spec from what it is to what change makes
// of it, "" where it is not there; or nothing where write is false. ErrVersionConflict
// says that the swarm kept changing meanwhile and nothing was done.
func (c *Client) ChangeLabel(ctx context.Context, label string, change func(value string) (next string, write bool)) error {
	return c.updateSwarm(ctx, "change a label of the swarm", swarm.UpdateFlags{}, func(spec *swarm.Spec) error {
		next, write := change(spec.Labels[label])
		if !write || !changeSwarm(spec, state.SwarmChange{}, map[string]string{label: next}) {
			return errUnchanged
		}
		return nil
	})
}

// ChangeLabels sets the labels that change returns for the swarm's current ones, in one update. It removes those
// whose new value is "".
func (c *Client) ChangeLabels(ctx context.Context, change func(current map[string]string) map[string]string) error {
	return c.updateSwarm(ctx, "change the labels of the swarm", swarm.UpdateFlags{}, func(spec *swarm.Spec) error {
		labels := map[string]string{}
		maps.Copy(labels, spec.Labels)
		for name, value := range change(spec.Labels) {
			if labels[name] = value; value == "" {
				delete(labels, name)
			}
		}
		if maps.Equal(labels, spec.Labels) {
			return errUnchanged
		}
		spec.Labels = labels
		return nil
	})
}

// changeSwarm puts the change into the spec and tells whether it differs now.
func changeSwarm(spec *swarm.Spec, s state.SwarmChange, labels map[string]string) bool {
	changed := false
	for k, v := range labels {
		if old, there := spec.Labels[k]; there && old == v {
			continue
		}
		if spec.Labels == nil {
			spec.Labels = make(map[string]string)
		}
		spec.Labels[k], changed = v, true
	}
	if limit := s.TaskHistoryLimit; limit != nil && spec.Orchestration.TaskHistoryRetentionLimit == nil {
		spec.Orchestration.TaskHistoryRetentionLimit, changed = limit, true
	} else if limit != nil {
		changed = set(spec.Orchestration.TaskHistoryRetentionLimit, limit) || changed
	}
	for _, differs := range []bool{
		set(&spec.EncryptionConfig.AutoLockManagers, s.Autolock),
		set(&spec.CAConfig.NodeCertExpiry, s.CertExpiry),
		set(&spec.Raft.SnapshotInterval, s.SnapshotInterval),
		set(&spec.Raft.LogEntriesForSlowFollowers, s.LogEntriesForSlowFollowers),
		set(&spec.Raft.HeartbeatTick, s.HeartbeatTick),
		set(&spec.Raft.ElectionTick, s.ElectionTick),
		set(&spec.Dispatcher.HeartbeatPeriod, s.DispatcherHeartbeat),
	} {
		changed = changed || differs
	}
	return changed
}

// set takes over the wanted value where there is one, and tells whether that
// made a difference.
func set[T comparable](value, wanted *T) bool {
	if wanted == nil || *value == *wanted {
		return false
	}
	*value = *wanted
	return true
}

// errUnchanged is a change's word that nothing needs to be sent.
var errUnchanged = errors.New("nothing to change")

// updateSwarm sends the whole spec with the change in it, as the API wants it:
// what is left out goes back to its default.
func (c *Client) updateSwarm(ctx context.Context, what string, flags swarm.UpdateFlags, change func(*swarm.Spec) error) error {
	return twice(func() error {
		cluster, err := read[whole[swarm.Swarm]](ctx, c, what, "/swarm", nil)
		if err != nil {
			return err
		}
		spec := cluster.known.Spec
		if err := change(&spec); errors.Is(err, errUnchanged) {
			return nil
		} else if err != nil {
			return err
		}
		return write(ctx, c, what, "/swarm/update", cluster.known.Version, url.Values{
			"rotateWorkerToken":      {strconv.FormatBool(flags.RotateWorkerToken)},
			"rotateManagerToken":     {strconv.FormatBool(flags.RotateManagerToken)},
			"rotateManagerUnlockKey": {strconv.FormatBool(flags.RotateManagerUnlockKey)},
		}, cluster.spec, spec)
	})
}

// twice reads and writes once more where somebody wrote in between. More is for
// the caller to decide.
func twice(readAndWrite func() error) error {
	err := readAndWrite()
	if errors.Is(err, ErrVersionConflict) {
		err = readAndWrite()
	}
	return err
}
