package data

import (
	"fmt"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
)

// Request is what a plan was asked for.
type Request struct {
	Now       time.Time
	Restore   string // the ID of a backup, "latest", or "" where no restore was asked for
	Prune     bool
	RollsBack bool // Only names an application
	// Only and Exclude name parts of a backup. Objects are the parts of Only that name objects of the swarm.
	Only, Exclude, Objects []string
}

// Wants reports whether a part of a backup is to be restored.
func (r Request) Wants(part string) bool {
	return (len(r.Only) == 0 || state.NamedBy(r.Only, part)) && !state.NamedBy(r.Exclude, part)
}

// Names reports whether -only asks for a part of a backup.
func (r Request) Names(part string) bool { return len(r.Only) > 0 && r.Wants(part) }

// Builder is the planner of the whole plan.
type Builder interface {
	// Add appends a step on a node, and returns its ID.
	Add(n *cluster.Node, s document.Step) int
	// NewestUsable returns the newest regular backup on the swarm's branch that has something, or nil.
	NewestUsable(has lineage.Want) *lineage.Candidate
	// NewerChoice returns the newest later backup that has something and that latest could have meant, or nil.
	NewerChoice(than *state.Backup, has lineage.Want) *state.Backup
	// OtherBranch returns sentences about a backup of another branch that latest has passed over, or "".
	OtherBranch() string
	// UsesOneBranch adds those sentences as a hazard.
	UsesOneBranch(b *state.Backup, other string)
	// UnseenRepositories returns a sentence about repositories that may hold a newer backup, or "".
	UnseenRepositories() string
}

// Planner adds the data's steps and hazards to a plan.
type Planner struct {
	in      Request
	cluster *cluster.Cluster
	plan    *document.Plan
	builder Builder
}

// NewPlanner returns a Planner for the plan to which builder adds steps.
func NewPlanner(in Request, c *cluster.Cluster, plan *document.Plan, builder Builder) Planner {
	return Planner{in: in, cluster: c, plan: plan, builder: builder}
}

func (p *Planner) hazard(code string, step int, node, format string, args ...any) {
	p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: code, Step: step, Node: node,
		Text: words.Sentence(fmt.Sprintf(format, args...)), Remedy: diag.Remedy(code)})
}

func seconds(d time.Duration) int { return int(d / time.Second) }
