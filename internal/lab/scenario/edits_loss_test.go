//go:build lab

package scenario

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/report/loss"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// foreseenLoss is the row of a node that is about to die, with the tasks that ran then.
type foreseenLoss struct {
	document.Loss
	before placement
}

// foresees reads the row of a node right after a backup. converges and checksRules test the way back that it promises.
func (e *editedSwarm) foresees(n schema.Node, backupBegan time.Time) {
	e.t.Helper()
	e.does("status", "-if-lost")
	var table loss.Table
	must(e.t, json.Unmarshal([]byte(e.run("status", "-if-lost", "-json").stdout), &table))
	l := lists.Find(table.Losses, func(l document.Loss) bool { return l.Name == n.Name })
	isStale := !l.DataAsOf.IsZero() && l.DataAsOf.Before(backupBegan.Add(-time.Second))
	if l.Swarm != document.SwarmWorks || l.Obstacle != nil || len(l.Unsaved)+len(l.Unchecked) > 0 || isStale {
		e.t.Errorf("the loss of %s has no whole way back to the last backup: %+v, %+v", n.Name, l, l.Obstacle)
	}
	before, err := e.placement()
	must(e.t, err)
	e.foreseen = foreseenLoss{l, before}
}

// suffersAsForeseen requires that the applications are as the row of a dead node has said.
func (e *editedSwarm) suffersAsForeseen(dead schema.Node) {
	e.t.Helper()
	var faults []string
	if lab.WaitFor(e.ctx, 45*time.Second, "the row of "+dead.Name, func() (bool, error) {
		after, err := e.placement()
		faults = e.departuresFromRow(dead, after)
		return err == nil && len(faults) == 0, nil
	}) != nil {
		tasks := e.on(e.witnessOf(dead), "docker node ls && docker service ps --no-trunc $(docker service ls --quiet)")
		e.t.Fatalf("the row of %s was wrong:\n%s\n%s", dead.Name, strings.Join(faults, "\n"), tasks)
	}
}

func (e *editedSwarm) departuresFromRow(dead schema.Node, after placement) (faults []string) {
	isOnDead := func(task string) bool { return strings.HasPrefix(task, e.hostOf(dead)+" ") }
	for _, a := range journalApplications {
		said := lists.Find(e.foreseen.Applications, func(f plan.Forecast) bool { return f.Name == a.name })
		log, address := e.writer.ask(e.ctx, a, "read", "log ")
		hasData := !slices.ContainsFunc(e.backedUp[a.name], func(w write) bool { return !slices.Contains(strings.Fields(log), w.number) })
		var happened document.Outcome
		if address == "" {
			happened = document.NoNode
		} else if !hasData {
			happened = document.WithoutData
		}
		isAsSaid := func(task string) bool {
			return slices.ContainsFunc(e.blocks(""), func(n schema.Node) bool {
				return slices.Contains(said.After, n.Name) && strings.HasPrefix(task, e.hostOf(n)+" ")
			})
		}
		if happened != said.Outcome || happened == document.WithoutData && !slices.ContainsFunc(after[a.name], isAsSaid) {
			faults = append(faults, fmt.Sprintf("%s was to be %q on %v, and is %q on %v", a.name, said.Outcome, said.After, happened, after[a.name]))
		}
		if said.Outcome != "" && e.foreseen.DataAsOf.IsZero() {
			faults = append(faults, "the row has no time for the data of "+a.name)
		}
	}
	if len(after["front"]) != len(e.foreseen.before["front"]) || slices.ContainsFunc(after["front"], isOnDead) {
		faults = append(faults, fmt.Sprintf("front was to run on, and has %v", after["front"]))
	}
	return faults
}
