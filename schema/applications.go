package schema

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
)

// These constants are the values of the attribute images, which selects the images that an applications block stores.
const (
	ImagesLocal = "local" // only images that did not come from a registry outside the swarm
	ImagesAll   = "all"
	ImagesNone  = "none"
)

// These constants are the values of the attribute containers, which selects whether an applications block stores
// standalone containers.
const (
	ContainersAll  = "all"
	ContainersNone = "none"
)

// Applications is the applications block of a backup. It backs up the volumes, files and images that services and
// containers use, and discovers them again in each run.
type Applications struct {
	Exclude      []string // patterns of the sources to leave out, such as volume.cache_*
	ExcludeFiles []string // patterns of the files to leave out of every discovered source
	Images       string   // which images to store: ImagesLocal, ImagesAll or ImagesNone
	// Include limits the block to the applications that match these patterns, such as application.shop. If it is nil,
	// all applications are included.
	Include []string `json:",omitempty"`
	// MayShrink are patterns of the sources that are logs or caches, so that their shrinking is no data loss.
	MayShrink []string `json:",omitempty"`
	// MayShrinkFiles are patterns of the files, in every source, that are logs or caches.
	MayShrinkFiles []string `json:",omitempty"`
	// NoContainers reports that the block stores no standalone containers.
	NoContainers bool          `json:",omitempty"`
	Timeout      time.Duration // how long reading each source may take
	// PauseMax is how long the containers that use a discovered volume or directory may be paused. If it is 0, the data
	// are read without a pause.
	PauseMax time.Duration `json:",omitempty"`
	Range    diag.Range    // the block's location in the configuration
}

const (
	// filePatternsDoc and badFilePatternDoc are texts that several attributes share in the language reference.
	filePatternsDoc = "A pattern without a slash, such as `*.log`, matches a file or directory of that name at any " +
		"depth. One with a slash, such as `/tmp` or `app/cache`, starts at the top of the source."
	badFilePatternDoc = "a pattern that is empty, has `..` or a control character, or excludes everything"
)

var applicationsSpec = &blockSpec{
	name: "applications", count: "at most one",
	doc: "Backs up what the applications use: volumes, bind-mounted files and directories, images, " +
		"and standalone containers. requeen discovers them on every declared node at each run. A `volume` " +
		"or `directory` block for the same data takes precedence. See [Application " +
		"data](../how-to/application-data.md).",
	attrs: []attrSpec{
		{name: "include", typ: "list of patterns", def: "all applications",
			doc: "Limits the backup to these applications, written as `application.NAME`: stacks, Compose projects, " +
				"and individual services or containers. `*` is a wildcard. Use it for [a second " +
				"block](../how-to/schedules.md#back-up-selected-applications) that runs more often.",
			misuse: []string{"an empty list", "a pattern that does not begin with `application.`",
				"no other backup block has `applications` without `include`"}},
		{name: "exclude", typ: "list of patterns", def: "none",
			doc: "Sources to leave out, by their names in the plan: `volume.NAME`, `directory./PATH`, " +
				"`image.NAME:TAG`, `container.NAME`. `*` is a wildcard, and `@NODE` at the end limits a pattern to " +
				"one node. Excluding a directory excludes everything in it.",
			misuse: []string{"a pattern that begins with none of these kinds"}},
		{name: "exclude_files", typ: "list of patterns", def: "none",
			doc:    "Files to leave out of every volume and directory that requeen discovers. " + filePatternsDoc,
			misuse: []string{badFilePatternDoc}},
		{name: "may_shrink", typ: "list of patterns", def: "none",
			doc: "Volumes and directories that are [logs or caches](sources.md#logs-and-caches), and may shrink " +
				"without raising an alarm. Uses the same patterns as `exclude`.",
			misuse: []string{"a pattern that begins with neither `volume.` nor `directory.`"}},
		{name: "may_shrink_files", typ: "list of patterns", def: "none",
			doc: "Additional files, in any volume or directory, to treat as logs or caches. Uses the same patterns " +
				"as `exclude_files`.",
			misuse: []string{badFilePatternDoc}},
		{name: "images", typ: `"all", "local" or "none"`, def: `"all"`,
			doc: "Which images of services and containers are stored. `local`: only images that did not come from a " +
				"registry outside the swarm. An unchanged image is stored once. If a [registry does not " +
				"confirm](sources.md#images) that it has one of the others, the application is at risk.",
			misuse: []string{"anything else"}},
		{name: "containers", typ: `"all" or "none"`, def: `"all"`,
			doc: "Whether [containers outside the swarm](../how-to/application-data.md#standalone-containers) are " +
				"stored, with their images, anonymous volumes and Compose files. Their named volumes and bind " +
				"mounts are stored either way.",
			misuse: []string{"anything else"}},
		{name: "timeout", typ: "duration", def: `"1h"`, doc: "The time limit for reading each source.",
			misuse: []string{"less than a second, or more than a week"}},
		pauseAttrs[0], pauseAttrs[1],
	},
	example: `applications {
  exclude       = ["volume.cache_*", "directory./var/log"]
  exclude_files = ["*.tmp"]
}`,
}

