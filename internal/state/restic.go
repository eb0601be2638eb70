package state

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/base/words"
)

// MinResticVersion is the minimum version of restic that requeen supports.
const MinResticVersion = "0.14"

// ResticSource says where to get a supported restic. Ubuntu 22.04, for one, packages 0.12.1.
const ResticSource = "Your system's package may be older, so take the official binary: " +
	"https://github.com/restic/restic/releases"

// Restic describes the restic executable on a machine. The zero value means that none is installed.
type Restic struct {
	Version string `json:"version,omitempty"` // restic's version, such as 0.14.0
	// System is the platform that the executable is built for, such as linux/amd64. For the machine where requeen runs,
	// it is empty if the executable can't be copied to a host, for example because it is a script.
	System string `json:"system,omitempty"`
}

// ParseResticVersion parses the output of "restic version". It returns the zero value for any other text.
func ParseResticVersion(line string) Restic {
	fields := strings.Fields(line)
	if len(fields) < 3 || fields[0] != "restic" {
		return Restic{}
	}
	return Restic{Version: strings.TrimPrefix(fields[1], "v"), System: fields[len(fields)-1]}
}

// IsUsable reports whether restic is installed, and its version is MinResticVersion or later.
func (r Restic) IsUsable() bool {
	var major, minor int
	_, err := fmt.Sscanf(r.Version, "%d.%d", &major, &minor)
	return err == nil && (major > 0 || minor >= 14)
}

// describeUnusable returns what a machine has instead of a usable restic: "no restic" or "only restic VERSION".
func (r Restic) describeUnusable() string {
	if r.Version == "" {
		return "no restic"
	}
	return "only restic " + r.Version
}

// ResticLack explains why restic can't run on a machine that needs it. The zero value means that there is no problem.
type ResticLack struct {
	Node   string // the name of the affected node; "" for the machine where requeen runs
	Reason string // a clause that describes the problem
	Remedy string // sentences that end with where to get restic
}

// Exists reports whether l describes a problem, that is, whether restic is missing or too old.
func (l ResticLack) Exists() bool { return l.Reason != "" }

// Words returns the reason and the remedy as one message.
func (l ResticLack) Words() string { return l.Reason + ". " + l.Remedy }

// LackHere checks r as the restic on the machine where requeen runs. It returns the problem, or the zero value if r is
// usable.
func (r Restic) LackHere() ResticLack {
	if r.IsUsable() {
		return ResticLack{}
	}
	return ResticLack{
		Reason: "the machine where requeen runs has " + r.describeUnusable(),
		Remedy: "Set RQ_RESTIC=/path/to/restic, or install restic " + MinResticVersion + " or later on it. " + ResticSource,
	}
}

// LackOn checks whether restic can run for host h, given that r is the restic on the machine where requeen runs. Both
// machines need one, but a host without one can get a copy of r if the platforms match. It returns the problem, or the
// zero value.
func (r Restic) LackOn(h *Host) ResticLack {
	if lack := r.LackHere(); lack.Exists() {
		return lack
	}
	canBeCopied := r.System != "" && r.System == h.System
	if h.Restic.IsUsable() || canBeCopied {
		return ResticLack{}
	}
	return ResticLack{
		Node:   h.Name,
		Remedy: InstallResticRemedy(h.Name),
		Reason: fmt.Sprintf("%s has %s, and the restic on the machine where requeen runs is not built for %s",
			h.Name, h.Restic.describeUnusable(), cmp.Or(h.System, "its system")),
	}
}

// InstallResticRemedy returns the advice to install restic on the named node.
func InstallResticRemedy(node string) string {
	return fmt.Sprintf("Install restic %s or later on %s. %s", MinResticVersion, node, ResticSource)
}

// Added returns the number of bytes by which the object, including the new data of its restic snapshot, made the
// repository grow.
func (o StoredObject) Added() int64 { return o.Size + o.Snapshot.Added }

// Added returns the number of bytes by which the backup made the repository grow. Of a restic snapshot, only the new
// data count.
func (b *Backup) Added() (n int64) {
	for _, o := range b.Stored {
		n += o.Added()
	}
	return n
}

// IncrementWords returns a summary of an incremental backup, such as "added 2.0 MiB for 1.5 GiB in 3 sources". It
// returns "" for a backup that is not incremental.
func (b *Backup) IncrementWords() string {
	var sources int
	var bytes int64
	isIncremental := false
	for _, d := range b.Data {
		if d.Missing {
			continue
		}
		sources++
		bytes += d.Bytes
		isIncremental = isIncremental || b.SnapshotOf(d).ID != ""
	}
	if !isIncremental {
		return ""
	}
	return fmt.Sprintf("added %s for %s in %s",
		words.Size(b.Added()), words.Size(bytes), words.Count(sources, "source", "sources"))
}

// SnapshotOf returns the restic snapshot that holds a source, or the zero value if the source is stored in an archive.
func (b *Backup) SnapshotOf(d BackupData) Snapshot {
	for _, o := range b.Stored {
		if o.Name == d.Object {
			return o.Snapshot.Of(d)
		}
	}
	return Snapshot{}
}

// Of returns the snapshot with Folder, Stream and Dump set for the source d, which it holds among others. A snapshot
// that holds only d is returned unchanged.
func (s Snapshot) Of(d BackupData) Snapshot {
	if d.Folder != "" {
		s.Folder, s.Stream, s.Dump = d.Folder, d.Stream, d.Dump != nil
	}
	return s
}
