package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
)

// Kind is the sort of a flaw.
type Kind string

// The kinds of flaws.
const (
	Overdue    Kind = "overdue"    // the block has no recent backup, or none can be seen
	Missing    Kind = "missing"    // the newest backup lacks the source
	Undeclared Kind = "undeclared" // the configuration has no way to the node
	Homeless   Kind = "homeless"   // a database's files are in no source
	Unchecked  Kind = "unchecked"  // the node can't be read now
	Suspect    Kind = "suspect"    // the copy does not continue the last good one
	Away       Kind = "away"       // a service runs without its data
	Damaged    Kind = "damaged"    // the repository has lost a part of the copy
	NewDamage  Kind = "damage"     // only the run that finds it has this flaw; the repository and the node follow
	OldDamage  Kind = "old damage" // earlier backups have damaged sources
	Torn       Kind = "torn"       // the copy is not of one moment
	Drill      Kind = "drill"      // a database or an application did not start from its copy
	New        Kind = "new"        // the next backup takes the application
	Untaken    Kind = "untaken"    // no block has an applications block
	Unmatched  Kind = "unmatched"  // include names no application
	Room       Kind = "room"       // the storage is filling up
	Vanished   Kind = "vanished"   // backups are gone that requeen did not remove
	Retention  Kind = "retention"  // the block has no keep
)

// Flaw is one cause, with the applications that it affects.
type Flaw struct {
	Kind         Kind
	State        State    // of its applications; empty for a flaw of a repository
	Applications []string // sorted
	Block        string   // the backup block; empty where none is concerned
	Code, Node   string
	Sources      []string // the IDs of the sources, or the names of the databases
	// IsNotice reports that the flaw is expected, and wakes nobody.
	IsNotice bool
	// Because is the part of the observation that the reason repeats.
	Because cluster.Cause

	lastGood  time.Time // of a loss: when the copy from before was read
	keySuffix string    // of a further loss in one source
	// cause is a clause, which may have sourcesMark.
	cause, remedy string
}

// mostNamed is how many sources or applications a sentence names.
const mostNamed = 3

// Reason returns the cause as a clause.
func (f Flaw) Reason() string {
	return strings.Replace(f.cause, sourcesMark, words.Few(f.Sources, mostNamed), 1)
}

// sourcesMark stands in a cause for the names of the flaw's sources.
const sourcesMark = "\x00"

// Remedy returns what to type.
func (f Flaw) Remedy() string { return f.remedy }

// Subject returns the applications and their state: shop is not backed up.
func (f Flaw) Subject() string {
	names, verb := words.Few(f.Applications, mostNamed), words.Plural(len(f.Applications), "is", "are")
	if len(f.Applications) == 0 {
		names, verb = "The swarm", "is"
	}
	if f.State == AtRisk {
		return fmt.Sprintf("%s %s at risk", names, verb)
	}
	return fmt.Sprintf("%s %s not backed up", names, verb)
}

// Text returns the flaw as a sentence without a full stop, the applications first.
func (f Flaw) Text() string {
	if f.State == "" {
		return words.Capital(f.Reason())
	}
	return f.Subject() + ": " + f.Reason()
}

// Keys returns a name for each part of the flaw that stays the same from night to night.
func (f Flaw) Keys() []string {
	if len(f.Sources) == 0 {
		return []string{string(f.Kind) + " " + f.Code + " " + f.Node}
	}
	return lists.Map(f.Sources, func(source string) string { return string(f.Kind) + " " + source + f.keySuffix })
}

// merged returns one flaw for all with the same cause, the gravest first.
func merged(all []Flaw) (list []Flaw) {
	for _, group := range words.Alike(all, func(f Flaw) string {
		return fmt.Sprint(f.Kind, f.State, f.Block, f.Node, f.IsNotice, f.cause, f.remedy)
	}) {
		f := group[0]
		f.Applications, f.Sources = nil, nil
		for _, o := range group {
			f.Applications, f.Sources = lists.AppendNew(f.Applications, o.Applications...), lists.AppendNew(f.Sources, o.Sources...)
		}
		slices.Sort(f.Applications)
		list = append(list, f)
	}
	rank := func(f Flaw) int {
		switch {
		case f.IsNotice:
			return len(States) + 1
		case f.State == "":
			return len(States)
		}
		return slices.Index(States, f.State)
	}
	slices.SortStableFunc(list, func(a, b Flaw) int { return cmp.Compare(rank(a), rank(b)) })
	return list
}
