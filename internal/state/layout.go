package state

import "cmp"

// Link is a symbolic link on a host.
type Link struct {
	Path   string `json:"path"`   // with no link above it
	Target string `json:"target"` // as readlink prints it
}

// Layout is how a found directory, or the directory behind a volume, lay on its host. A directory that is reached
// without links, lies on its parent's local disk and has only root's directories above it has none.
type Layout struct {
	Real string `json:"real"` // the path without links
	// Links lead to Real, in the order in which they are followed.
	Links []Link `json:"links,omitempty"`
	// Mount is the mount point of its share, or Real where it is a file system of its own.
	Mount string `json:"mount,omitempty"`
	// Server names its share, and Nodes are those that used it there.
	Server string   `json:"server,omitempty"`
	Nodes  []string `json:"nodes,omitempty"`
	// Parents are the directories above Real that are not root's, the outermost first.
	Parents []Parent `json:"parents,omitempty"`
	// Nested are the paths below it that are sources of their own. Its copy does not contain them.
	Nested []string `json:"nested,omitempty"`
	// Outer is the path of the nearest directory that lists this source in Nested.
	Outer string `json:"outer,omitempty"`
}

// Parent is a directory above a source.
type Parent struct {
	Path  string `json:"path"`  // without links
	Owner string `json:"owner"` // UID:GID
	Mode  string `json:"mode"`  // in octal
}

// RealPath returns the path of a host, without links, at which a found source lay. It is "" for a volume that
// stands for no directory, and for any other source.
func (d BackupData) RealPath() string {
	switch {
	case d.Layout != nil:
		return d.Layout.Real
	case d.Found && d.Kind == DataDirectory:
		return d.Subject()
	}
	return ""
}

// Links returns the links that led to a source.
func (d BackupData) Links() []Link {
	if d.Layout == nil {
		return nil
	}
	return d.Layout.Links
}

// LiesIn reports whether a found source lay in another one, or in the same place, wherever links led.
func (d BackupData) LiesIn(outer BackupData) bool {
	return d.RealPath() != "" && outer.RealPath() != "" && Within(d.RealPath(), outer.RealPath())
}

// ExcludedPath is a directory or file that applications mount, and whose content a backup leaves out on purpose.
type ExcludedPath struct {
	Path    string `json:"path"`
	Node    string `json:"node"`              // the node's name in the configuration
	NodeID  string `json:"node_id,omitempty"` // that the node had in the swarm
	Machine string `json:"machine,omitempty"` // marks the node's host
	File    bool   `json:"file,omitempty"`    // it is a single file
	Owner   string `json:"owner"`             // UID:GID
	Mode    string `json:"mode"`              // in octal
	// Real and Links are as in a Layout, and empty where no link led to it.
	Real  string `json:"real,omitempty"`
	Links []Link `json:"links,omitempty"` // on the way to it
}

// RealPath returns the path without links.
func (e ExcludedPath) RealPath() string { return cmp.Or(e.Real, e.Path) }
