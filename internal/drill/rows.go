package drill

import (
	"context"
	"slices"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/effects"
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
			err = d.world.HoldServices(ctx, d.proof.Node, clients, nil)
		case plan.Kind(e.Kind) == plan.AwaitServices:
			d.await(ctx, d.patience()/2, func() *objection { return d.checkRows(ctx, state.SQLite) }) // check reports it again
			err = d.world.HoldServices(ctx, d.proof.Node, nil, waiting)
		}
		if err != nil {
			abort(err)
		}
	})
}

// checkRows compares each database with the backup's record, once. It skips those of one kind.
func (d *drillRun) checkRows(ctx context.Context, skippedKind string) *objection {
	for _, held := range d.subject.Backup.Data {
		for _, db := range lists.Filter(held.Contents, func(db state.Contents) bool { return db.Kind != skippedKind }) {
			key := held.ID() + " " + db.Words()
			if _, isCounted := d.lacks[key]; !isCounted {
				lack, err := d.world.CheckContents(ctx, d.proof.Node, held, db)
				if err != nil {
					return &objection{result: state.NotJudged, reason: "the tables of " + held.ID() + " can't be counted", log: []string{operation.Describe(err)}}
				}
				d.lacks[key] = lack
			}
			if d.lacks[key] != "" {
				return failureOf(d.lacks[key]) // not certain: the record was made after the copy
			}
		}
	}
	return nil
}

// checked describes the content that a drill without objections has found, or returns "". That of upstreams does not count.
func (d *drillRun) checked() string {
	var parts []string
	for _, name := range d.subject.Own {
		data := lists.Filter(d.subject.Backup.Data, func(held state.BackupData) bool { return held.Application == name })
		for _, part := range effects.ComparedContents(data) {
			if name != d.Application {
				part += " of " + name
			}
			parts = append(parts, part)
		}
	}
	if d.Text != "" {
		parts = append(parts, "its page")
	}
	return words.Some(parts)
}
