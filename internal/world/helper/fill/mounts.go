package fill

import (
	"cmp"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Mounts are the directories on which something is mounted, and those on which something is meant to be.
type Mounts struct{ Mounted, Declared []string }

// ReadMounts asks the kernel, /etc/fstab and systemd. As for the scripts, mount_table names another file than the kernel's.
func ReadMounts() (Mounts, error) {
	table, err := os.ReadFile(cmp.Or(os.Getenv("mount_table"), "/proc/self/mountinfo"))
	if err != nil {
		return Mounts{}, err
	}
	fstab, _ := os.ReadFile("/etc/fstab")
	units, err := exec.Command("systemctl", "list-unit-files", "--no-legend", "--no-pager", "--full", "*.mount").Output()
	return ParseMounts(string(table), string(fstab), string(units)), err
}

// ParseMounts reads a mountinfo file, an fstab, and systemd's list of mount units.
func ParseMounts(table, fstab, units string) Mounts {
	m := Mounts{Mounted: column(table, 4), Declared: column(fstab, 1)}
	for line := range strings.Lines(units) {
		if name, _, is := strings.Cut(line, ".mount "); is {
			m.Declared = append(m.Declared, "/"+unescaped(strings.TrimPrefix(strings.ReplaceAll(name, "-", "/"), "/")))
		}
	}
	return m
}

// column returns the absolute paths in one column of a table.
func column(table string, n int) (paths []string) {
	for line := range strings.Lines(table) {
		if fields := strings.Fields(line); len(fields) > n && fields[0][0] != '#' && fields[n][0] == '/' {
			paths = append(paths, "/"+strings.Trim(unescaped(fields[n]), "/"))
		}
	}
	return paths
}

var escape = regexp.MustCompile(`\\([0-7]{3}|x[0-9a-f]{2})`)

func unescaped(text string) string {
	return escape.ReplaceAllStringFunc(text, func(code string) string {
		char, _ := strconv.Unquote(`"` + code + `"`)
		return char
	})
}

func within(path, dir string) bool { return dir == "/" || strings.HasPrefix(path+"/", dir+"/") }

// of returns the mount point that a path lies on.
func (m Mounts) of(path string) (point string) {
	for _, p := range m.Mounted {
		if within(path, p) && len(p) > len(point) {
			point = p
		}
	}
	return point
}

// areInTheWay reports whether something is mounted on a place or in it, or is to be mounted above it and is not.
func (m Mounts) areInTheWay(place string) bool {
	return slices.Contains(m.Mounted, place) || m.areInsideOrMissing(place)
}

// areInsideOrMissing is areInTheWay for a place that may be a mount point.
func (m Mounts) areInsideOrMissing(place string) bool {
	isInside := func(point string) bool { return point != place && within(point, place) }
	isMissingAbove := func(point string) bool { return within(place, point) && !slices.Contains(m.Mounted, point) }
	return slices.ContainsFunc(m.Mounted, isInside) || slices.ContainsFunc(m.Declared, isMissingAbove)
}
