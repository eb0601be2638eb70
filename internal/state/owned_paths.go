package state

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

// OwnedPath is a file or folder that belongs to specific applications, inside a directory that is backed up as a whole,
// such as /etc/dokploy.
type OwnedPath struct {
	Path string `json:"path"` // the path relative to the backed-up directory
	// Applications are the sorted names of the applications that mount the path, or are deployed from it.
	Applications []string `json:"applications"`
	// Lasting measures the files at the path, excluding logs and caches. It is absent if they were not measured.
	Lasting *Lasting `json:"lasting,omitempty"`
	// Shrunk reports that the path has lost most of its files or bytes, and that such losses are the only reason why
	// the enclosing directory's copy is suspect.
	Shrunk bool `json:"shrunk,omitempty"`

	Neighbours []string `json:"-"` // the other applications that own paths inside this one
	Users      []string `json:"-"` // the services and containers that own this path, or a path inside it
	IsFolder   bool     `json:"-"` // whether the path is a project's folder, which nothing mounts

	// A restore fills in the remaining fields from the backup's stored files.

	File  bool  `json:"-"` // whether the path is a single file
	Files int64 `json:"-"` // the number of files and directories at the path
	Bytes int64 `json:"-"` // the total size of the files at the path
}

// Inside locates an inner source, which is an application's path that is restored on its own from the backup of an
// enclosing directory or volume.
type Inside struct {
	Kind   string `json:"kind,omitempty"` // "volume" if the enclosing source is a volume; empty for a directory
	Source string `json:"source"`         // the name of the enclosing source in the backup
	Path   string `json:"path"`           // the path relative to the enclosing source
	File   bool   `json:"file,omitempty"` // whether the path is a single file
	Files  int64  `json:"files"`          // the number of files and directories at the path
	Bytes  int64  `json:"bytes"`          // the total size of the files at the path
}

// OuterID returns the ID of the directory or volume that contains the inner source.
func (in Inside) OuterID() string { return in.OuterKind() + "." + in.Source }

// OuterKind returns the kind of the enclosing source: DataVolume or DataDirectory.
func (in Inside) OuterKind() string { return cmp.Or(in.Kind, DataDirectory) }

// OwnedQuery is the planner's request to list applications' paths inside a backed-up directory. It asks for the paths
// that Parts selects, and for those that are missing on Node.
type OwnedQuery struct {
	Repository string     // the label of the repository block
	Backup     string     // the backup's ID
	Outer      BackupData // the backed-up directory, whose Path must be set
	Node       string     // the name of the node on which the directory belongs now
	Parts      []string   // the patterns of the -only flag
}

// OwnedAnswer holds the applications' paths that were found for an OwnedQuery.
type OwnedAnswer struct {
	OwnedQuery
	Paths   []OwnedPath
	Problem *Problem // why the backup could not be read; nil if it was read
}

// InnerID returns the source ID for a path inside the directory d, by which that path can be restored on its own.
// d.Path must be set.
func (d BackupData) InnerID(relative string) string {
	return DataDirectory + "." + d.innerSourceName(relative)
}

// innerSourceName returns the source name for a path inside the directory d, with the same @NODE suffix as d.
func (d BackupData) innerSourceName(relative string) string {
	_, node, _ := strings.Cut(d.Name, "@")
	return DiscoveredSourceName(path.Join(d.Path, relative), node)
}

// Inner returns an application's path inside the directory d as a separate source. d.Path must be set.
func (d BackupData) Inner(o OwnedPath) BackupData {
	isOwner := func(name string) bool { return slices.Contains(o.Applications, name) }
	location := Inside{Source: d.Name, Path: o.Path, File: o.File, Files: o.Files, Bytes: o.Bytes}
	inner := d.For(isOwner).Narrowed(d.innerSourceName(o.Path), location)
	if d.Kind == DataVolume {
		inner.Inside.Kind = DataVolume
	}
	inner.Application = o.Applications[0]
	inner.OtherApplications = slices.Concat(o.Applications[1:], o.Neighbours)
	return inner
}

