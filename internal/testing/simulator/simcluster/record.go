package simcluster

import (
	"context"

	"github.com/moby/swarmkit/v2/manager/state/store"
)

func (l *login) WriteStateRecordCopy(ctx context.Context, _, _, text string) error {
	return l.do(ctx, "WriteRecordCopy", func(m *machine) error {
		m.records.RecordCopy = text
		return nil
	})
}

// RemoveRecordCopy removes a host's copy of the state record.
func (c *Cluster) RemoveRecordCopy(host string) {
	defer c.lock()()
	c.host(host).records.RecordCopy = ""
}

// SetSwarmLabel sets one label of the swarm.
func (c *Cluster) SetSwarmLabel(manager, name, value string) error {
	defer c.lock()()
	s, err := c.host(manager).managedSwarm()
	if err != nil {
		return err
	}
	record := s.record()
	if record.Spec.Annotations.Labels == nil {
		record.Spec.Annotations.Labels = map[string]string{}
	}
	record.Spec.Annotations.Labels[name] = value
	return s.Store.Update(func(tx store.Tx) error { return store.UpdateCluster(tx, record) })
}

// SwarmLabel returns the value of one of the swarm's labels, or "".
func (c *Cluster) SwarmLabel(manager, name string) (string, error) {
	defer c.lock()()
	s, err := c.host(manager).managedSwarm()
	if err != nil {
		return "", err
	}
	return s.record().Spec.Annotations.Labels[name], nil
}
