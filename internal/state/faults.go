package state

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
)

// Fault classifies and describes one difference between a restore's result and its backup, such as a wrong image or
// data that was not restored.
type Fault struct {
	// Kind is definition, image, outdated-mount, unreadable-mount, no-files, owner, not-restored, incomplete, member,
	// lost-writes or lost-node. Later releases may add kinds.
	Kind FaultKind `json:"kind"`
	// Sources are the IDs of the affected parts, in the syntax of the -only flag. Restoring any one of them clears the
	// fault.
	Sources []string `json:"sources,omitempty"`
	Node    string   `json:"node,omitempty"`   // the configured name of the affected node
	Target  string   `json:"target,omitempty"` // the affected mount's path in the container
	Text    string   `json:"text"`             // the cause and the remedy, for display only
	// Advice is set if the text ends with a restore that can be typed right away. Later commands check it again.
	Advice *FaultAdvice `json:"advice,omitempty"`
}

// FaultAdvice is the restore that a fault recommends.
type FaultAdvice struct {
	Lead    string   `json:"lead"`              // the fault's text up to the command
	Restore string   `json:"restore"`           // the value of -restore
	Only    []string `json:"only"`              // the values of -only
	Applies bool     `json:"applies,omitempty"` // whether the command is apply, and not plan
}

// Recommending returns a copy of the fault whose text continues with a restore of some parts, or with the advisor's
// reason against it.
func (f Fault) Recommending(advisor cmdline.Advisor, r cmdline.Restore) Fault {
	f.Advice = &FaultAdvice{Lead: f.Text, Restore: r.Backup, Only: r.Only, Applies: r.Applies}
	return f.Rechecked(advisor)
}

// Rechecked returns a copy of the fault whose text has the advisor's answer to the recommended restore, if there is one.
func (f Fault) Rechecked(advisor cmdline.Advisor) Fault {
	if a := f.Advice; a != nil {
		f.Text = a.Lead + advisor.Offer(cmdline.Restore{Backup: a.Restore, Only: a.Only, Applies: a.Applies})
	}
	return f
}

// FaultKind classifies a Fault.
type FaultKind string

// These kinds of faults concern running tasks, and are cleared when those tasks are replaced.
const (
	FaultDefinition      FaultKind = "definition"       // the definition differs from the backup's
	FaultImage           FaultKind = "image"            // a task runs another image than the backup's
	FaultOutdatedMount   FaultKind = "outdated-mount"   // a container still sees the files from before the restore
	FaultUnreadableMount FaultKind = "unreadable-mount" // a container's mount can't be read
)

// These kinds of faults concern the restored data. Only another restore or an approval clears them.
const (
	FaultNoFiles     FaultKind = "no-files"     // a mount that had files at the backup is empty
	FaultOwner       FaultKind = "owner"        // a container sees the wrong owner of a mount
	FaultNotRestored FaultKind = "not-restored" // the restore has left out a part of the backup
	FaultIncomplete  FaultKind = "incomplete"   // a source was restored without some files, which its backup lacks
	FaultMember      FaultKind = "member"       // a member of a replicated database does not serve, or has not rejoined it
	FaultLostWrites  FaultKind = "lost-writes"  // a member has lost writes to an older member of its database
)

// FaultLostNode is the fault of a service that depends on a lost node. Only plans contain it, because later runs check
// the service's health directly.
const FaultLostNode FaultKind = "lost-node"

// NewNotRestoredFault returns a Fault of the kind FaultNotRestored, for sources that a restore leaves out.
func NewNotRestoredFault(text string, sources ...string) Fault {
	return Fault{Kind: FaultNotRestored, Sources: sources, Text: text}
}

// IsOfData reports whether the fault concerns the data, so that replacing the running tasks does not clear it. That is
// assumed for an unknown kind from a later release.
func (f Fault) IsOfData() bool {
	taskFaults := []FaultKind{FaultDefinition, FaultImage, FaultOutdatedMount, FaultUnreadableMount}
	return !slices.Contains(taskFaults, f.Kind)
}

// UniqueFaultTexts returns the texts of the faults, in order and without duplicates.
func UniqueFaultTexts(faults []Fault) []string {
	return lists.AppendIfAbsent(nil, lists.Map(faults, func(f Fault) string { return f.Text })...)
}

// WithFaults returns a copy of the pending check with exactly the given faults. It also sets Fault and IsFaultOfData,
// which summarize them.
func (d Debt) WithFaults(faults ...Fault) Debt {
	d.Faults = append([]Fault(nil), faults...)
	d.Fault = strings.Join(UniqueFaultTexts(faults), FaultTextSeparator)
	d.IsFaultOfData = slices.ContainsFunc(faults, Fault.IsOfData)
	return d
}
