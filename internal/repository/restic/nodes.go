package restic

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/world/helper/changes"
)

// rawNode is the raw JSON of one entry of a restic tree, such as a file or a directory. Keeping the JSON preserves all
// fields that any version of restic has written.
type rawNode []byte

// nodeFields holds those fields of a tree entry that this package reads or writes.
type nodeFields struct {
	Name       string              `json:"name"` // escaped as by strconv.Quote, without the surrounding quotes
	Type       string              `json:"type"`
	Mode       fs.FileMode         `json:"mode,omitempty"`
	Modified   time.Time           `json:"mtime"`
	Accessed   time.Time           `json:"atime"`
	Changed    time.Time           `json:"ctime"`
	UID        uint32              `json:"uid"`
	GID        uint32              `json:"gid"`
	Inode      uint64              `json:"inode,omitempty"`
	DeviceID   uint64              `json:"device_id,omitempty"`
	Size       uint64              `json:"size,omitempty"`
	Links      uint64              `json:"links,omitempty"`
	Target     string              `json:"linktarget,omitempty"`
	RawTarget  []byte              `json:"linktarget_raw,omitempty"`
	Attributes []extendedAttribute `json:"extended_attributes,omitempty"`
	Device     uint64              `json:"device,omitempty"`
	Content    json.RawMessage     `json:"content"`
	Subtree    string              `json:"subtree,omitempty"`
}

type extendedAttribute struct {
	Name  string `json:"name"`
	Value []byte `json:"value"`
}

// fields decodes the node, and returns the zero value for a nil node. Decoding can't fail, because every other node has
// been parsed before.
func (n rawNode) fields() (f nodeFields) {
	_ = json.Unmarshal(n, &f)
	return f
}

// hardLinkID returns the device and inode that all hard links to a regular file share. It returns the zero value for
// any other entry, and for a file with only one link.
func (f nodeFields) hardLinkID() changes.FileID {
	if f.Type != nodeTypeByFileMode[0] || f.Links <= 1 {
		return changes.FileID{}
	}
	return changes.FileID{Device: f.DeviceID, Inode: f.Inode}
}

// blobIDs returns the IDs of the data blobs that make up a file's content, in order.
func (f nodeFields) blobIDs() (ids []string) {
	_ = json.Unmarshal(f.Content, &ids) // a directory has no content
	return ids
}

// withField returns a copy of the node in which one JSON field is set to value. It returns nil for a nil node.
func (n rawNode) withField(field string, value json.RawMessage) rawNode {
	var all map[string]json.RawMessage
	if json.Unmarshal(n, &all) != nil {
		return nil
	}
	all[field] = value
	text, _ := json.Marshal(all) // valid JSON always encodes
	return text
}

// jsonString returns plain as a JSON string. plain must need no escaping.
func jsonString(plain string) json.RawMessage { return json.RawMessage(`"` + plain + `"`) }

// nodeTypeByFileMode maps the type bits of a file mode to restic's node types.
var nodeTypeByFileMode = map[fs.FileMode]string{0: "file", fs.ModeDir: "dir", fs.ModeSymlink: "symlink", fs.ModeNamedPipe: "fifo",
	fs.ModeDevice: "dev", fs.ModeDevice | fs.ModeCharDevice: "chardev"}

// nodeForChangedEntry returns the node for a changed entry, with the size and the blobs of content. The node has no ctime, which
// makes the next backup read the file again.
func nodeForChangedEntry(e *changes.Entry, content nodeFields) rawNode {
	name := strconv.Quote(path.Base(e.Path))
	modified := e.Modified.UTC()
	if modified.Year() < 0 || modified.Year() > 9999 { // JSON can't encode such a time
		modified = time.Time{}
	}
	f := nodeFields{
		Name: name[1 : len(name)-1], Type: nodeTypeByFileMode[e.Mode.Type()],
		Mode: e.Mode, Modified: modified, Accessed: modified,
		UID: e.UID, GID: e.GID, Inode: e.Inode, DeviceID: e.Device, Target: e.Target, Device: e.Number,
		Size: content.Size, Content: content.Content,
	}
	if !e.Mode.IsDir() {
		f.Links = e.Links
	}
	if !utf8.ValidString(e.Target) {
		f.RawTarget = []byte(e.Target)
	}
	for _, name := range slices.Sorted(maps.Keys(e.Attributes)) {
		f.Attributes = append(f.Attributes, extendedAttribute{name, e.Attributes[name]})
	}
	text, _ := json.Marshal(f) // only an invalid time could fail, and that was replaced above
	return text
}

// placeholderTime is the fixed timestamp of the nodes and snapshots that requeen creates and that correspond to nothing
// on a host.
var placeholderTime = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// folderNode returns the node for a top-level directory of a snapshot. The caller sets its subtree.
func folderNode(name string) rawNode {
	return nodeForChangedEntry(&changes.Entry{Path: name, Mode: fs.ModeDir | 0o700, Modified: placeholderTime}, nodeFields{})
}

// directory holds the entries of a restic tree, keyed by file name.
type directory map[string]rawNode

func parseDirectory(text []byte) (directory, error) {
	var tree struct {
		Nodes []json.RawMessage `json:"nodes"`
	}
	if err := json.Unmarshal(text, &tree); err != nil {
		return nil, fmt.Errorf("restic has stored a tree in an unknown format: %w", err)
	}
	d := directory{}
	for _, n := range tree.Nodes {
		var f nodeFields
		err := json.Unmarshal(n, &f)
		if err == nil {
			f.Name, err = strconv.Unquote(`"` + f.Name + `"`)
		}
		if err != nil {
			return nil, fmt.Errorf("restic has stored a file in an unknown format: %w", err)
		}
		d[f.Name] = rawNode(n)
	}
	return d, nil
}

// treeJSON returns the directory as the JSON of a restic tree. The entries are sorted by name, because restic finds
// them by binary search.
func (d directory) treeJSON() []byte {
	nodes := lists.Map(slices.Sorted(maps.Keys(d)), func(name string) []byte { return d[name] })
	return slices.Concat([]byte(`{"nodes":[`), bytes.Join(nodes, []byte(",")), []byte("]}\n"))
}
