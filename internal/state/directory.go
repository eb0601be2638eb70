package state

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
)

// DirectoryIdentity distinguishes a directory from another one that later appears at the same path. It stays Equal
// across writes and reboots.
type DirectoryIdentity struct {
	// Inode is the decimal inode number of a directory on a host's local disk. It is absent if the file system has a
	// birth time, but no stable inode numbers.
	Inode string `json:"inode,omitempty"`
	// BornAt is the directory's birth time in UTC, by the host's clock. It is absent if the host does not report one.
	BornAt time.Time `json:"born_at,omitzero"`
	// Share is the file system type and the source of the network share that holds the directory. If it is set, the
	// inode and the birth time are absent.
	Share string `json:"share,omitempty"`
}

// Equal reports whether d and other identify the same directory. The birth time alone decides only where there is no
// stable inode number, because directories that are created together share it.
func (d DirectoryIdentity) Equal(other DirectoryIdentity) bool {
	hasOnlyBirthTime := !d.BornAt.IsZero() && (d.Inode == "" || other.Inode == "")
	return (hasOnlyBirthTime || d.Inode == other.Inode) && d.BornAt.Equal(other.BornAt) && d.Share == other.Share
}

// IsZero reports whether the directory's identity is unknown.
func (d DirectoryIdentity) IsZero() bool { return d.Equal(DirectoryIdentity{}) }

// LocalDirectory describes the directory behind a service's volume or bind mount, as observed on one host.
type LocalDirectory struct {
	ID string `json:"id"` // the ID of the volume or directory, such as volume.pgdata
	// Identity identifies the directory that is at the path now. It is empty if the host did not report it.
	Identity DirectoryIdentity `json:"identity"`
	// AreMountsUnknown reports that the host could not determine whether the running containers see the directory's
	// current file system.
	AreMountsUnknown bool `json:"are_mounts_unknown,omitempty"`
	// StartedBeforeMount are the names of the services whose running containers do not see the directory's file system,
	// because it was mounted after they started.
	StartedBeforeMount []string `json:"started_before_mount,omitempty"`
	// Files summarises the directory's files. It is only present if the directory may have replaced the recorded one
	// or lost its database, and could be listed.
	Files *DirectoryFiles `json:"files,omitempty"`
	// IsUnlisted reports that the attempt to list the directory's files has failed.
	IsUnlisted bool `json:"is_unlisted,omitempty"`
}

// DirectoryFiles summarises the regular files in a directory, so that it can be compared with backups.
type DirectoryFiles struct {
	Count int64 `json:"count"` // the number of listed files
	Bytes int64 `json:"bytes"` // the total size of the listed files
	// IsPartial reports that the directory has more files than could be listed.
	IsPartial bool `json:"is_partial,omitempty"`
	// IsBeforeBackups reports that no backup of the directory existed when the files were listed, so the sample is
	// empty.
	IsBeforeBackups bool `json:"is_before_backups,omitempty"`
	// Sample holds an entry for each listed file whose name occurs in the file sample of any backup.
	Sample FileSample `json:"sample,omitempty"`
	// Instances are the digests that identify the database instances whose data directories are among the files.
	Instances []string `json:"instances,omitempty"`
	// IsCopied reports that a file is older than the directory itself, as after cp -a or rsync -a. If the backups have
	// a file sample, only the sampled files are considered.
	IsCopied bool `json:"is_copied,omitempty"`
}

// Directory returns the observed directory for an ID such as volume.pgdata, or nil if none was observed. s may be nil.
func (s *Storage) Directory(id string) *LocalDirectory {
	if s == nil {
		return nil
	}
	return lists.FindPointer(s.Directories, func(d *LocalDirectory) bool { return d.ID == id })
}

// DirectoryFault is the reason why the directory that a service uses on a node does not, or may not, hold the service's
// data.
type DirectoryFault string

// These constants are the values of DirectoryFault.
const (
	DirectoryReplaced      DirectoryFault = "replaced"       // a new directory lacks most of the backed-up files
	DirectoryEmptied       DirectoryFault = "emptied"        // the same directory no longer has the backed-up database
	DirectoryOverwritten   DirectoryFault = "overwritten"    // a new directory may be a copy of another node's older one
	DirectoryRecreated     DirectoryFault = "recreated"      // the volume was recreated before its first backup
	DirectoryRemoved       DirectoryFault = "removed"        // the directory is gone, and no task will create it
	DirectoryNotMounted    DirectoryFault = "not_mounted"    // the share is not mounted, so the directory is local
	DirectoryMountedLate   DirectoryFault = "mounted_late"   // the file system was mounted after a task started
	DirectoryUnverified    DirectoryFault = "unlisted"       // neither identity nor files could confirm the data
	DirectoryMountsUnknown DirectoryFault = "mounts_unknown" // the mounts of the service's tasks could not be read
)

// IsCertain reports whether f is a confirmed problem. It is false for no fault, and for a check that could not be
// completed.
func (f DirectoryFault) IsCertain() bool {
	return f != "" && f != DirectoryUnverified && f != DirectoryMountsUnknown
}

// IsOtherDirectory reports whether the directory may have replaced the one with the service's data. A backup of such a
// directory must not displace the earlier backups.
func (f DirectoryFault) IsOtherDirectory() bool {
	return f.LacksBackedUpData() || f == DirectoryOverwritten || f == DirectoryUnverified
}

// LacksBackedUpData reports whether the directory is known to have other content than its backup.
func (f DirectoryFault) LacksBackedUpData() bool {
	return f == DirectoryReplaced || f == DirectoryEmptied
}

// HomeDirectory records which directory holds a service's data on a node.
type HomeDirectory struct {
	Node string `json:"node"` // the node's name in the configuration
	// Identity identifies the directory. It is absent if the data were never observed on the node.
	Identity DirectoryIdentity `json:"identity,omitzero"`
	// Fault is what was wrong with the directory when the node was last observed. It is absent if nothing was.
	Fault DirectoryFault `json:"fault,omitempty"`
}

// IsShare reports whether the service's data are on a network share. The Hosts of such a home are empty.
func (h DataHome) IsShare() bool {
	return slices.ContainsFunc(h.Directories, func(d HomeDirectory) bool { return d.Identity.Share != "" })
}
