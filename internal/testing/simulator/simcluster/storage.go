package simcluster

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/store"
)

// storage holds the objects of all repositories.
type storage struct {
	objects map[string]object
	isDown  bool
	// damagedWrites is a part of the keys of the objects that are stored with a wrong byte, or "".
	damagedWrites string
	// packContents names the source whose data a pack of restic holds, by the pack's ID.
	packContents map[string]string
}

type object struct {
	content  []byte
	modified time.Time
}

// Objects lists the keys of all stored objects, oldest first. A space and the name of a source follow that of a pack.
func (c *Cluster) Objects() []string {
	defer c.lock()()
	objects := c.storage.objects
	keys := slices.SortedFunc(maps.Keys(objects), func(a, b string) int {
		return cmp.Or(objects[a].modified.Compare(objects[b].modified), strings.Compare(a, b))
	})
	return lists.Map(keys, func(key string) string { return strings.TrimSpace(key + " " + c.storage.packContents[path.Base(key)]) })
}

// Damage changes one byte of an entry of Objects. In a pack it lies in the first blob.
func (c *Cluster) Damage(object string) {
	const offsetInPack = 20
	defer c.lock()()
	key, _, isPack := strings.Cut(object, " ")
	content := c.storage.objects[key].content
	if isPack {
		content[offsetInPack] ^= 0xFF
	} else {
		content[len(content)/2] ^= 0xFF
	}
}

// DamageWrites changes one byte of each object that is stored from now on, if its key contains a text.
func (c *Cluster) DamageWrites(partOfKey string) {
	defer c.lock()()
	c.storage.damagedWrites = partOfKey
}

// OpenStore implements workspace.Dependencies.OpenStore, for URLs of any scheme.
func (p *Process) OpenStore(o store.Options) store.Store {
	return &bucket{process: p, root: o.URL.Host + o.URL.Path + "/"}
}

// bucket is one repository's part of the storage.
type bucket struct {
	process *Process
	root    string
}

func (b *bucket) do(ctx context.Context, call, key string, f func(objects map[string]object) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	return b.process.call("storage "+call+" "+key, func() error {
		s := b.process.cluster.storage
		if s.isDown {
			return errors.New("the storage does not answer")
		}
		return f(s.objects)
	})
}

type upload struct {
	bytes.Buffer
	commit func([]byte) error
}

func (u *upload) Commit() error { return u.commit(u.Bytes()) }
func (*upload) Cancel()         {}

func (b *bucket) Create(ctx context.Context, key string) (store.Writer, error) {
	return &upload{commit: func(content []byte) error {
		name := key
		if strings.HasSuffix(key, "/manifest.json") && bytes.Contains(content, []byte(`"undoes":`)) {
			name += " of an undo"
		}
		return b.do(ctx, "write", name, func(objects map[string]object) error {
			if part := b.process.cluster.storage.damagedWrites; part != "" && strings.Contains(key, part) {
				content[len(content)/2] ^= 0xFF
			}
			objects[b.root+key] = object{content, time.Now()}
			return nil
		})
	}}, ctx.Err()
}

func (b *bucket) CreateOnce(ctx context.Context, key string, content []byte) error {
	return b.do(ctx, "write", key, func(objects map[string]object) error {
		if old, exists := objects[b.root+key]; exists && !bytes.Equal(old.content, content) {
			return fs.ErrExist
		}
		objects[b.root+key] = object{bytes.Clone(content), time.Now()}
		return nil
	})
}

func (b *bucket) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	content, _, err := b.OpenRange(ctx, key, 0, -1)
	return content, err
}

func (b *bucket) OpenRange(ctx context.Context, key string, offset, length int64) (r io.ReadCloser, size int64, err error) {
	err = b.do(ctx, "read", key, func(objects map[string]object) error {
		o, exists := objects[b.root+key]
		if !exists {
			return fs.ErrNotExist
		}
		if size = int64(len(o.content)); length < 0 {
			length = size
		}
		r = io.NopCloser(io.NewSectionReader(bytes.NewReader(o.content), offset, length))
		return nil
	})
	return r, size, err
}

func (b *bucket) List(ctx context.Context, prefix string) (list []store.Object, err error) {
	err = b.do(ctx, "list", prefix, func(objects map[string]object) error {
		for key, o := range objects {
			if rest, isBelow := strings.CutPrefix(key, b.root+prefix); isBelow {
				list = append(list, store.Object{Key: prefix + rest, Size: int64(len(o.content)), Modified: o.modified})
			}
		}
		return nil
	})
	slices.SortFunc(list, func(a, b store.Object) int { return strings.Compare(a.Key, b.Key) })
	return list, err
}

func (b *bucket) ListNames(ctx context.Context, prefix string) ([]string, error) {
	list, err := b.List(ctx, prefix)
	return lists.SortedUnique(lists.Map(list, func(o store.Object) string { return components(o.Key[len(prefix):])[0] })), err
}

func (b *bucket) Remove(ctx context.Context, key string) error {
	return b.do(ctx, "remove", key, func(objects map[string]object) error {
		delete(objects, b.root+key)
		return nil
	})
}

func (*bucket) SyncDirectory(context.Context, string) error        { return nil }
func (*bucket) RemoveEmptyDirectory(context.Context, string) error { return nil }
func (*bucket) Close() error                                       { return nil }