// Narrowed returns a copy of d that describes only the path in.Path, as a source with the given name. It keeps the
// databases and mounts inside that path, with their paths made relative to it.
func (d BackupData) Narrowed(name string, in Inside) BackupData {
	inner := d
	inner.Kind = DataDirectory
	inner.Name = name
	inner.Path = UnescapeSourceNameWithoutNode(name)
	inner.Volume = ""
	inner.Inside = &in
	inner.Found = true
	inner.File, inner.Files, inner.Bytes = in.File, in.Files, in.Bytes
	inner.Allocated = 0
	inner.Owned = nil
	inner.Containers = nil
	inner.Databases, inner.Instances, inner.Contents, inner.EarlierContents = nil, nil, nil, nil
	inner.Member = nil
	inner.EarlierCorruption = slices.DeleteFunc(slices.Clone(d.EarlierCorruption), func(db Database) bool {
		return RelativePath(db.Directory, in.Path) == ""
	})
	if d.Layout != nil {
		inner.Layout = new(*d.Layout)
		inner.Layout.Real = path.Join(d.Layout.Real, in.Path)
	}
	for _, db := range d.Databases {
		if db.Directory = RelativePath(db.Directory, in.Path); db.Directory == "" {
			continue
		}
		inner.Databases = append(inner.Databases, db)
		if c := d.ContentsLike(Contents{Kind: db.Kind, Name: db.Name}); c != nil {
			inner.Contents = append(inner.Contents, *c)
		}
	}
	inner.Places = nil
	for _, p := range d.Places {
		if p.Path = RelativePath(p.Path, in.Path); p.Path != "" {
			inner.Places = append(inner.Places, p)
		}
	}
	for _, i := range d.Instances {
		if i.Directory = RelativePath(i.Directory, in.Path); i.Directory != "" {
			inner.Instances = append(inner.Instances, i)
		}
	}
	return inner
}

// RelativePath returns the path name relative to dir, such as "." or "./data". It returns "" if name is outside dir.
func RelativePath(name, dir string) string {
	return LocalDatabase{Paths: []string{path.Join("/", name)}}.In(path.Join("/", dir))
}

// IsSeparable reports whether an application's path can be restored without the rest of directory d. It can't if it is
// only a part of a database, or contains a database whose server is not among the path's users: a database is only
// restored whole, and while its server is stopped.
func (d BackupData) IsSeparable(o OwnedPath) bool {
	return !slices.ContainsFunc(d.Databases, func(db Database) bool {
		if RelativePath(db.Directory, o.Path) != "" {
			return !slices.Contains(o.Users, db.Name)
		}
		return db.Kind != SQLite && RelativePath(o.Path, db.Directory) != ""
	})
}

// OutermostPaths returns the paths that are not inside another path of the list.
func OutermostPaths(list []OwnedPath) []OwnedPath {
	return slices.DeleteFunc(slices.Clone(list), func(inner OwnedPath) bool {
		return slices.ContainsFunc(list, func(o OwnedPath) bool {
			return o.Path != inner.Path && IsPathWithin(inner.Path, o.Path)
		})
	})
}

// IsNamedBy reports whether a pattern such as application.shop matches one of the path's applications. It returns false
// for an empty list of patterns.
func (o OwnedPath) IsNamedBy(patterns []string) bool {
	return len(patterns) > 0 && IncludesApplication(patterns, o.Applications...)
}

// HasSubpathIn reports whether the mount is a volume subpath that lies in dir, which is a host path inside that
// volume's directory in Docker's data root.
func (m DataMount) HasSubpathIn(dir string) bool {
	_, below, isInVolume := strings.Cut(dir, "/volumes/"+m.Source+"/_data/")
	return isInVolume && m.Subpath != "" && IsPathWithin(m.Subpath, below)
}
