package cluster

import (
	"fmt"
	"strings"
)

// Unmet is a goal that the plan does not reach, and what it would take.
type Unmet struct {
	Code   string `json:"code"`
	Goal   string `json:"goal"` // About in words
	Node   string `json:"node,omitempty"`
	Reason string `json:"reason"`
	Remedy string `json:"remedy"`
	// HCL are the node blocks that the remedy names. They replace those of the same names.
	HCL string `json:"hcl,omitempty"`
	// Fails reports that an apply of the plan ends as a failure, also if all its steps succeed.
	Fails bool `json:"fails,omitempty"`
	// IsFollowUp reports that the goal is left for after a recovery or a restore, and does not fail that run.
	IsFollowUp bool `json:"is_follow_up,omitempty"`
	// About is the goal itself, which logic asks. A plan file has its text alone.
	About Goal `json:"-"`
	// Because is what of the observation the reason repeats.
	Because Cause `json:"-"`
	// Exclusion is set if a refused restore may work without some of its parts.
	Exclusion *Exclusion `json:"-"`
}

// Exclusion is the remedy of repeating a refused restore without some of its parts.
type Exclusion struct {
	Parts   []string
	Purpose string // the words before the command, such as "To restore everything else"
	// OtherRemedies is the unmet goal's remedy without this one.
	OtherRemedies string
}

// Worded returns the unmet goal with its text.
func (u Unmet) Worded() Unmet {
	u.Goal = u.About.String()
	return u
}

// Goal is what is to be, as fields. Two goals are the same if these are equal.
type Goal struct {
	Aspect  Aspect
	Subject string // the node, entry, backup block, data source, backup or cluster that it is about
	Value   string // what is to be true of the subject
}

// Aspect is what of its subject a goal is about.
type Aspect int

// The aspects. A goal without one is its Value, word for word.
const (
	Anything   Aspect = iota
	KnownSwarm        // it is known which swarm the cluster is
	Led               // the swarm answers with a leader
	Back              // a node takes part in the swarm again
	InSwarm           // a node has joined
	OutOfSwarm        // an entry is removed
	Stored            // a backup of a block is stored, or a copy of one
	Read              // a data source is in a backup that is young enough
	Restored          // a backup of the swarm is restored

	// What is declared of a node.
	HasRole
	HasAvailability
	HasLabels
	Advertises
	JoinedWith // what a node can get by a join alone

	// What is declared of the swarm.
	HasAutolock
	HasSettings
)

// String is the goal as people read it.
func (g Goal) String() string {
	switch g.Aspect {
	case KnownSwarm:
		return fmt.Sprintf("find out which swarm the cluster %q is", g.Subject)
	case Led:
		return fmt.Sprintf("the cluster %q has a leader", g.Subject)
	case Back:
		return g.Subject + " takes part in the swarm"
	case InSwarm:
		return g.Subject + " is in the swarm"
	case OutOfSwarm:
		return g.Value + " is removed from the swarm"
	case HasRole:
		return g.Subject + " is a " + g.Value
	case HasAvailability:
		return g.Subject + " has the availability " + g.Value
	case HasLabels:
		return g.Subject + " has the declared labels"
	case Advertises:
		return g.Subject + " has the address " + g.Value
	case JoinedWith:
		return g.Subject + " has the " + g.Value
	case HasAutolock:
		return "autolock is " + g.Value
	case HasSettings:
		return "the swarm has the declared settings"
	case Stored:
		return fmt.Sprintf("backup %q: %s", g.Subject, g.Value)
	case Read:
		return g.Subject + " of " + g.Value
	case Restored:
		return "restore backup " + g.Subject + g.Value
	}
	return g.Value
}

// RestoreGoal is the goal that a backup of the swarm is restored.
func RestoreGoal(id string) Goal { return Goal{Aspect: Restored, Subject: id} }

// OfBackup reports whether the goal is a backup of a block, or a copy of one.
func (u Unmet) OfBackup(block string) bool {
	if u.About == (Goal{}) { // from a plan file
		return strings.HasPrefix(u.Goal, Goal{Aspect: Stored, Subject: block}.String())
	}
	return u.About.Aspect == Stored && u.About.Subject == block
}

// OfRestore reports whether the goal is to restore a backup of the swarm.
func (u Unmet) OfRestore() bool {
	return u.About.Aspect == Restored
}
