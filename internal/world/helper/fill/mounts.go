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

// Mounts lists a host's mount points. Mounted holds the active ones, and Declared holds those from /etc/fstab and
// systemd's mount units.
type Mounts struct{ Mounted, Declared []string }

// ReadMounts reads the mount points from the kernel, /etc/fstab and systemd. As in the host scripts, the environment
// variable mount_table can name a file to read instead of the kernel's table.
func ReadMounts() (Mounts, error) {
	table, err := os.ReadFile(cmp.Or(os.Getenv("mount_table"), "/proc/self/mountinfo"))
	if err != nil {
		return Mounts{}, err
	}
	fstab, _ := os.ReadFile("/etc/fstab")
	units, err := exec.Command("systemctl", "list-unit-files", "--no-legend", "--no-pager", "--full", "*.mount").Output()
	return ParseMounts(string(table), string(fstab), string(units)), err
}

// ParseMounts parses a mountinfo file, an fstab, and systemd's list of mount units.
func ParseMounts(table, fstab, units string) Mounts {
	m := Mounts{Mounted: absolutePathsInColumn(table, 4), Declared: absolutePathsInColumn(fstab, 1)}
	for line := range strings.Lines(units) {
		if name, _, is := strings.Cut(line, ".mount "); is {
			point := unescapeMountPath(strings.TrimPrefix(strings.ReplaceAll(name, "-", "/"), "/"))
			m.Declared = append(m.Declared, "/"+point)
		}
	}
	return m
}

// absolutePathsInColumn returns the absolute paths in column n of a whitespace-separated table. It skips comment lines.
func absolutePathsInColumn(table string, n int) (paths []string) {
	for line := range strings.Lines(table) {
		fields := strings.Fields(line)
		if len(fields) <= n || fields[0][0] == '#' {
			continue
		}
		if fields[n][0] == '/' {
			paths = append(paths, "/"+strings.Trim(unescapeMountPath(fields[n]), "/"))
		}
	}
	return paths
}

var escapeSequence = regexp.MustCompile(`\\([0-7]{3}|x[0-9a-f]{2})`)

func unescapeMountPath(text string) string {
	return escapeSequence.ReplaceAllStringFunc(text, func(code string) string {
		char, _ := strconv.Unquote(`"` + code + `"`)
		return char
	})
}

func isWithin(path, dir string) bool { return dir == "/" || strings.HasPrefix(path+"/", dir+"/") }

// mountPointOf returns the innermost active mount point that contains a path, or "" if there is none.
func (m Mounts) mountPointOf(path string) (point string) {
	for _, p := range m.Mounted {
		if isWithin(path, p) && len(p) > len(point) {
			point = p
		}
	}
	return point
}

// preventReplacingByRename reports whether mounts prevent replacing a path by a rename: the path is or contains a mount point, or
// lies under a declared mount that is not active.
func (m Mounts) preventReplacingByRename(place string) bool {
	return slices.Contains(m.Mounted, place) || m.hasNestedOrMissingMount(place)
}

// hasNestedOrMissingMount reports whether a mount point lies below a path, or the path lies under a declared mount that
// is not active. The path itself may be an active mount point.
func (m Mounts) hasNestedOrMissingMount(place string) bool {
	isInside := func(point string) bool { return point != place && isWithin(point, place) }
	isMissingAbove := func(point string) bool { return isWithin(place, point) && !slices.Contains(m.Mounted, point) }
	return slices.ContainsFunc(m.Mounted, isInside) || slices.ContainsFunc(m.Declared, isMissingAbove)
}
