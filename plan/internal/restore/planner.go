// Package restore plans the applications' way back. It chooses the backups (latest*.go), and turns a recovery, a
// refill, a restore of data or objects, a rollback and their continuations into requests to package data.
//
// It is as pure as package plan, its only importer. It plans no step on the swarm's members or raft state.
package restore

import (
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
)

// Input holds the fields of plan.Input that concern restores.
type Input struct {
	Now                                   time.Time
	Zone                                  *time.Location
	Restore, Onto                         string
	Only, Exclude, Files                  []string
	SkipBackup, NoLock, Prune, HasTargets bool
	CannotDecrypt                         map[string]string
}

func (in Input) request() data.Request {
	return data.Request{Now: in.Now, Restore: in.Restore, Prune: in.Prune, Only: in.Only, Exclude: in.Exclude, Objects: lists.Filter(in.Only, IsObject),
		RollsBack: slices.ContainsFunc(in.Only, isApplication)}
}

// Swarm is the planner of the swarm's part.
type Swarm interface {
	// Add appends a step on a node, and returns its ID.
	Add(n *cluster.Node, s document.Step) int
	// IsBusy reports whether another run is at work on a host.
	IsBusy() bool
	// LeavesToRun reports whether another run holds the lock, and then adds the goal as unmet.
	LeavesToRun(goal cluster.Goal) bool
	// EmptyHosts returns the declared hosts that are in no swarm.
	EmptyHosts() []*cluster.Node
	CanJoin(n *cluster.Node) bool
	// HelperLack says why there is no requeen program for a node, or returns nil.
	HelperLack(goal cluster.Goal, n *cluster.Node) *cluster.Unmet
}

// Planner adds the restores of applications to a plan.
type Planner struct {
	// AllThere says that the swarm has what was asked for, "" where it lacks any of it.
	AllThere string

	in      Input
	cluster *cluster.Cluster
	plan    *document.Plan
	swarm   Swarm
	data    data.Planner
	refill  refill
	newer   []newer // of the recovery, newest first

	selector lineage.Selector
	choice   lineage.Choice // the last answer to "latest"
	timed    timed
	// earlierLosses are the tasks for missing parts that only older backups have.
	earlierLosses []document.Hazard
	// askedDatabases are the services whose databases -only names, by the sources that hold them.
	askedDatabases map[string][]string
}

// NewPlanner returns a Planner for the plan to which swarm adds steps.
func NewPlanner(in Input, c *cluster.Cluster, plan *document.Plan, swarm Swarm) *Planner {
	p := &Planner{in: in, cluster: c, plan: plan, swarm: swarm, selector: c.Selector(c.PlacesFirst(), in.Now)}
	p.limitToTime()
	p.in.Only, p.askedDatabases = p.withDatabaseSources(in.Only)
	p.in.Exclude, _ = p.withDatabaseSources(in.Exclude)
	p.selector.Partial = func(b *state.Backup) bool { return b.HoldsParts(p.storedParts()) }
	p.resolveTime()
	p.resetData()
	return p
}

// Resolved returns the input with a backup's ID in place of a time, and sources in place of databases.
func (p *Planner) Resolved() Input { return p.in }

// Data returns the planner of the data's steps.
func (p *Planner) Data() *data.Planner { return &p.data }

func (p *Planner) resetData() {
	type builder struct {
		*Planner
		Swarm
	}
	p.data = data.NewPlanner(p.in.request(), p.cluster, p.plan, builder{p, p.swarm})
}

func (p *Planner) wantsPart(part string) bool {
	return data.Request{Only: p.in.Only, Exclude: p.in.Exclude}.Wants(part)
}

func (p *Planner) unmet(u cluster.Unmet) { p.plan.Unmet = append(p.plan.Unmet, u.Worded()) }

func (p *Planner) hazard(code string, step int, node, format string, args ...any) {
	p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: code, Step: step, Node: node,
		Text: words.Sentence(fmt.Sprintf(format, args...)), Remedy: diag.Remedy(code)})
}

func seconds(d time.Duration) int { return int(d / time.Second) }

// wantsApplication reports whether -only names an application, and -exclude does not.
func (p *Planner) wantsApplication(name string) bool {
	return name != "" && p.in.request().Names(ApplicationPrefix+name)
}
