package tarball

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/repository/archive"
)

const (
	// mostFile is how large one file of a swarm directory may be: a log file has 64 MB, and a
	// snapshot of thousands of services a few.
	mostFile = 2 << 30
	// mostFiles is how many files of swarm directories are taken, mostPlaces how many of these
	// are told apart.
	mostFiles  = 10000
	mostPlaces = 1000
)

// Found is a swarm directory that was taken out of an archive or a directory.
type Found struct {
	Dir     string    // its private copy
	Place   string    // where it lay, "." for the top
	Written time.Time // when its raft log was last written to, by its files; zero where there is none
	Live    bool      // the engine ran when it was copied, or was killed before
}

// place is a swarm directory, or a part of one, on its way into private storage.
type place struct {
	Found
	log          bool // it has a raft log
	certificates bool
	files        []string // by their names in the archive
}

// collector takes the files of swarm directories, and notes what else tells why there is none.
type collector struct {
	dir    string
	only   string // the place that is wanted, "" for any
	room   func(int64) error
	places map[string]*place
	order  []string
	made   int      // how many places there were, with those that were forgotten
	many   bool     // one has to be named, and nothing more is taken
	inner  []string // swarm directories of engines in containers, which nobody has named
	files  int
	taken  map[string]string // by the names in the archive: hard links lead to them
	empty  map[string]bool   // directories called swarm with nothing in them
	links  map[string]string // symbolic links in the place of a swarm directory or a part of it
	tops   []string          // the first few names, for whoever has taken the wrong archive
	from   string            // the directory that is looked at, "" for an archive
	packed string            // an archive in it, which may hold what is looked for; the first whose name says so
}

func newCollector(dir string, o Options) *collector {
	return &collector{dir: dir, only: o.Place, room: o.Room, places: map[string]*place{}, taken: map[string]string{}, empty: map[string]bool{}, links: map[string]string{}}
}

// entry is a file, directory or link as an archive tells it.
type entry struct {
	name    string // without what its archiver put in front
	kind    byte   // 'f', 'd', 'h' for a hard link, 's' for a symbolic one
	target  string // of a link
	size    int64
	written time.Time
}

// take writes an entry where it belongs to a swarm directory.
func (c *collector) take(e entry, content io.Reader) error {
	if len(c.tops) < 3 && e.name != "" {
		c.tops = append(c.tops, e.name)
	}
	if e.kind == 'f' {
		c.mayBePacked(e.name)
	}
	delete(c.empty, path.Dir(e.name))
	at, file, ok := split(e.name)
	switch {
	case e.kind == 'd':
		if path.Base(e.name) == "swarm" {
			c.empty[e.name] = true
		}
		return nil
	case e.kind == 's' && (ok || path.Base(e.name) == "swarm" || path.Base(e.name) == raft || path.Base(e.name) == certificates):
		c.links[e.name] = e.target
		return nil
	case e.kind == 's' || !ok || c.only != "" && at != c.only:
		return nil
	case c.only == "" && layers.MatchString(at):
		if !slices.Contains(c.inner, at) && len(c.inner) < mostPlaces {
			c.inner = append(c.inner, at)
		}
		return nil
	}
	p, err := c.place(at)
	if p == nil || err != nil {
		return err
	}
	if file == nextSegment {
		p.Live = true
		return nil
	}
	switch path.Dir(file) {
	case certificates:
		p.certificates = true
	case logDir, snapshotDir:
		p.log = true
		if err := os.MkdirAll(filepath.Join(p.Dir, filepath.FromSlash(snapshotDir)), 0o700); err != nil { // a young swarm has none, and not every archiver keeps empty directories
			return err
		}
		if e.written.After(p.Written) {
			p.Written = e.written
		}
	}
	if c.tooMany(); c.many {
		return nil
	}
	return c.write(p, file, e, content)
}

