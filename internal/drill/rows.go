package drill

import (
	"context"
	"slices"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/operation"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// databasesFirst changes a restore so that rows are compared before any client can change them. The run needs the
// returned sink. A server that can't be counted alone is counted later, as SQLite files are.
func (d *drillRun) databasesFirst(ctx context.Context, p *plan.Plan, abort context.CancelCauseFunc) apply.Sink {
	clients, show := d.subject.Clients(), d.sink(p)
	sandbox := apply.Shape{Cluster: p.Cluster, Node: d.proof.Node, Host: state.Host{MachineID: d.sandbox.Host().Target().Sandbox.ID}}
	var waiting []string
	for _, step := range p.Steps {
		for i, c := range step.Containers {
			if c.Start && slices.Contains(clients, c.Name) {
				step.Containers[i].Start, waiting = false, lists.AppendNew(waiting, c.Name)
			}
		}
	}
	return operation.SinkFunc(func(e apply.Event) {
		var err error
		switch show.Event(e); {
		case e.Type != apply.StepStarted || len(clients) == 0:
		case e.Step == 1:
			err = d.world.HoldServices(ctx, sandbox, clients)
		case plan.Kind(e.Kind) == plan.AwaitServices:
			d.await(ctx, d.patience()/2, func() *objection { return d.checkRows(ctx, state.SQLite) }) // check reports it again
			if err = d.world.HoldServices(ctx, sandbox, nil); err == nil && len(waiting) > 0 {
				_, err = d.world.StartContainers(ctx, sandbox, waiting) // the restore reports each that does not run
			}
		}
		if err != nil {
			abort(err)
		}
	})
}

type databaseKey struct{ application, source, kind, name string }

// checkRows compares each database with the backup's record, once. It skips those of one kind.
func (d *drillRun) checkRows(ctx context.Context, skippedKind string) *objection {
	for _, held := range d.subject.Backup.Data {
		for _, db := range lists.Filter(held.Contents, func(db state.Contents) bool { return db.Kind != skippedKind }) {
			key := databaseKey{held.Application, held.ID(), db.Kind, db.Name}
			if _, isCounted := d.compared[key]; !isCounted {
				c, err := d.world.CheckContents(ctx, d.proof.Node, held, db)
				if err != nil {
					return &objection{result: state.NotJudged, reason: "the tables of " + held.ID() + " can't be counted", log: []string{operation.Describe(err)}}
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
			if db.application == name {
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
