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

// FlawKind is the category of a Flaw.
type FlawKind string

// These are the kinds of flaws.
const (
	Overdue               FlawKind = "overdue"    // the block has no recent backup, or its backups can't be read
	Missing               FlawKind = "missing"    // the newest backup lacks the source
	UndeclaredNode        FlawKind = "undeclared" // the node is not declared, or is declared without a connection
	DatabaseWithoutVolume FlawKind = "homeless"   // a database's files are in no volume or bind mount
	UncheckedNode         FlawKind = "unchecked"  // the node's data can't be observed now
	Suspect               FlawKind = "suspect"    // the newest copy has lost data since the last good one
	Forked                FlawKind = "forked"     // the source's host went back to a snapshot, or has a twin
	Misplaced             FlawKind = "away"       // a service runs without its data
	Damaged               FlawKind = "damaged"    // the repository has lost part of the newest copy
	NewDamage             FlawKind = "damage"     // this run found damage; the repository and node are appended to the kind
	OldDamage             FlawKind = "old damage" // earlier backups have damaged sources, or stored WAL is damaged
	Inconsistent          FlawKind = "torn"       // the copy may be inconsistent, because the source changed while it was read
	CorruptPages          FlawKind = "corrupt"    // a database in the newest copy has pages with wrong checksums
	WALBehind             FlawKind = "wal behind" // the WAL of a running database has not been stored for three intervals
	WALGap                FlawKind = "wal gap"    // no backup leads to a database's newest stored WAL
	FailedDrill           FlawKind = "drill"      // a database or an application failed a test restore
	NewApplication        FlawKind = "new"        // the application is new, and the next backup will include it
	NotIncluded           FlawKind = "untaken"    // no backup block includes the source
	UnmatchedInclude      FlawKind = "unmatched"  // a pattern in "include" matches no application
	LowSpace              FlawKind = "room"       // the repository's storage is filling up
	Vanished              FlawKind = "vanished"   // backups are gone that requeen did not remove
	BackupsOnDataHost     FlawKind = "same host"  // the only backups are on the host that has the data
	KeyOnDataHost         FlawKind = "key"        // the only key to the backups is on the host that has the data
	UnsafeStoreCopy       FlawKind = "unsafe"     // a data store may not come back from the copy of its files
	UnconfirmedImage      FlawKind = "image"      // an image is in no backup, and no registry was seen to have it
	PerTaskVolumes        FlawKind = "per task"   // the tasks of a service have files in anonymous volumes, which no backup holds
	NoRetention           FlawKind = "retention"  // the backup block has no keep block
)

// Flaw is one reason why backups fail to protect data, together with the applications that it affects.
type Flaw struct {
	Kind            FlawKind
	State           State    // the resulting state of the applications; empty for a flaw of a repository
	Applications    []string // sorted
	BackupBlockName string   // the name of the backup block; empty if the flaw concerns no block
	Code, Node      string
	Sources         []string // the IDs of the sources, or the names of the databases
	// RaisesNoAlarm is true if the flaw is expected, and therefore raises no alarm.
	RaisesNoAlarm bool
	// ObservedCause identifies the observed problem that the flaw's reason repeats, so that a report can avoid showing it
	// twice.
	ObservedCause cluster.Cause
	// IsOfUnreachableHost is true if the flaw ends once the host of Node is reachable again, or has been replaced.
	IsOfUnreachableHost bool

	lastGoodCopyAt time.Time // for a loss of data, when the last copy from before the loss was read
	keySuffix      string    // distinguishes a further loss in the same source in Keys
	// causeTemplate is a clause that explains the flaw, and may contain sourcesPlaceholder. remedy is the advice for the user.
	causeTemplate, remedy string
}

// maxListedNames is the maximum number of sources or applications that a sentence lists by name.
const maxListedNames = 3

// Reason returns the cause of the flaw as a clause, with the names of its sources filled in.
func (f Flaw) Reason() string {
	return strings.Replace(f.causeTemplate, sourcesPlaceholder, words.Few(f.Sources, maxListedNames), 1)
}

// sourcesPlaceholder is the placeholder in a flaw's cause that Reason replaces with the names of the flaw's sources.
const sourcesPlaceholder = "\x00"

// Remedy returns advice on fixing the flaw, which usually ends with a command.
func (f Flaw) Remedy() string { return f.remedy }

// IsFixedByNextBackup reports whether the next backup ends the flaw.
func (f Flaw) IsFixedByNextBackup() bool { return f.remedy == backUpNowRemedy }

// AffectedApplicationsClause returns a clause with the affected applications and their state, such as "shop is not backed up".
func (f Flaw) AffectedApplicationsClause() string {
	names, verb := words.Few(f.Applications, maxListedNames), words.Plural(len(f.Applications), "is", "are")
	if len(f.Applications) == 0 {
		names, verb = "The swarm", "is"
	}
	if f.State == AtRisk {
		return fmt.Sprintf("%s %s at risk", names, verb)
	}
	return fmt.Sprintf("%s %s not backed up", names, verb)
}

// Text describes the flaw in a sentence that starts with the affected applications, if there are any, and has no final
// period.
func (f Flaw) Text() string {
	if f.State == "" {
		return words.Capital(f.Reason())
	}
	return f.AffectedApplicationsClause() + ": " + f.Reason()
}

// StableKeys returns one identifier for each source of the flaw, or a single one if the flaw has no sources. The identifiers
// stay the same from one backup run to the next.
func (f Flaw) StableKeys() []string {
	if len(f.Sources) == 0 {
		return []string{string(f.Kind) + " " + f.Code + " " + f.Node}
	}
	return lists.Map(f.Sources, func(source string) string { return string(f.Kind) + " " + source + f.keySuffix })
}

// mergeFlaws combines flaws that have the same cause into one, and returns the result sorted with the most severe first.
func mergeFlaws(all []Flaw) (list []Flaw) {
	for _, group := range words.GroupBy(all, func(f Flaw) string {
		return fmt.Sprint(f.Kind, f.State, f.BackupBlockName, f.Node, f.RaisesNoAlarm, f.causeTemplate, f.remedy)
	}) {
		f := group[0]
		f.Applications, f.Sources = nil, nil
		for _, o := range group {
			f.Applications = lists.AppendIfAbsent(f.Applications, o.Applications...)
			f.Sources = lists.AppendIfAbsent(f.Sources, o.Sources...)
		}
		slices.Sort(f.Applications)
		list = append(list, f)
	}
	rank := func(f Flaw) int {
		switch {
		case f.RaisesNoAlarm:
			return len(States) + 1
		case f.State == "":
			return len(States)
		}
		return slices.Index(States, f.State)
	}
	slices.SortStableFunc(list, func(a, b Flaw) int { return cmp.Compare(rank(a), rank(b)) })
	return list
}