// archives are the names of files that scripts pack a swarm directory into, before all of it is packed again.
var archives = regexp.MustCompile(`(?i)\.(tar|tar\.[a-z0-9]+|tgz|tbz2?|txz|tzst)$`)

// mayBePacked notes an archive.
func (c *collector) mayBePacked(name string) {
	if archives.MatchString(name) && !strings.Contains(name, "'") && (c.packed == "" || strings.Contains(path.Base(name), "swarm") && !strings.Contains(path.Base(c.packed), "swarm")) {
		c.packed = name
	}
}

// place gives the record of a swarm directory; nil where there are too many to tell apart.
func (c *collector) place(at string) (*place, error) {
	if p := c.places[at]; p != nil {
		return p, nil
	}
	if len(c.order) == mostPlaces {
		if forgot, err := c.forget(); !forgot || err != nil {
			return nil, err
		}
	}
	p := &place{Found: Found{Place: at, Dir: filepath.Join(c.dir, strconv.Itoa(c.made), "swarm")}}
	c.places[at], c.order = p, append(c.order, at)
	c.made++
	return p, os.MkdirAll(p.Dir, 0o700)
}

// forget gives up the first place that has nothing but state files: each container has one, and other
// programs do. An archive has the files of one directory near each other.
func (c *collector) forget() (bool, error) {
	i := slices.IndexFunc(c.order, func(at string) bool { p := c.places[at]; return !p.log && !p.certificates && !p.Live })
	if i < 0 {
		return false, nil
	}
	p := c.places[c.order[i]]
	delete(c.places, p.Place)
	c.order = slices.Delete(c.order, i, i+1)
	for _, name := range p.files {
		delete(c.taken, name)
	}
	c.files -= len(p.files)
	return true, os.RemoveAll(filepath.Dir(p.Dir))
}

// tooMany ends the taking where one has to be named anyway: several copies need not fit into memory.
func (c *collector) tooMany() {
	if c.many || len(c.whole()) < 2 {
		return
	}
	c.many = true
	for _, p := range c.places {
		_ = os.RemoveAll(filepath.Dir(p.Dir)) // the private directory goes as a whole later
	}
}

// whole are the swarm directories with a raft log.
func (c *collector) whole() (list []*place) {
	for _, at := range c.order {
		if p := c.places[at]; p.log {
			list = append(list, p)
		}
	}
	return list
}

func (c *collector) write(p *place, file string, e entry, content io.Reader) error {
	if c.files++; c.files > mostFiles {
		return refuse("The input has too many files in swarm directories", fmt.Sprintf("The limit is %d.", mostFiles),
			"unpack the directory that you want, and import it")
	}
	p.files = append(p.files, e.name)
	to := filepath.Join(p.Dir, filepath.FromSlash(file))
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	if err := os.Remove(to); err != nil && !errors.Is(err, os.ErrNotExist) { // an archive that was added to has a later one
		return err
	}
	if e.kind == 'h' {
		from := c.taken[clean(e.target)]
		if from == "" {
			return refuse(fmt.Sprintf("%q is a link to another file", e.name),
				fmt.Sprintf("Its target, %q, does not precede it in the archive, or was skipped.", e.target),
				"unpack the archive, and import the directory: requeen backup import DIR")
		}
		c.taken[e.name] = to
		return os.Link(from, to)
	}
	if e.size > mostFile {
		return refuse(fmt.Sprintf("%q is too large", e.name),
			fmt.Sprintf("Its size is %d bytes, and the limit for a file in a swarm directory is %d.", e.size,
				int64(mostFile)), "import another copy")
	}
	if err := c.room(e.size); err != nil {
		return err
	}
	c.taken[e.name] = to
	return writeFile(to, e, content)
}

func writeFile(to string, e entry, content io.Reader) error {
	f, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	size, _, err := archive.CopySparse(f, io.LimitReader(content, mostFile))
	if err == nil && size < e.size {
		err = io.ErrUnexpectedEOF
	}
	return errors.Join(err, f.Close(), os.Chtimes(to, e.written, e.written))
}
