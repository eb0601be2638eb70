package state

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// Fault is one way in which the result of a restore differs from its backup.
type Fault struct {
	// Kind is definition, image, outdated-mount, unreadable-mount, no-files, owner, not-restored, incomplete, member,
	// lost-writes or lost-node. Later releases may add kinds.
	Kind FaultKind `json:"kind"`
	// Sources are IDs, as -only takes them. Restoring any one of them ends the fault.
	Sources []string `json:"sources,omitempty"`
	Node    string   `json:"node,omitempty"`   // the node's name in the configuration
	Target  string   `json:"target,omitempty"` // the path of a mount in its container
	Text    string   `json:"text"`             // the cause and the remedy, for display only
}

// FaultKind says what a Fault is about.
type FaultKind string

// Faults of running tasks. They end when those tasks are replaced.
const (
	FaultDefinition      FaultKind = "definition"
	FaultImage           FaultKind = "image"
	FaultOutdatedMount   FaultKind = "outdated-mount"
	FaultUnreadableMount FaultKind = "unreadable-mount"
)

// Faults of data. Only a restore or an approval ends them.
const (
	FaultNoFiles     FaultKind = "no-files"
	FaultOwner       FaultKind = "owner"
	FaultNotRestored FaultKind = "not-restored"
	FaultIncomplete  FaultKind = "incomplete"
	FaultMember      FaultKind = "member"
	FaultLostWrites  FaultKind = "lost-writes"
)

// FaultLostNode is of a service that depends on a lost node. Only plans have it: later runs judge the service itself.
const FaultLostNode FaultKind = "lost-node"

// NotRestored returns the fault for a part that a restore leaves out.
func NotRestored(text string, sources ...string) Fault {
	return Fault{Kind: FaultNotRestored, Sources: sources, Text: text}
}

// IsOfData reports whether the fault outlasts the running tasks. A kind of a later release does.
func (f Fault) IsOfData() bool {
	return !slices.Contains([]FaultKind{FaultDefinition, FaultImage, FaultOutdatedMount, FaultUnreadableMount}, f.Kind)
}

// FaultTexts returns the distinct texts of some faults.
func FaultTexts(faults []Fault) []string {
	return lists.AppendNew(nil, lists.Map(faults, func(f Fault) string { return f.Text })...)
}

// AllFaults returns the debt's faults, also if an earlier release has stored them as text only.
func (d Debt) AllFaults() []Fault {
	if len(d.Faults) > 0 || d.Fault == "" {
		return d.Faults
	}
	return lists.Map(strings.Split(d.Fault, FaultSeparator), func(text string) Fault {
		return MigrateFault(text, d.IsFaultOfData)
	})
}

// WithFaults returns the debt with exactly these faults. It also sets the fields that earlier releases read.
func (d Debt) WithFaults(faults ...Fault) Debt {
	d.Faults = append([]Fault(nil), faults...)
	d.Fault = strings.Join(FaultTexts(faults), FaultSeparator)
	d.IsFaultOfData = slices.ContainsFunc(faults, Fault.IsOfData)
	return d
}
