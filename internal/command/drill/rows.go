package drill

import (
	"context"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// rowCheck is the sandbox for the steps that compare rows before any client can change them.
type rowCheck struct {
	*drillRun
	shape               apply.Shape
	clients, containers []string
	abort               context.CancelCauseFunc // ends the restore when the sandbox fails
}

// planRowCheck returns a restore with those steps, if the application has clients of a database.
func (d *drillRun) planRowCheck(p *plan.Plan, abort context.CancelCauseFunc) (*plan.Plan, ports.Drill) {
	c := &rowCheck{drillRun: d, clients: d.subject.Clients(), abort: abort}
	if len(c.clients) == 0 {
		return p, nil
	}
	c.shape = apply.Shape{Cluster: p.Cluster, Node: d.proof.Node, Host: state.Host{MachineID: d.sandbox.Host().Target().Sandbox.ID}}
	p, c.containers = p.WithRowCheck(c.clients)
	return p, c
}

func (c *rowCheck) HoldClients(ctx context.Context) error {
	return c.abortOn(c.world.Drills.HoldServices(ctx, c.shape, c.clients))
}

// CheckRows leaves a server that can't be counted alone for later, as it does SQLite files.
func (c *rowCheck) CheckRows(ctx context.Context) {
	c.await(ctx, c.patience()/2, func() *objection { return c.checkRows(ctx, state.SQLite) }) // check reports it again
}

func (c *rowCheck) StartClients(ctx context.Context) error {
	err := c.world.Drills.HoldServices(ctx, c.shape, nil)
	if err == nil && len(c.containers) > 0 {
		_, err = c.world.Scaling.StartContainers(ctx, c.shape, c.containers) // the restore reports each that does not run
	}
	return c.abortOn(err)
}

func (c *rowCheck) abortOn(err error) error {
	if err != nil {
		c.abort(err)
	}
	return err
}

type databaseKey struct{ application, source, kind, name string }

// checkRows compares each database with the backup's record, once. It skips those of one kind.
func (d *drillRun) checkRows(ctx context.Context, skippedKind string) *objection {
	for _, held := range d.subject.Backup.Data {
		for _, db := range lists.Filter(held.Contents, func(db state.Contents) bool { return db.Kind != skippedKind }) {
			key := databaseKey{held.Application, held.ID(), db.Kind, db.Name}
			if _, isCounted := d.compared[key]; !isCounted {
				c, err := d.world.Drills.CheckContents(ctx, d.proof.Node, held, db)
				if err != nil {
					return &objection{result: state.NotJudged, reason: "the tables of " + held.ID() + " can't be counted", log: []string{workspace.DescribeError(err)}}
				}
				d.compared[key] = c
			}
			if lack := d.compared[key].Lack; lack != "" {
				return failureOf(lack) // not certain: the record was made after the copy
			}
		}
	}
	return nil
}

// checked describes the content that a drill without objections has found, or returns "". That of upstreams does not count.
func (d *drillRun) checked() string {
	var parts []string
	for _, name := range d.subject.Own {
		counts, owner := map[string]int{}, ""
		if name != d.Application {
			owner = " of " + name
		}
		for db, c := range d.compared {
			store := d.subject.Backup.ReplicatedStoreOf(db.source)
			if isCountedOnce := store == nil || !store.IsShown() || store[0].ID() == db.source; db.application == name && isCountedOnce {
				counts["table"], counts["key"] = counts["table"]+c.Tables, counts["key"]+c.Keys
			}
		}
		for _, unit := range lists.Filter([]string{"table", "key"}, func(unit string) bool { return counts[unit] > 0 }) {
			parts = append(parts, words.Count(counts[unit], unit, unit+"s")+owner)
		}
	}
	if d.Text != "" {
		parts = append(parts, "its page")
	}
	return words.Some(parts)
}
