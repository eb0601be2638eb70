package drill

import (
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// rowCountCheck implements ports.Drill for the restore steps that compare row counts before any client can change them.
type rowCountCheck struct {
	*drillRun
	shape                      ports.Shape
	databaseClientsToHold      []string                // the database clients to hold back
	standaloneClientContainers []string                // the clients that are standalone containers
	cancelRestore              context.CancelCauseFunc // cancels the restore if the sandbox fails
}

// addRowCountStepsToPlan adds the steps that compare row counts to a restore's plan, and returns the port that runs them. If the
// application has no database clients, it returns the unchanged plan and nil.
func (d *drillRun) addRowCountStepsToPlan(p *document.Plan, abort context.CancelCauseFunc) (*document.Plan, ports.Drill) {
	c := &rowCountCheck{drillRun: d, databaseClientsToHold: d.selection.WorkloadsHeldForRowCount(), cancelRestore: abort}
	if len(c.databaseClientsToHold) == 0 {
		return p, nil
	}
	c.shape = ports.Shape{Cluster: p.Cluster, Node: d.proof.Node,
		Host: state.Host{MachineID: d.sandbox.Host().Target().Sandbox.ID}}
	p, c.standaloneClientContainers = p.WithRowCheck(c.databaseClientsToHold)
	return p, c
}

func (c *rowCountCheck) HoldClients(ctx context.Context) error {
	return c.abortOnError(c.sandboxEffects.Drills.BlockServiceStarts(ctx, c.shape, c.databaseClientsToHold))
}

// CheckRows compares the row counts while the clients are held back. SQLite files, and servers that can't be counted
// without their clients, are left to the final check.
func (c *rowCountCheck) CheckRows(ctx context.Context) {
	// The final check reports any problem again.
	c.retryCheck(ctx, c.checkTimeout()/2, func() *drillProblem { return c.compareRowCounts(ctx, state.SQLite) })
}

func (c *rowCountCheck) StartClients(ctx context.Context) error {
	err := c.sandboxEffects.Drills.BlockServiceStarts(ctx, c.shape, nil)
	if err == nil && len(c.standaloneClientContainers) > 0 {
		// The restore reports each container that is not running.
		_, err = c.sandboxEffects.Scaling.StartContainers(ctx, c.shape, c.standaloneClientContainers)
	}
	return c.abortOnError(err)
}

func (c *rowCountCheck) abortOnError(err error) error {
	if err != nil {
		c.cancelRestore(err)
	}
	return err
}

type databaseKey struct{ application, source, kind, name string }

// compareRowCounts compares each database with the row counts in the backup, except for databases of skippedKind. It
// returns the first problem, or nil. Each database is counted only once per attempt.
func (d *drillRun) compareRowCounts(ctx context.Context, skippedKind string) *drillProblem {
	for _, held := range d.selection.Backup.Data {
		for _, db := range held.Contents {
			if db.Kind == skippedKind {
				continue
			}
			key := databaseKey{held.Application, held.ID(), db.Kind, db.Name}
			if _, isCounted := d.rowComparisons[key]; !isCounted {
				c, err := d.sandboxEffects.Drills.CompareRestoredRows(ctx, d.proof.Node, held, db)
				if err != nil {
					return &drillProblem{result: state.ProofInconclusive, unencryptedReason: "the tables of " + held.ID() +
						" can't be counted", log: []string{workspace.DescribeErrorWithoutRemedy(err)}}
				}
				d.rowComparisons[key] = c
			}
			if lack := d.rowComparisons[key].MissingRowsMessage; lack != "" {
				return workloadFailure(lack) // not certain, because the backup counted the rows after it copied the data
			}
		}
	}
	return nil
}

// describeCheckedContent describes the content that a successful drill has verified, such as "14 tables and its page",
// or returns "". The content of upstream applications does not count.
func (d *drillRun) describeCheckedContent() string {
	var parts []string
	for _, name := range d.selection.RequiredApplications {
		counts, owner := map[string]int{}, ""
		if name != d.Application {
			owner = " of " + name
		}
		for db, c := range d.rowComparisons {
			store := d.selection.Backup.ReplicatedStoreOf(db.source)
			// The members of a replicated store have the same data, so only the first one counts.
			isDuplicate := store != nil && store.IsShown() && store[0].ID() != db.source
			if db.application == name && !isDuplicate {
				counts["table"] += c.IntactTableCount
				counts["key"] += c.FoundKeyCount
			}
		}
		for _, unit := range lists.Filter([]string{"table", "key"}, func(unit string) bool { return counts[unit] > 0 }) {
			parts = append(parts, words.Count(counts[unit], unit, unit+"s")+owner)
		}
	}
	if d.ExpectedPageText != "" {
		parts = append(parts, "its page")
	}
	if d.hasReplayedWAL && len(parts) > 0 { // A replay alone does not tell the application from an empty installation.
		parts = append(parts, "a replay of its WAL")
	}
	return words.Some(parts)
}
