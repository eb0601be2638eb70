package state

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/base/words"
)

// OldestRestic is the first version of restic that requeen works with.
const OldestRestic = "0.14"

// Restic is the restic program of a machine. The zero value is none.
type Restic struct {
	Version string `json:"version,omitempty"` // such as 0.14.0
	// System is what the program is built for, such as linux/amd64. Of requeen's machine it is empty where
	// the program can't be copied to a host, as a script can't.
	System string `json:"system,omitempty"`
}

// ParseRestic reads the line that restic version prints.
func ParseRestic(line string) Restic {
	fields := strings.Fields(line)
	if len(fields) < 3 || fields[0] != "restic" {
		return Restic{}
	}
	return Restic{Version: strings.TrimPrefix(fields[1], "v"), System: fields[len(fields)-1]}
}

// IsUsable reports whether there is one, and it is OldestRestic or later.
func (r Restic) IsUsable() bool {
	var major, minor int
	_, err := fmt.Sscanf(r.Version, "%d.%d", &major, &minor)
	return err == nil && (major > 0 || minor >= 14)
}

// shortfall names what a machine has in place of a usable one.
func (r Restic) shortfall() string {
	if r.Version == "" {
		return "no restic"
	}
	return "only restic " + r.Version
}

// ResticLack is why restic can't run where it is needed. The zero value is no lack.
type ResticLack struct {
	Node   string // "" for requeen's machine
	Reason string // a clause
	Remedy string // a sentence that ends with what to type
}

// Exists reports whether anything is lacking.
func (l ResticLack) Exists() bool { return l.Reason != "" }

// Words returns the reason and the remedy.
func (l ResticLack) Words() string { return l.Reason + ". " + l.Remedy }

// LackHere judges r as the restic of requeen's machine.
func (r Restic) LackHere() ResticLack {
	if r.IsUsable() {
		return ResticLack{}
	}
	return ResticLack{Reason: "the machine where requeen runs has " + r.shortfall(),
		Remedy: "Set RQ_RESTIC=/path/to/restic, or install restic " + OldestRestic + " or later on it: apt install restic"}
}

// LackOn judges r as the restic of requeen's machine for work on a host. Both need one, and a host without
// one can get a copy of r.
func (r Restic) LackOn(h *Host) ResticLack {
	if lack := r.LackHere(); lack.Exists() {
		return lack
	}
	if h.Restic.IsUsable() || r.System != "" && r.System == h.System {
		return ResticLack{}
	}
	return ResticLack{Node: h.Name, Remedy: InstallRestic(h.Name),
		Reason: fmt.Sprintf("%s has %s, and the one where requeen runs is no program for %s", h.Name, h.Restic.shortfall(), cmp.Or(h.System, "its system"))}
}

// InstallRestic is the remedy for a node without a usable restic.
func InstallRestic(node string) string {
	return fmt.Sprintf("Install restic %s or later on %s: apt install restic", OldestRestic, node)
}

// Added returns the bytes that the object's backup has added to the repository for it.
func (o StoredObject) Added() int64 { return o.Size + o.Snapshot.Added }

// Added returns the bytes that a backup has stored. Of a snapshot, only what was new counts.
func (b *Backup) Added() (n int64) {
	for _, o := range b.Stored {
		n += o.Added()
	}
	return n
}

// IncrementWords says how much an incremental backup holds and what it has added, "" for another backup.
func (b *Backup) IncrementWords() string {
	var sources int
	var bytes int64
	isIncremental := false
	for _, d := range b.Data {
		if !d.Missing {
			sources, bytes, isIncremental = sources+1, bytes+d.Bytes, isIncremental || b.SnapshotOf(d).ID != ""
		}
	}
	if !isIncremental {
		return ""
	}
	return fmt.Sprintf("added %s for %s in %s", words.Size(b.Added()), words.Size(bytes), words.Count(sources, "source", "sources"))
}

// SnapshotOf returns the snapshot that holds a source, the zero value for one in an archive.
func (b *Backup) SnapshotOf(d BackupData) Snapshot {
	for _, o := range b.Stored {
		if o.Name == d.Object {
			return o.Snapshot.Of(d)
		}
	}
	return Snapshot{}
}

// Of returns the snapshot with the place and the form that one of its sources has in it.
func (s Snapshot) Of(d BackupData) Snapshot {
	if d.Folder != "" {
		s.Folder, s.Stream, s.Dump = d.Folder, d.Stream, d.Dump != nil
	}
	return s
}
