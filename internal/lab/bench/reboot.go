package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/lab/ledgerclient"
)

// rebooter reboots the node of the ledger's database.
type rebooter struct {
	*swarm
	node   string
	config string // directory
	writer *ledgerclient.Writer
}

// measureReboot compares a database's downtime under apply -reboot with that in a plain reboot of its host.
func (s *server) measureReboot(ctx context.Context, r *report) error {
	node, err := s.lab.DeployLedger(ctx, func(line string) { s.say("  %s", line) })
	if err != nil {
		return err
	}
	config, err := s.initialize(ctx, "file://"+filepath.Join(s.dir, "repository"))
	if err != nil {
		return err
	}
	nodes, err := s.lab.Nodes()
	if err != nil {
		return err
	}
	b := &rebooter{swarm: s.swarm, node: node, config: config, writer: ledgerclient.StartWriter(ctx, nodes)}
	defer b.writer.Stop()
	var ours, plain []float64
	for range s.rounds() {
		byRequeen, err := b.downtime(ctx, "reboot by requeen", b.applyReboot)
		if err != nil {
			return err
		}
		byHand, err := b.downtime(ctx, "plain reboot", b.plainReboot)
		if err != nil {
			return err
		}
		ours, plain = append(ours, byRequeen), append(plain, byHand)
	}
	r.add(compared("downtime of a database in a reboot of its host", "s", ours, "a plain reboot", plain, &Bound{Max: 1.3}))
	return nil
}

// downtime returns the seconds for which one reboot interrupts the writes. It fails if a row is lost.
func (b *rebooter) downtime(ctx context.Context, name string, reboot func(context.Context) error) (float64, error) {
	before, err := b.lab.Shutdowns(b.node)
	if err := errors.Join(err, b.lab.WaitServices(ctx, "m1"), b.calm(ctx, calmIn)); err != nil {
		return 0, err
	}
	gap, err := b.writer.Downtime(ctx, func() error { return b.logged(name, func() error { return reboot(ctx) }) })
	if err != nil {
		return 0, err
	}
	after, err := b.lab.Shutdowns(b.node)
	if err == nil && after != before+1 {
		err = fmt.Errorf("%s: %s has rebooted %d times", name, b.node, after-before)
	}
	b.say("%s: no write for %.1f s", name, gap.Seconds())
	return rounded(gap.Seconds()), errors.Join(err, b.writer.Verify(ctx))
}

func (b *rebooter) applyReboot(ctx context.Context) error {
	_, err := b.requeen(ctx, b.config, nil, "apply", "-auto-approve", "-reboot", "-target", b.node)
	return err
}

// plainReboot constrains the database meanwhile, because Swarm could otherwise start it on an empty volume.
func (b *rebooter) plainReboot(ctx context.Context) error {
	if err := b.updateConstraint(ctx, "--constraint-add"); err != nil {
		return err
	}
	before, err := b.lab.Shutdowns(b.node)
	if err != nil {
		return err
	}
	if _, err := b.lab.Run(ctx, b.node, "systemctl --no-block reboot"); err != nil {
		return err
	}
	err = lab.WaitFor(ctx, backIn, b.node+" to shut down", func() (bool, error) {
		now, err := b.lab.Shutdowns(b.node)
		return now > before, err
	})
	if err != nil {
		return err
	}
	if err := b.writer.Verify(ctx); err != nil {
		return err
	}
	return b.updateConstraint(ctx, "--constraint-rm")
}

// updateConstraint does not restart the task, since its node meets the constraint.
func (b *rebooter) updateConstraint(ctx context.Context, flag string) error {
	const update = "docker service update -d --no-resolve-image %s node.hostname==%s %s"
	return b.onHost(ctx, fmt.Sprintf(update, flag, b.node, lab.LedgerDatabase))
}
