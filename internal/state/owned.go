package state

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

// OwnedPath is a file or folder of an application inside a directory that is backed up as a whole, such as /etc/dokploy.
type OwnedPath struct {
	Path         string   `json:"path"`         // from the top of that directory
	Applications []string `json:"applications"` // that mount it or are deployed from it, sorted
	// Lasting measures its files without logs and caches. It is absent where they were not measured.
	Lasting *Lasting `json:"lasting,omitempty"`
	// Shrunk reports that it has lost most of its files or bytes, and that the directory is suspect for that alone.
	Shrunk bool `json:"shrunk,omitempty"`

	Neighbours []string `json:"-"` // the other applications that own paths in it
	Users      []string `json:"-"` // the services and containers that own it or a path in it
	IsFolder   bool     `json:"-"` // it is a project's folder, which nothing mounts

	// A restore looks these up in the stored files.

	File         bool  `json:"-"`
	Files, Bytes int64 `json:"-"`
}

// Inside locates an inner source: an OwnedPath that is restored on its own, from the copy of the directory around it.
type Inside struct {
	Kind   string `json:"kind,omitempty"` // DataVolume for a subpath of a volume, else empty
	Source string `json:"source"`         // the name of that directory in the backup
	Path   string `json:"path"`           // from its top
	File   bool   `json:"file,omitempty"` // it is a single file
	Files  int64  `json:"files"`          // its entries, directories among them
	Bytes  int64  `json:"bytes"`          // the sum of its files' sizes
}

// OuterID returns the ID of the directory around the inner source.
func (in Inside) OuterID() string { return in.OuterKind() + "." + in.Source }

// OuterKind returns the kind of the source around the inner one.
func (in Inside) OuterKind() string { return cmp.Or(in.Kind, DataDirectory) }

// OwnedQuery asks for the owned paths in a directory of a backup that Parts name, and for those that its node lacks.
type OwnedQuery struct {
	Repository, Backup string
	Outer              BackupData // its Path is set
	Node               string     // on which it belongs now
	Parts              []string   // as in -only
}

// OwnedAnswer is the answer to an OwnedQuery.
type OwnedAnswer struct {
	OwnedQuery
	Paths   []OwnedPath
	Problem *Problem // why the backup could not be read
}

// InnerID returns the ID of the inner source at a path of a directory, whose Path is set.
func (d BackupData) InnerID(relative string) string {
	return DataDirectory + "." + d.innerName(relative)
}

func (d BackupData) innerName(relative string) string {
	_, node, _ := strings.Cut(d.Name, "@")
	return SourceName(path.Join(d.Path, relative), node)
}

// Inner returns an owned path of a directory, whose Path is set, as a source.
func (d BackupData) Inner(o OwnedPath) BackupData {
	isOwner := func(name string) bool { return slices.Contains(o.Applications, name) }
	inner := d.For(isOwner).Narrowed(d.innerName(o.Path), Inside{Source: d.Name, Path: o.Path, File: o.File, Files: o.Files, Bytes: o.Bytes})
	if d.Kind == DataVolume {
		inner.Inside.Kind = DataVolume
	}
	inner.Application, inner.OtherApplications = o.Applications[0], slices.Concat(o.Applications[1:], o.Neighbours)
	return inner
}

// Narrowed returns the description of a directory, reduced to an inner source.
func (d BackupData) Narrowed(name string, in Inside) BackupData {
	inner := d
	inner.Name, inner.Path, inner.Inside, inner.Found = name, SourceSubject(name), &in, true
	inner.Kind, inner.Volume = DataDirectory, ""
	inner.File, inner.Files, inner.Bytes, inner.Allocated = in.File, in.Files, in.Bytes, 0
	inner.Owned, inner.Containers, inner.Databases, inner.Instances, inner.Contents, inner.Member = nil, nil, nil, nil, nil, nil
	if d.Layout != nil {
		inner.Layout = new(*d.Layout)
		inner.Layout.Real = path.Join(d.Layout.Real, in.Path)
	}
	for _, db := range d.Databases {
		if db.Directory = Below(db.Directory, in.Path); db.Directory == "" {
			continue
		}
		inner.Databases = append(inner.Databases, db)
		if c := d.ContentsLike(Contents{Kind: db.Kind, Name: db.Name}); c != nil {
			inner.Contents = append(inner.Contents, *c)
		}
	}
	inner.Places = nil
	for _, p := range d.Places {
		if p.Path = Below(p.Path, in.Path); p.Path != "" {
			inner.Places = append(inner.Places, p)
		}
	}
	for _, i := range d.Instances {
		if i.Directory = Below(i.Directory, in.Path); i.Directory != "" {
			inner.Instances = append(inner.Instances, i)
		}
	}
	return inner
}

// Below returns a path as seen from a directory, such as "." or "./data". It returns "" for a path outside.
func Below(name, dir string) string {
	return LocalDatabase{Paths: []string{path.Join("/", name)}}.In(path.Join("/", dir))
}

// IsSeparable reports whether an owned path can be restored without the rest of its directory. A database is restored
// whole, and only while its server is stopped.
func (d BackupData) IsSeparable(o OwnedPath) bool {
	return !slices.ContainsFunc(d.Databases, func(db Database) bool {
		if Below(db.Directory, o.Path) != "" {
			return !slices.Contains(o.Users, db.Name)
		}
		return db.Kind != SQLite && Below(o.Path, db.Directory) != ""
	})
}

// Outermost returns the paths that lie in no other one of the list.
func Outermost(list []OwnedPath) []OwnedPath {
	return slices.DeleteFunc(slices.Clone(list), func(inner OwnedPath) bool {
		return slices.ContainsFunc(list, func(o OwnedPath) bool { return o.Path != inner.Path && Within(inner.Path, o.Path) })
	})
}

// IsNamedBy reports whether patterns name one of the path's applications.
func (o OwnedPath) IsNamedBy(patterns []string) bool {
	return len(patterns) > 0 && Includes(patterns, o.Applications...)
}

// HasSubpathIn reports whether a mount is a subpath of a volume, and lies in a directory below an engine's data root.
func (m DataMount) HasSubpathIn(dir string) bool {
	_, below, isInVolume := strings.Cut(dir, "/volumes/"+m.Source+"/_data/")
	return isInVolume && m.Subpath != "" && Within(m.Subpath, below)
}
