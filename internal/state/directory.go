package state

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
)

// DirectoryIdentity tells a directory from another one at the same path. It survives writes and reboots.
type DirectoryIdentity struct {
	// Inode is the inode number of a directory on a host's own disk, in decimal.
	Inode string `json:"inode,omitempty"`
	// BornAt is its birth time in UTC, by the host's clock. It is absent if the host does not report one.
	BornAt time.Time `json:"born_at,omitzero"`
	// Share is the type and the source of the share on which the directory lies. It then has no inode or birth time.
	Share string `json:"share,omitempty"`
}

// Equal reports whether both are the same directory.
func (d DirectoryIdentity) Equal(other DirectoryIdentity) bool {
	return d.Inode == other.Inode && d.BornAt.Equal(other.BornAt) && d.Share == other.Share
}

// IsZero reports whether nothing is known of the directory.
func (d DirectoryIdentity) IsZero() bool { return d.Equal(DirectoryIdentity{}) }

// LocalDirectory is the directory that a host has for a service's volume or bind mount.
type LocalDirectory struct {
	ID       string            `json:"id"`       // of the data, such as volume.pgdata
	Identity DirectoryIdentity `json:"identity"` // of what is at its path now; empty if the host has not told
	// AreMountsUnknown reports that the host has not told whether the running containers have its file system.
	AreMountsUnknown bool `json:"are_mounts_unknown,omitempty"`
	// StartedBeforeMount are the services whose running containers do not have the directory's file system.
	StartedBeforeMount []string `json:"started_before_mount,omitempty"`
	// Files is absent unless the directory may have replaced the recorded one, and could be listed.
	Files *DirectoryFiles `json:"files,omitempty"`
	// IsUnlisted reports that the listing has failed.
	IsUnlisted bool `json:"is_unlisted,omitempty"`
}

// DirectoryFiles summarises the regular files in a directory, for a comparison with backups.
type DirectoryFiles struct {
	Count int64 `json:"count"` // of the listed files
	Bytes int64 `json:"bytes"` // the sum of their sizes
	// IsPartial reports that the directory has more files than could be listed.
	IsPartial bool `json:"is_partial,omitempty"`
	// IsBeforeBackups reports that no backup had the data when they were listed, so Sample is empty.
	IsBeforeBackups bool `json:"is_before_backups,omitempty"`
	// Sample has those of the files that are in the sample of any backup.
	Sample FileSample `json:"sample,omitempty"`
	// Instances are the marks of the databases among the files.
	Instances []string `json:"instances,omitempty"`
	// IsCopied reports that a file is older than the directory, as after cp -a or rsync -a. If the backups have a sample,
	// only its files count.
	IsCopied bool `json:"is_copied,omitempty"`
}

// Directory returns the host's directory for some data, or nil if none was observed. s may be nil.
func (s *Storage) Directory(id string) *LocalDirectory {
	if s == nil {
		return nil
	}
	return lists.Pointer(s.Directories, func(d *LocalDirectory) bool { return d.ID == id })
}

// DirectoryFault says why the directory that a service has on a node is not its data.
type DirectoryFault string

// The faults of a directory.
const (
	DirectoryReplaced      DirectoryFault = "replaced"       // another directory lacks most of the backed-up files
	DirectoryRecreated     DirectoryFault = "recreated"      // a volume was created again before a backup had its files
	DirectoryRemoved       DirectoryFault = "removed"        // there is none, and no task is about to create one
	DirectoryNotMounted    DirectoryFault = "not_mounted"    // the host has a local directory in place of the share
	DirectoryMountedLate   DirectoryFault = "mounted_late"   // a task has the directory below the host's mount
	DirectoryUnlisted      DirectoryFault = "unlisted"       // neither its identity nor its files show that it is the data
	DirectoryMountsUnknown DirectoryFault = "mounts_unknown" // the mounts of its tasks could not be read
)

// IsCertain reports whether something is known to be wrong, as opposed to a check that has failed.
func (f DirectoryFault) IsCertain() bool {
	return f != "" && f != DirectoryUnlisted && f != DirectoryMountsUnknown
}

// IsOtherDirectory reports whether a backup of the directory must not take the place of the earlier ones.
func (f DirectoryFault) IsOtherDirectory() bool {
	return f == DirectoryReplaced || f == DirectoryUnlisted
}

// HomeDirectory records which directory holds a service's data on a node.
type HomeDirectory struct {
	Node     string            `json:"node"`              // the name of the node block
	Identity DirectoryIdentity `json:"identity,omitzero"` // absent if the node was never seen to have the data
	// Fault is what was wrong when the node was last observed.
	Fault DirectoryFault `json:"fault,omitempty"`
}

// IsShare reports whether the data lie on a share. Such a home has no hosts.
func (h DataHome) IsShare() bool {
	return slices.ContainsFunc(h.Directories, func(d HomeDirectory) bool { return d.Identity.Share != "" })
}

// Faults returns the directories that are not the service's data.
func (h DataHome) Faults() []HomeDirectory {
	return lists.Filter(h.Directories, func(d HomeDirectory) bool { return d.Fault != "" })
}
