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

// node is a file or a directory in a tree, as JSON. One of restic's keeps all that any version has written.
type node []byte

// nodeFields are the fields of a node that are read or written here.
type nodeFields struct {
	Name       string          `json:"name"` // as strconv.Quote writes it, without the quotes
	Type       string          `json:"type"`
	Mode       fs.FileMode     `json:"mode,omitempty"`
	Modified   time.Time       `json:"mtime"`
	Accessed   time.Time       `json:"atime"`
	Changed    time.Time       `json:"ctime"`
	UID        uint32          `json:"uid"`
	GID        uint32          `json:"gid"`
	Inode      uint64          `json:"inode,omitempty"`
	DeviceID   uint64          `json:"device_id,omitempty"`
	Size       uint64          `json:"size,omitempty"`
	Links      uint64          `json:"links,omitempty"`
	Target     string          `json:"linktarget,omitempty"`
	RawTarget  []byte          `json:"linktarget_raw,omitempty"`
	Attributes []attribute     `json:"extended_attributes,omitempty"`
	Device     uint64          `json:"device,omitempty"`
	Content    json.RawMessage `json:"content"`
	Subtree    string          `json:"subtree,omitempty"`
}

type attribute struct {
	Name  string `json:"name"`
	Value []byte `json:"value"`
}

// fields returns the zero value for a nil node. Any other was parsed before.
func (n node) fields() (f nodeFields) {
	_ = json.Unmarshal(n, &f)
	return f
}

// linkedID is the same for all names of a file, and zero for what has one name.
func (f nodeFields) linkedID() changes.FileID {
	if f.Type != nodeTypes[0] || f.Links <= 1 {
		return changes.FileID{}
	}
	return changes.FileID{Device: f.DeviceID, Inode: f.Inode}
}

func (f nodeFields) blobs() (ids []string) {
	_ = json.Unmarshal(f.Content, &ids) // a directory has none
	return ids
}

// with returns the node with one field replaced, nil for nil.
func (n node) with(field string, value json.RawMessage) node {
	var all map[string]json.RawMessage
	if json.Unmarshal(n, &all) != nil {
		return nil
	}
	all[field] = value
	text, _ := json.Marshal(all) // of valid JSON
	return text
}

func quoted(plain string) json.RawMessage { return json.RawMessage(`"` + plain + `"`) }

var nodeTypes = map[fs.FileMode]string{0: "file", fs.ModeDir: "dir", fs.ModeSymlink: "symlink", fs.ModeNamedPipe: "fifo",
	fs.ModeDevice: "dev", fs.ModeDevice | fs.ModeCharDevice: "chardev"}

// newNode returns the node of an entry, with the content of another. It has no ctime, so the next backup reads its file.
func newNode(e *changes.Entry, content nodeFields) node {
	name, modified := strconv.Quote(path.Base(e.Path)), e.Modified.UTC()
	if modified.Year() < 0 || modified.Year() > 9999 { // JSON has no such time
		modified = time.Time{}
	}
	f := nodeFields{Name: name[1 : len(name)-1], Type: nodeTypes[e.Mode.Type()], Mode: e.Mode, Modified: modified, Accessed: modified,
		UID: e.UID, GID: e.GID, Inode: e.Inode, DeviceID: e.Device, Target: e.Target, Device: e.Number, Size: content.Size, Content: content.Content}
	if !e.Mode.IsDir() {
		f.Links = e.Links
	}
	if !utf8.ValidString(e.Target) {
		f.RawTarget = []byte(e.Target)
	}
	for _, name := range slices.Sorted(maps.Keys(e.Attributes)) {
		f.Attributes = append(f.Attributes, attribute{name, e.Attributes[name]})
	}
	text, _ := json.Marshal(f) // its times were checked
	return text
}

// madeUpTime is that of nodes which stand for nothing on a host.
var madeUpTime = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

func folderNode(name string) node {
	return newNode(&changes.Entry{Path: name, Mode: fs.ModeDir | 0o700, Modified: madeUpTime}, nodeFields{})
}

// directory is the content of a tree, by name.
type directory map[string]node

func parseDirectory(text []byte) (directory, error) {
	var tree struct {
		Nodes []json.RawMessage `json:"nodes"`
	}
	if err := json.Unmarshal(text, &tree); err != nil {
		return nil, fmt.Errorf("restic has stored a tree of an unknown form: %w", err)
	}
	d := directory{}
	for _, n := range tree.Nodes {
		var f nodeFields
		err := json.Unmarshal(n, &f)
		if err == nil {
			f.Name, err = strconv.Unquote(`"` + f.Name + `"`)
		}
		if err != nil {
			return nil, fmt.Errorf("restic has stored a file of an unknown form: %w", err)
		}
		d[f.Name] = node(n)
	}
	return d, nil
}

// text returns the tree. restic finds a node by bisection, so they are sorted.
func (d directory) text() []byte {
	nodes := lists.Map(slices.Sorted(maps.Keys(d)), func(name string) []byte { return d[name] })
	return slices.Concat([]byte(`{"nodes":[`), bytes.Join(nodes, []byte(",")), []byte("]}\n"))
}