func (l *loader) readApplications(c *content) *Applications {
	a := &Applications{
		Images:       ImagesAll,
		Timeout:      l.readDataTimeout(c),
		ExcludeFiles: l.readFilePatterns(c, "exclude_files"),
		Range:        toRange(c.def),
	}
	if s := l.choice(c, "images", "value of images", []string{ImagesLocal, ImagesAll, ImagesNone}, scope{}); s != "" {
		a.Images = s
	}
	containers := l.choice(c, "containers", "value of containers", []string{ContainersAll, ContainersNone}, scope{})
	a.NoContainers = containers == ContainersNone
	f := l.strs(c, "exclude", scope{})
	for i, pattern := range f.val {
		if !isSourcePattern(pattern) {
			l.err(itemRange(c.attrs["exclude"].Expr, i, len(f.val)), "Invalid source pattern",
				fmt.Sprintf("%q can't match a volume, a directory, an image or a container.", pattern),
				`Write the name as the plan lists it, such as "volume.shop_cache", "directory./var/log" or "image.*".`)
		}
	}
	a.Exclude = f.val
	a.Include = l.readIncludePatterns(c)
	a.MayShrink = l.readMayShrinkPatterns(c)
	a.MayShrinkFiles = l.readFilePatterns(c, "may_shrink_files")
	l.readPauseSettings(c, a)
	return a
}

func (l *loader) readMayShrinkPatterns(c *content) []string {
	f := l.strs(c, "may_shrink", scope{})
	for i, pattern := range f.val {
		if !isVolumeOrDirectoryPattern(pattern) {
			l.err(itemRange(c.attrs["may_shrink"].Expr, i, len(f.val)), "Invalid source pattern",
				fmt.Sprintf("%q can't match a volume or a directory.", pattern),
				`Write the name as the plan lists it, such as "volume.shop_queue". `+
					`File patterns belong in may_shrink_files.`)
		}
	}
	return f.val
}

// isVolumeOrDirectoryPattern reports whether pattern is a valid source pattern that selects volumes or directories.
func isVolumeOrDirectoryPattern(pattern string) bool {
	kind, _, _ := strings.Cut(pattern, ".")
	return isSourcePattern(pattern) && (kind == DataVolume || kind == DataDirectory)
}

// isSourcePattern reports whether pattern is a well-formed KIND.NAME that can match a volume, a directory, an image or
// a container.
func isSourcePattern(pattern string) bool {
	kind, name, _ := strings.Cut(pattern, ".")
	if _, err := path.Match(pattern, ""); err != nil || name == "" {
		return false
	}
	if kind == DataDirectory {
		return name[0] == '/' || name[0] == '*'
	}
	return kind == DataVolume || kind == DataImage || kind == "container"
}

func (l *loader) readFilePatterns(c *content, name string) []string {
	f := l.strs(c, name, scope{})
	for i, pattern := range f.val {
		if !isValidFilePattern(pattern) {
			l.err(itemRange(c.attrs[name].Expr, i, len(f.val)), "Invalid file pattern",
				fmt.Sprintf("%q does not match a file or directory inside the source.", pattern),
				`Write a pattern such as "*.log" or "/cache".`)
		}
	}
	return f.val
}

// isValidFilePattern reports whether pattern selects a part of a source's files. A pattern that matches everything,
// leads out of the source or has a control character is invalid.
func isValidFilePattern(pattern string) bool {
	hasOnlyPunctuation := strings.Trim(pattern, "/*.") == ""
	selectsByDot := strings.Contains(pattern, ".*") || strings.Contains(pattern, "*.")
	if hasOnlyPunctuation && !selectsByDot {
		return false
	}
	if slices.Contains(strings.Split(pattern, "/"), "..") {
		return false
	}
	return !strings.ContainsFunc(pattern, func(r rune) bool { return r < ' ' })
}

// writeApplications writes an applications block as HCL, without the attributes that have their default values.
func (w *sourceWriter) writeApplications(a *Applications) {
	if a == nil {
		return
	}
	in := &sourceWriter{}
	in.texts("include", a.Include)
	in.texts("exclude", a.Exclude)
	in.texts("exclude_files", a.ExcludeFiles)
	in.texts("may_shrink", a.MayShrink)
	in.texts("may_shrink_files", a.MayShrinkFiles)
	if a.Images != ImagesAll {
		in.text("images", a.Images)
	}
	if a.NoContainers {
		in.text("containers", ContainersNone)
	}
	if a.Timeout != DefaultDataTimeout {
		in.duration("timeout", a.Timeout)
	}
	in.writePauseAttributes(a)
	if in.b.Len() == 0 {
		w.b.WriteString("applications {}\n")
	}
	w.nested("applications", in)
}
