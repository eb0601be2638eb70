package state

import "cmp"

// Link is a symbolic link on a host, with its target.
type Link struct {
	Path   string `json:"path"`   // the link's own path, with its parent directories resolved
	Target string `json:"target"` // the link's target, as readlink prints it
}

// Layout records the symbolic links, mounts and parent directories around a discovered directory, or around the
// directory behind a volume, so that a restore can recreate them. It is omitted for an ordinary directory: one that is
// reached without links, lies on its parent's local disk, and has only parents that root owns.
type Layout struct {
	Real string `json:"real"` // the directory's path with all symbolic links resolved
	// Links are the symbolic links on the way to the directory, in the order in which they are followed.
	Links []Link `json:"links,omitempty"`
	// Mount is the mount point of the directory's network share, or the directory's real path if it is a separate file
	// system.
	Mount string `json:"mount,omitempty"`
	// Server identifies the network share that holds the directory. It is absent for a local disk.
	Server string `json:"server,omitempty"`
	// Nodes are the names of the nodes that used the directory on that network share.
	Nodes []string `json:"nodes,omitempty"`
	// Parents are the directories above the real path that root does not own, outermost first.
	Parents []Parent `json:"parents,omitempty"`
	// Nested are the paths inside the directory that are backed up as separate sources. The directory's own copy omits
	// them.
	Nested []string `json:"nested,omitempty"`
	// Outer is the path of the nearest enclosing directory whose copy omits this source as a nested one.
	Outer string `json:"outer,omitempty"`
}

// Parent records the owner and the mode of a directory above a source.
type Parent struct {
	Path  string `json:"path"`  // the directory's path with symbolic links resolved
	Owner string `json:"owner"` // the directory's owner, as UID:GID
	Mode  string `json:"mode"`  // the directory's permission bits, in octal
}

// RealPath returns the host path of an automatically discovered source, with symbolic links resolved. It returns "" for
// a volume that is not bound to a host directory, and for a source that the configuration declares.
func (d BackupData) RealPath() string {
	switch {
	case d.Layout != nil:
		return d.Layout.Real
	case d.Found && d.Kind == DataDirectory:
		return d.Subject()
	}
	return ""
}

// Links returns the symbolic links that led to the source when it was backed up, or nil if none were recorded.
func (d BackupData) Links() []Link {
	if d.Layout == nil {
		return nil
	}
	return d.Layout.Links
}

// LiesIn reports whether the real path of d was inside that of outer, or equal to it. It returns false if either source
// has no RealPath.
func (d BackupData) LiesIn(outer BackupData) bool {
	return d.RealPath() != "" && outer.RealPath() != "" && IsPathWithin(d.RealPath(), outer.RealPath())
}

// ExcludedPath is a directory or file that applications mount, and whose content a backup omits on purpose.
type ExcludedPath struct {
	Path    string `json:"path"`
	Node    string `json:"node"`              // the node's name in the configuration
	NodeID  string `json:"node_id,omitempty"` // the node's ID in the swarm at the time of the backup
	Machine string `json:"machine,omitempty"` // a digest of the host's machine ID
	File    bool   `json:"file,omitempty"`    // whether the path is a single file
	Owner   string `json:"owner"`             // the path's owner, as UID:GID
	Mode    string `json:"mode"`              // the path's permission bits, in octal
	// Real is the path with symbolic links resolved. It is empty if the path has no links.
	Real  string `json:"real,omitempty"`
	Links []Link `json:"links,omitempty"` // the symbolic links on the way to the path, in order
}

// RealPath returns the excluded path with symbolic links resolved.
func (e ExcludedPath) RealPath() string { return cmp.Or(e.Real, e.Path) }
